package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/env"
)

// copiedName is the file with the number of the last entry that was copied. It is not synced: a crash costs entries that are copied twice.
const copiedName = "copied"

// Cursor reads a trail for who copies it elsewhere, beside the Trail that appends to it. Its methods block.
type Cursor struct {
	fs     env.FS
	copied uint64 // the last entry that is elsewhere

	file string // empty: to be looked for
	pos  int64  // in it, of a line
	at   uint64 // that line's entry
}

// OpenCursor goes on where the last one of the directory was done; last is the newest entry of the trail. If nobody knows where that was it begins at the beginning.
func OpenCursor(fsys env.FS, last uint64) *Cursor {
	c := &Cursor{fs: fsys}
	if f, err := fsys.Open(copiedName, false); err == nil {
		defer f.Close()
		text := make([]byte, digits)
		_, _ = f.ReadAt(text, 0) // what is not read is no number
		if n, err := strconv.ParseUint(string(text), 10, 64); err == nil && n <= last {
			c.copied = n
		}
	}
	return c
}

// Copied is the number of the last entry that is elsewhere.
func (c *Cursor) Copied() uint64 { return c.copied }

// Read returns entries behind those that were copied, without their line ends: about so many bytes, and none behind upTo, which must be durable. Those that the trail
// has dropped meanwhile are left out, like those that are missing from its files. last is for Done. The lines are the caller's.
func (c *Cursor) Read(upTo uint64, size int) (lines [][]byte, last uint64, err error) {
	if c.file == "" || c.at != c.copied+1 {
		if err := c.find(); err != nil {
			return nil, 0, err
		}
	}
	return c.read(upTo, size)
}

// read is Read from where the cursor stands.
func (c *Cursor) read(upTo uint64, size int) (lines [][]byte, last uint64, err error) {
	f, err := c.fs.Open(c.file, false)
	if err != nil {
		c.file = ""
		return nil, 0, err
	}
	defer f.Close()
	for in := bufio.NewReader(io.NewSectionReader(f, c.pos, math.MaxInt64-c.pos)); c.at <= upTo && size > 0; c.at++ {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(lines) == 0 && c.next() { // find would come back to this file for ever if its end is missing
			return c.read(upTo, size)
		}
		if err != nil { // the next file has the next entry
			if c.file = ""; !errors.Is(err, io.EOF) {
				return nil, 0, err
			}
			break
		}
		if c.pos += int64(len(line)); c.at > c.copied {
			lines, size = append(lines, line[:len(line)-1]), size-len(line)
		}
	}
	return lines, max(c.at-1, c.copied), nil
}

// find goes to the beginning of the file that has the next entry, or of the oldest one.
func (c *Cursor) find() error {
	files, err := list(c.fs)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fs.ErrNotExist
	}
	behind := slices.IndexFunc(files, func(p part) bool { return p.name > fileName(c.copied+1) })
	if behind < 0 {
		behind = len(files)
	}
	c.file, c.pos = files[max(0, behind-1)].name, 0
	c.at, _ = numberOf(c.file)
	return nil
}

// next goes to the beginning of the file behind this one, if it finds any.
func (c *Cursor) next() bool {
	files, _ := list(c.fs) // find tells of an error
	i := slices.IndexFunc(files, func(p part) bool { return p.name > c.file })
	if i >= 0 {
		c.file, c.pos = files[i].name, 0
		c.at, _ = numberOf(c.file)
	}
	return i >= 0
}

// Done says that all entries up to last are elsewhere. After an error only the next start does not know that.
func (c *Cursor) Done(last uint64) error {
	c.copied = last
	f, err := c.fs.Open(copiedName, true)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = c.fs.Create(copiedName)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(fmt.Appendf(nil, "%0*d\n", digits, last), 0)
	return errors.Join(err, f.Close())
}

// Copy verifies the copy of one node's trail, in which entries may come again. It may begin anywhere: who has the copy decides how long it is kept.
type Copy struct {
	// Name says where the copy is; Noted is as for Verify.
	Name  string
	Noted Head

	report Report
	lines  int
	hashes [][sha256.Size]byte // of each whole line, from report.First on
	early  map[uint64]*early   // by number
}

// early is an entry before the first one of a copy, which came after that: its node has copied again what retention had taken. Then it goes on up to the first.
type early struct {
	line int
	hash [sha256.Size]byte // of the whole line
	head Head
	held bool // the next entry has come, and hangs on it
}

// Add takes the next entry, without its line end. An error is a *Tampered.
func (c *Copy) Add(entry []byte) error {
	c.lines++
	r := &c.report
	bad := func(why string, args ...any) error { return &Tampered{c.Name, c.lines, fmt.Sprintf(why, args...)} }
	l, err := parse(append(bytes.Clone(entry), '\n'))
	if err != nil {
		return bad("%v", err)
	}
	hash := sha256.Sum256(entry)
	if before := c.early[l.head.Number-1]; before != nil {
		if before.held = before.head.next(l.content) == l.head; !before.held {
			return bad(wrongHash)
		}
	}
	switch n := l.head.Number; {
	case n < r.First && c.early[n] == nil:
		if c.early == nil {
			c.early = map[uint64]*early{}
		}
		c.early[n] = &early{line: c.lines, hash: hash, head: l.head}
		return nil
	case n < r.First && c.early[n].hash != hash, n >= r.First && n <= r.Last && c.hashes[n-r.First] != hash:
		return bad("entry %d is repeated with different content: the trail was reset, or another producer writes to the topic", n)
	case n <= r.Last:
		return nil
	case r.Last > 0 && n != r.Last+1:
		return bad("found entry %d, expected %d", n, r.Last+1)
	case !r.continues(l):
		return bad(wrongHash)
	}
	r.take(l, c.Noted)
	c.hashes = append(c.hashes, hash)
	return nil
}

// Report is what was found so far; ErrCut if the noted entry is missing from it, a *Tampered if an entry before the first one does not lead up to that.
func (c *Copy) Report() (Report, error) {
	for _, n := range slices.Sorted(maps.Keys(c.early)) {
		if e := c.early[n]; !e.held {
			why := fmt.Sprintf("entry %d precedes the first entry and is not in the hash chain: another producer writes to the topic, or the node is copying the trail again", n)
			return c.report, &Tampered{c.Name, e.line, why}
		}
	}
	return c.report, c.report.witness(c.Noted)
}
