package audit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
)

const (
	suffix = ".jsonl"
	// digits of a number in a file's name, so that names sort as numbers do.
	digits = 20
	// parts is how many files a full trail has, about: the oldest is dropped whole.
	parts = 10
	// AppendMax is the Size of entries from which on no further one is given to the same Append.
	AppendMax = 1 << 20
	// writeMax is more than these take as lines, where an escape has six bytes for one: only so far from the end can a power loss have left holes.
	writeMax = 8 * AppendMax
	// TornSuffix ends the names of files with what a crash left behind the last whole entry. They are not counted, and not dropped.
	TornSuffix = ".torn"
)

// Trail appends entries to a directory.
type Trail struct {
	fs     env.FS
	keep   int64 // bytes of all files together
	head   Head
	files  []part // oldest first; the last one is open
	file   env.File
	encode *encoder
}

// part is one file.
type part struct {
	name string
	size int64
	end  [sha256.Size]byte // the hash of its last entry, once the next file has begun
	told bool              // the trail says that it is dropped
}

// fileName is that of the file that begins with the entry.
func fileName(number uint64) string { return fmt.Sprintf("%0*d%s", digits, number, suffix) }

// numberOf reads it back; false for other files.
func numberOf(name string) (uint64, bool) {
	text, ok := strings.CutSuffix(name, suffix)
	if !ok || len(text) != digits {
		return 0, false
	}
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil
}

// list is what the directory has of a trail, oldest first.
func list(fsys env.FS) (out []part, err error) {
	entries, err := fsys.ReadDir(".")
	for _, e := range entries {
		if _, ok := numberOf(e.Name); ok && !e.IsDir {
			out = append(out, part{name: e.Name, size: e.Size})
		}
	}
	return out, err
}

// Open goes on with the trail of a directory, or begins one. It keeps about so many bytes, dropping the oldest. What a crash left of entries that were
// being written is set aside; torn says how many bytes that were.
func Open(fsys env.FS, keep int64) (t *Trail, torn int64, err error) {
	t = &Trail{fs: fsys, keep: keep, encode: newEncoder()}
	if t.files, err = list(fsys); err != nil {
		return nil, 0, err
	}
	for i := range len(t.files) - 1 {
		if t.files[i].end, err = endOf(fsys, t.files[i]); err != nil {
			return nil, 0, err
		}
	}
	for len(t.files) > 0 {
		last := len(t.files) - 1
		cut, err := t.resume(&t.files[last])
		if torn += cut; err != nil || t.head.Number > 0 {
			return t, torn, err
		}
		if err := fsys.Remove(t.files[last].name); err != nil { // a crash came before its first entry
			return nil, torn, err
		}
		t.files = t.files[:last]
	}
	return t, torn, t.begin()
}

// endOf is the hash with which a file ends. If it ends with none that is zero, on which no entry hangs: damage must not spare the next file its proof.
func endOf(fsys env.FS, p part) (hash [sha256.Size]byte, err error) {
	f, err := fsys.Open(p.name, false)
	if err != nil {
		return hash, err
	}
	defer f.Close()
	tail := make([]byte, min(p.size, int64(tailLen)))
	if n, err := f.ReadAt(tail, p.size-int64(len(tail))); n < len(tail) {
		return hash, err
	}
	hash, _ = hashOf(tail)
	return hash, nil
}

// resume finds the head in a file by its last whole line, and sets aside what is behind that. A power loss keeps any sectors of the last write and has zeros
// for the others, of which no entry has one: so nothing behind the first zero counts. Other damage stays where it is, for Verify to find.
// The file stays open if there is a head.
func (t *Trail) resume(p *part) (torn int64, err error) {
	if _, err := t.fs.RepairFailedWrites(p.name, max(0, p.size-writeMax)); err != nil {
		return 0, err
	}
	if t.file, err = t.fs.Open(p.name, true); err != nil {
		return 0, err
	}
	defer func() {
		if err != nil || t.head.Number == 0 {
			err = errors.Join(err, t.Close())
		}
	}()
	tail := make([]byte, min(p.size, writeMax+2*LineMax))
	if n, err := t.file.ReadAt(tail, p.size-int64(len(tail))); n < len(tail) {
		return 0, err
	}
	written, recent := len(tail), max(0, len(tail)-writeMax)
	if zero := bytes.IndexByte(tail[recent:], 0); zero >= 0 {
		written = recent + zero
	}
	whole := bytes.LastIndexByte(tail[:written], '\n') + 1
	if written-whole > 2*LineMax || whole == 0 && int64(len(tail)) < p.size {
		return 0, fmt.Errorf("cannot append to %s, which does not end with valid entries: move the files elsewhere to start a new trail", p.name)
	}
	if whole > 0 {
		l, err := parse(tail[bytes.LastIndexByte(tail[:whole-1], '\n')+1 : whole])
		if err != nil {
			return 0, fmt.Errorf("cannot append to %s, whose last line is not a valid entry: %w; move the files elsewhere to start a new trail", p.name, err)
		}
		t.head = l.head
	}
	if torn = int64(len(tail) - whole); torn > 0 {
		p.size -= torn
		if err := t.setAside(*p, tail[whole:]); err != nil {
			return 0, fmt.Errorf("setting aside the incomplete end of %s: %w", p.name, err)
		}
	}
	return torn, t.file.Sync() // else another power loss could mix what was cut off with what is written next
}

// setAside cuts the open file back to its size, once the rest is durable in a file of its own. That is named by where it was and what it has: a start
// that ends half way makes the same one again, and none takes the place of another.
func (t *Trail) setAside(p part, rest []byte) error {
	sum := sha256.Sum256(rest)
	f, err := t.create(fmt.Sprintf("%s.%d.%x%s", p.name, p.size, sum[:8], TornSuffix))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(rest, 0)
	if err := errors.Join(err, f.Sync(), f.Close(), t.fs.SyncDir(".")); err != nil {
		return err
	}
	return t.file.Truncate(p.size)
}

// create makes a file, or opens that of an attempt that failed half way.
func (t *Trail) create(name string) (env.File, error) {
	f, err := t.fs.Create(name)
	if errors.Is(err, fs.ErrExist) {
		return t.fs.Open(name, true)
	}
	return f, err
}

// begin makes the file for the next entry the last one.
func (t *Trail) begin() error {
	if t.file != nil { // what a failed Append cut off may not be durable yet
		if err := t.file.Sync(); err != nil {
			return err
		}
	}
	name := fileName(t.head.Number + 1)
	f, err := t.create(name)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(0), t.fs.SyncDir(".")); err != nil {
		return errors.Join(err, f.Close())
	}
	if n := len(t.files); n > 0 {
		t.files[n-1].end = t.head.Hash
	}
	err = t.Close()
	t.file, t.files = f, append(t.files, part{name: name})
	return err
}

// Append writes entries and returns when they are durable. After an error none of them is there, and the same can be tried again.
func (t *Trail) Append(entries ...Entry) error {
	if len(entries) == 0 {
		return nil
	}
	if t.files[len(t.files)-1].size >= t.keep/parts {
		if err := t.begin(); err != nil {
			return err
		}
	}
	t.encode.buf.Reset()
	head, old := t.head, t.surplus()
	for i, p := range t.files[:old] { // an entry for each: after a crash any of those behind them may be the oldest
		if kept, _ := numberOf(t.files[i+1].name); !p.told {
			attrs := []slog.Attr{slog.Uint64("first", kept), slog.String("follows", hex.EncodeToString(p.end[:]))}
			head = t.encode.add(head, Entry{Time: entries[0].Time, Event: EventDropped, Attrs: attrs})
		}
	}
	for _, e := range entries {
		head = t.encode.add(head, e)
	}
	last := &t.files[len(t.files)-1]
	_, err := t.file.WriteAt(t.encode.buf.Bytes(), last.size)
	if err == nil {
		err = t.file.Sync()
	}
	if err != nil { // the next attempt writes the same place again
		return errors.Join(err, t.file.Truncate(last.size))
	}
	t.head = head
	last.size += int64(t.encode.buf.Len())
	t.drop(old)
	return nil
}

// drop removes so many of the oldest files, of which the trail has told. After an error the next entry tries again.
func (t *Trail) drop(n int) {
	for i := range n {
		t.files[i].told = true
	}
	for range n {
		if t.fs.SyncDir(".") != nil { // else a power loss could bring back the file before this one, and leave a gap
			return
		}
		if err := t.fs.Remove(t.files[0].name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return
		}
		t.files = t.files[1:]
	}
}

// surplus is how many of the oldest files are too much.
func (t *Trail) surplus() (n int) {
	total := int64(0)
	for _, p := range t.files {
		total += p.size
	}
	for ; total > t.keep && n < len(t.files)-1; n++ {
		total -= t.files[n].size
	}
	return n
}

// Head is that of the last entry, which everything before hangs on.
func (t *Trail) Head() Head { return t.head }

// Close gives up the file. Everything is durable already.
func (t *Trail) Close() error {
	if t.file == nil {
		return nil
	}
	f := t.file
	t.file = nil
	return f.Close()
}
