package audit

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

func renamed(b []byte) []byte { return bytes.Replace(b, []byte("Z\""), []byte("+01:00\""), 1) }

// What the oldest entry hangs on is gone, be it of a file that this run wrote or one that it found.
func TestTheOldestEntryThatIsLeftCannotBeChanged(t *testing.T) {
	d := newDesk(t)
	var tampered *Tampered
	for _, run := range []struct {
		keep    int64
		entries int
	}{{8 << 10, 100}, {8 << 10, 10}, {3 << 10, 1}} {
		trail := d.open(run.keep)
		d.fill(trail, run.entries)
		r, err := Verify(d.fs, trail.Head())
		if err != nil || r.First == 1 {
			t.Fatalf("%v, untouched: %+v, %v", run, r, err)
		}
		if err := d.changed(d.names()[0], trail.Head(), renamed); !errors.As(err, &tampered) || tampered.Line != 1 {
			t.Errorf("%v, at another time: %v", run, err)
		}
	}
	trail := d.open(1 << 20)
	noted := trail.Head()
	first, _ := numberOf(d.names()[0])
	if err := trail.Append(Entry{Event: EventDropped, Attrs: []slog.Attr{slog.Uint64("first", first)}}); err != nil {
		t.Fatal(err)
	}
	if err := d.changed(d.names()[0], noted, renamed); !errors.As(err, &tampered) {
		t.Errorf("with an entry appended that names no hash: %v", err)
	}
}

// An entry with the hash of the one that was dropped last leads up to the oldest, whatever it says.
func TestNothingCanBePutBeforeTheOldestEntry(t *testing.T) {
	d := newDesk(t)
	trail, heads := d.open(4<<10), map[uint64]Head{}
	for n := range 40 {
		if err := trail.Append(entry(n)); err != nil {
			t.Fatal(err)
		}
		heads[trail.Head().Number] = trail.Head()
	}
	first, _ := numberOf(d.names()[0])
	forged := fmt.Appendf(nil, `{"event":"forged","number":%d%s%x%s`, first-1, hashField, heads[first-1].Hash, lineEnd)
	if err := os.WriteFile(filepath.Join(d.dir, fileName(first-1)), forged, 0o600); err != nil {
		t.Fatal(err)
	}
	var tampered *Tampered
	if r, err := Verify(d.fs, trail.Head()); !errors.As(err, &tampered) || tampered.File != fileName(first-1) {
		t.Errorf("%+v, %v", r, err)
	}
}

// Releases before did not say what the first entry follows, and told of several files at once, of which a crash may have left some.
func TestATrailThatDoesNotSayWhatItFollowsIsWhole(t *testing.T) {
	for first, whole := range map[uint64]bool{7: false, 8: true, 9: true} {
		d, e := newDesk(t), newEncoder()
		e.add(e.add(Head{Number: 7}, entry(8)), Entry{Event: EventDropped, Attrs: []slog.Attr{slog.Uint64("first", first)}})
		if err := os.WriteFile(filepath.Join(d.dir, fileName(8)), e.buf.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		d.fill(d.open(1<<20), 3)
		if r, err := Verify(d.fs, Head{}); (err == nil) != whole {
			t.Errorf("dropped before %d: %+v, %v", first, r, err)
		}
	}
}
