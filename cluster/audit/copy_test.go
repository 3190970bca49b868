package audit

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// A cursor goes through all files of a trail, whenever its pieces are lost and its node starts again, and what it has read is a copy that verifies.
func TestACopyHasEveryEntry(t *testing.T) {
	fsys, err := osenv.New().OpenFS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	trail, _, err := Open(fsys, 10<<10)
	if err != nil {
		t.Fatal(err)
	}
	defer trail.Close()
	var all [][]byte
	cursor := OpenCursor(fsys, 0)
	for round := range 60 {
		if err := trail.Append(slices.Repeat([]Entry{{Time: time.Unix(1, 0), Event: "e"}}, 1+round%7)...); err != nil {
			t.Fatal(err)
		}
		for attempt := round; cursor.Copied() < trail.Head().Number; attempt++ {
			lines, last, err := cursor.Read(trail.Head().Number, 300)
			if all = append(all, lines...); err == nil && attempt%5 != 0 {
				err = cursor.Done(last)
			}
			if err != nil || attempt > round+50 {
				t.Fatalf("round %d: at %d of %d, %v", round, cursor.Copied(), trail.Head().Number, err)
			}
		}
		if round%4 == 0 {
			cursor = OpenCursor(fsys, trail.Head().Number)
		}
	}
	verify := func(entries [][]byte) (Report, error) {
		c := Copy{Noted: trail.Head()}
		for _, e := range entries {
			if err := c.Add(e); err != nil {
				return Report{}, err
			}
		}
		return c.Report()
	}
	if r, err := verify(all); err != nil || r.First != 1 || r.Head != trail.Head() || len(all) <= int(r.Last) || len(all) > 2*int(r.Last) {
		t.Fatalf("%d records: %+v, %v", len(all), r, err)
	}
	once := slices.CompactFunc(slices.SortedFunc(slices.Values(all), func(a, b []byte) int {
		x, _ := parse(append(bytes.Clone(a), '\n'))
		y, _ := parse(append(bytes.Clone(b), '\n'))
		return int(x.Number) - int(y.Number)
	}), bytes.Equal)
	changed := bytes.Replace(once[9], []byte(`"e"`), []byte(`"f"`), 1)
	for what, entries := range map[string][][]byte{
		"one is missing": slices.Delete(slices.Clone(once), 9, 10), "one is changed": slices.Replace(slices.Clone(once), 9, 10, changed),
		"one comes again changed": append(slices.Clone(once), changed),
	} {
		if _, err := verify(entries); !errors.As(err, new(*Tampered)) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := verify(slices.Concat(once[9:12], once[7:9], once[5:])); err != nil {
		t.Errorf("those that retention has taken are copied again: %v", err)
	}
	for what, entries := range map[string][][]byte{
		"alone": {changed}, "before the true one": {changed, once[9], once[10], once[11]}, "among true ones": {once[8], changed, once[10], once[11]},
		"with true ones that do not follow it": {changed, once[11]},
	} {
		if _, err := verify(slices.Concat(once[11:], entries)); !errors.As(err, new(*Tampered)) {
			t.Errorf("one is added below the first, %s: %v", what, err)
		}
	}
	if _, err := verify(once[:len(once)-1]); !errors.Is(err, ErrCut) {
		t.Errorf("the end is missing: %v", err)
	}
	if _, err := verify(once[9:]); err != nil {
		t.Errorf("retention has taken the first ones: %v", err)
	}
}

// Who cuts entries off a file must not keep those of all later files from the copy.
func TestACopyGoesOnBehindEntriesThatAreMissing(t *testing.T) {
	fsys, err := osenv.New().OpenFS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	trail, _, err := Open(fsys, 10<<10)
	if err != nil {
		t.Fatal(err)
	}
	defer trail.Close()
	for range 3 { // a file each
		if err := trail.Append(slices.Repeat([]Entry{{Time: time.Unix(1, 0), Event: "e"}}, 10)...); err != nil {
			t.Fatal(err)
		}
	}
	f, err := fsys.Open(fileName(1), true)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(trail.files[0].size/2), f.Close(), fsys.Remove(fileName(11))); err != nil {
		t.Fatal(err)
	}
	cursor, copied := OpenCursor(fsys, 30), 0
	for range 10 {
		lines, last, err := cursor.Read(30, 1<<20)
		if copied += len(lines); err == nil && len(lines) > 0 {
			err = cursor.Done(last)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if cursor.Copied() != 30 || copied != 15 {
		t.Errorf("%d entries of the 15 that are left, up to %d of 30", copied, cursor.Copied())
	}
}

func FuzzEntry(f *testing.F) {
	e := newEncoder()
	e.add(Head{}, Entry{Time: time.Unix(1, 0), Event: EventLost})
	first := bytes.TrimSpace(bytes.Clone(e.buf.Bytes()))
	f.Add(first)
	fuzztest.Run(f, func(t *testing.T, entry []byte) {
		var c Copy
		if c.Add(first) != nil || c.Add(entry) == nil && !bytes.Equal(entry, first) && c.report.Last == 1 {
			t.Errorf("%q is taken for %q", entry, first)
		}
	})
}
