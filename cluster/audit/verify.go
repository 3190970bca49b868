package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

// Report is what Verify found in a trail.
type Report struct {
	Files       int
	First, Last uint64 // numbers; what was before First was dropped for want of room
	From, To    time.Time
	Head        Head
	// Lost counts what happened and could not be written, as the trail itself says.
	Lost int64
	// Torn counts the bytes that starts found behind the last whole entry, as the trail itself says.
	Torn int64
	// Witnessed says that the entry with the hash that the caller had noted is there.
	Witnessed bool

	kept   uint64 // the first entry that the trail itself did not drop
	oldest *line  // the one with the number First
	held   bool   // an entry that tells of dropping answers for that one
	hashed bool   // such an entry has named a hash
}

// Tampered says where a trail is not what was written.
type Tampered struct {
	File string
	Line int
	Why  string
}

// Error implements error.
func (t *Tampered) Error() string { return fmt.Sprintf("%s, line %d: %s", t.File, t.Line, t.Why) }

// ErrCut means that a noted entry is not in the trail.
var ErrCut = errors.New("no entry has the given hash: the trail was truncated or replaced")

// Verify reads a trail from its first entry to its last. An error that is a *Tampered says that one was changed, removed or inserted. noted is a Head that
// the caller knows from earlier; the zero value if there is none.
func Verify(fsys env.FS, noted Head) (r Report, err error) {
	files, err := list(fsys)
	if err != nil {
		return r, err
	}
	if len(files) == 0 {
		return r, errors.New("no audit trail found: expected file names of 20 digits followed by " + suffix)
	}
	r.Files = len(files)
	for _, p := range files {
		if err := r.file(fsys, p, noted); err != nil {
			return r, err
		}
	}
	if r.First > max(r.kept, 1) {
		return r, &Tampered{files[0].name, 1, fmt.Sprintf("the first entry is %d, but retention dropped only entries before %d", r.First, max(r.kept, 1))}
	}
	if r.First > 1 && !r.held {
		return r, &Tampered{files[0].name, 1, "it is not chained to an entry that the trail records as dropped"}
	}
	return r, r.witness(noted)
}

// witness is ErrCut if a noted entry should have come and has not.
func (r *Report) witness(noted Head) error {
	if noted.Number >= r.First && noted.Number > 0 && !r.Witnessed {
		return ErrCut
	}
	return nil
}

const wrongHash = "its hash does not match its content and the previous entry"

// continues reports whether an entry hangs on the one before, as far as that is known: for the oldest see holds.
func (r *Report) continues(l line) bool {
	return r.First == 0 && l.head.Number != 1 || r.Head.next(l.content) == l.head
}

// holds reports whether an entry that tells of dropping answers for the oldest one. Those of releases that did not name a hash answer for any that they
// leave, or may have left at a crash; but not behind one that did, where anybody could have appended them.
func (r *Report) holds(dropped line) bool {
	if dropped.Follows == "" {
		return dropped.First >= r.First && !r.hashed
	}
	hash, err := hex.DecodeString(dropped.Follows)
	return err == nil && len(hash) == sha256.Size && Head{dropped.First - 1, [sha256.Size]byte(hash)}.next(r.oldest.content) == r.oldest.head
}

// file goes on with the next one.
func (r *Report) file(fsys env.FS, p part, noted Head) error {
	f, err := fsys.Open(p.name, false)
	if err != nil {
		return err
	}
	defer f.Close()
	in := bufio.NewReaderSize(io.NewSectionReader(f, 0, math.MaxInt64), 64<<10)
	first, _ := numberOf(p.name)
	for n := 1; ; n++ {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(line) == 0 {
			return nil
		}
		bad := func(why string, args ...any) error { return &Tampered{p.name, n, fmt.Sprintf(why, args...)} }
		if errors.Is(err, io.EOF) {
			return bad("it is incomplete: the broker is still writing it, or was killed and has not restarted")
		}
		if err != nil {
			return err
		}
		l, err := parse(line)
		if err != nil {
			return bad("%v", err)
		}
		if want := r.Last + 1; r.Last > 0 && l.head.Number != want || n == 1 && l.head.Number != first {
			return bad("found entry %d, expected %d", l.head.Number, max(want, first))
		}
		if !r.continues(l) {
			return bad(wrongHash)
		}
		r.take(l, noted)
	}
}

func (r *Report) take(l line, noted Head) {
	if r.First == 0 {
		oldest := l
		r.First, r.From, r.oldest = l.head.Number, l.Time, &oldest
	}
	r.Last, r.To, r.Head = l.head.Number, l.Time, l.head
	r.Witnessed = r.Witnessed || l.head == noted
	switch l.Event {
	case EventLost:
		r.Lost += l.Times
	case EventStart:
		r.Torn += l.Torn
	case EventDropped:
		r.kept, r.held = l.First, r.held || r.holds(l)
		r.hashed = r.hashed || l.Follows != ""
	}
}

// line is an entry as it is read.
type line struct {
	Time    time.Time
	Event   string
	Number  uint64
	Times   int64  // of EventLost
	Torn    int64  // of EventStart
	First   uint64 // of EventDropped
	Follows string // of EventDropped: the hash of the entry before First

	head    Head
	content []byte // what is hashed
}

// parse reads a line with its end.
func parse(text []byte) (l line, err error) {
	if l.head.Hash, err = hashOf(text); err != nil {
		return l, err
	}
	l.content = text[:len(text)-tailLen]
	if err := json.Unmarshal(text, &l); err != nil {
		return l, err
	}
	if l.head.Number = l.Number; l.Number == 0 { // which is before all, and would hang on nothing
		return l, errors.New("it has no sequence number")
	}
	return l, nil
}

// hashOf reads the hash at the end of a line.
func hashOf(text []byte) (hash [sha256.Size]byte, err error) {
	at := len(text) - tailLen
	if at < 0 || !bytes.HasPrefix(text[at:], []byte(hashField)) || !bytes.HasSuffix(text, []byte(lineEnd)) {
		return hash, errors.New("it does not end with a hash")
	}
	if _, err := hex.Decode(hash[:], text[at+len(hashField):len(text)-len(lineEnd)]); err != nil {
		return [sha256.Size]byte{}, fmt.Errorf("invalid hash: %w", err)
	}
	return hash, nil
}
