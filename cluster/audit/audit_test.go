package audit

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
)

// desk is a directory with a trail.
type desk struct {
	t   *testing.T
	dir string
	fs  env.FS
}

func newDesk(t *testing.T) *desk {
	dir := t.TempDir()
	fsys, err := osenv.New().OpenFS(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fsys.Close() })
	return &desk{t, dir, fsys}
}

func (d *desk) open(keep int64) *Trail {
	d.t.Helper()
	trail, _, err := Open(d.fs, keep)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = trail.Close() })
	return trail
}

func entry(n int) Entry {
	return Entry{Time: time.Unix(int64(n), 0), Event: EventRequest, Attrs: []slog.Attr{slog.String("name", fmt.Sprintf("topic \"%d\"\n", n)), slog.Int("number", 7)}}
}

func (d *desk) fill(trail *Trail, entries int) {
	d.t.Helper()
	for n := 0; n < entries; n += 5 { // each Append waits for the disk
		var some []Entry
		for i := n; i < min(n+5, entries); i++ {
			some = append(some, entry(i))
		}
		if err := trail.Append(some...); err != nil {
			d.t.Fatal(err)
		}
	}
}

func (d *desk) names() (out []string) {
	files, err := list(d.fs)
	if err != nil {
		d.t.Fatal(err)
	}
	for _, p := range files {
		out = append(out, p.name)
	}
	return out
}

// changed verifies the trail with a file changed, and puts it back.
func (d *desk) changed(name string, noted Head, change func([]byte) []byte) error {
	path := filepath.Join(d.dir, name)
	was, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(slices.Clone(was)), 0o600)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	_, found := Verify(d.fs, noted)
	if err := os.WriteFile(path, was, 0o600); err != nil {
		d.t.Fatal(err)
	}
	return found
}

func TestNothingCanBeTakenOutOfATrail(t *testing.T) {
	d := newDesk(t)
	trail := d.open(20 << 10)
	d.fill(trail, 40)
	head := trail.Head()
	if r, err := Verify(d.fs, head); err != nil || r.First != 1 || r.Last != 40 || !r.Witnessed || r.Files < 3 || r.Head != head {
		t.Fatalf("untouched: %+v, %v", r, err)
	}
	var tampered *Tampered
	for _, name := range d.names() {
		lines := func(change func([][]byte) [][]byte) func([]byte) []byte {
			return func(b []byte) []byte { return bytes.Join(change(bytes.SplitAfter(b, []byte("\n"))), nil) }
		}
		for what, change := range map[string]func([]byte) []byte{
			"an entry gone":     lines(func(l [][]byte) [][]byte { return slices.Delete(l, 1, 2) }),
			"the first gone":    lines(func(l [][]byte) [][]byte { return l[1:] }),
			"an entry twice":    lines(func(l [][]byte) [][]byte { return slices.Insert(l, 1, l[1]) }),
			"two change places": lines(func(l [][]byte) [][]byte { l[1], l[2] = l[2], l[1]; return l }),
			"another name":      func(b []byte) []byte { return bytes.Replace(b, []byte("topic"), []byte("tonic"), 1) },
			"another hash":      func(b []byte) []byte { b[len(b)-5] ^= 1; return b },
			"half an entry":     func(b []byte) []byte { return b[:len(b)-9] },
		} {
			if err := d.changed(name, Head{}, change); !errors.As(err, &tampered) {
				t.Errorf("%s, %s: %v", name, what, err)
			}
		}
	}
	names := d.names()
	last := names[len(names)-1]
	if err := d.changed(last, head, func(b []byte) []byte { return b[:bytes.LastIndexByte(b[:len(b)-1], '\n')+1] }); !errors.Is(err, ErrCut) {
		t.Errorf("the last entry cut off: %v", err)
	}
	if err := os.Remove(filepath.Join(d.dir, names[0])); err != nil {
		t.Fatal(err)
	}
	if _, err := Verify(d.fs, Head{}); !errors.As(err, &tampered) {
		t.Errorf("the oldest file gone: %v", err)
	}
}

func TestAFullTrailDropsTheOldest(t *testing.T) {
	d := newDesk(t)
	const keep = 8 << 10
	d.fill(d.open(keep), 100)
	trail := d.open(keep)
	d.fill(trail, 100)
	size := int64(0)
	files, _ := list(d.fs)
	for _, p := range files {
		size += p.size
	}
	r, err := Verify(d.fs, Head{Number: 1})
	if err != nil || r.First < 100 || r.Last <= 200 || size > keep+keep/parts+1000 {
		t.Errorf("%+v in %d bytes, %v", r, size, err)
	}
}

// A crash may leave half an entry, an empty file, or both.
func TestATrailGoesOnAfterACrash(t *testing.T) {
	d := newDesk(t)
	d.fill(d.open(1<<20), 3)
	first := filepath.Join(d.dir, fileName(1))
	was, _ := os.ReadFile(first)
	for _, tail := range []string{"", "{", strings.Repeat("x", 300)} {
		for _, next := range []string{"", "half of the first entry"} {
			if err := errors.Join(os.WriteFile(first, append(slices.Clone(was), tail...), 0o600), os.WriteFile(filepath.Join(d.dir, fileName(4)), []byte(next), 0o600)); err != nil {
				t.Fatal(err)
			}
			d.fill(d.open(1<<20), 1)
			if r, err := Verify(d.fs, Head{}); err != nil || r.Last != 4 {
				t.Errorf("%q, %q: %+v, %v", tail, next, r, err)
			}
		}
	}
	if err := os.WriteFile(first, []byte("{}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Open(d.fs, 1<<20); err == nil || !strings.Contains(err.Error(), "start a new trail") {
		t.Errorf("after what is no entry: %v", err)
	}
}

// Zeros are what a power loss leaves, near the end; all else is for Verify to find.
func TestOnlyWhatAPowerLossCanLeaveIsSetAside(t *testing.T) {
	for _, c := range []struct {
		with    byte
		entries int
		torn    bool
	}{{0, 1, true}, {'x', 1, false}, {0, writeMax / textMax, false}} {
		d := newDesk(t)
		trail := d.open(1 << 30)
		d.fill(trail, 2)
		long := Entry{Attrs: []slog.Attr{slog.String("text", strings.Repeat("x", textMax))}}
		path := filepath.Join(d.dir, fileName(1))
		err := trail.Append(slices.Repeat([]Entry{long}, c.entries)...)
		text, unread := os.ReadFile(path)
		at := bytes.IndexByte(text, '\n') + 1
		text[at+3] = c.with
		if err := errors.Join(err, unread, os.WriteFile(path, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		trail, torn, err := Open(d.fs, 1<<30)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(trail.Append(Entry{Event: EventStart, Attrs: []slog.Attr{slog.Int64("torn", torn)}}), trail.Close()); err != nil {
			t.Fatal(err)
		}
		if r, err := Verify(d.fs, Head{}); (err == nil) != c.torn || c.torn && r.Torn != int64(len(text)-at) {
			t.Errorf("%v: %+v, %v", c, r, err)
		}
	}
}

// A client that may alter one topic made entries so long that the end of the trail was not found after a crash, and all of it went.
// syncedFS notes the files that were opened again and then synced.
type syncedFS struct {
	env.FS
	synced map[string]bool
}

type syncedFile struct {
	env.File
	note func()
}

func (f syncedFS) Open(name string, write bool) (env.File, error) {
	file, err := f.FS.Open(name, write)
	return syncedFile{file, func() { f.synced[name] = true }}, err
}

func (f syncedFile) Sync() error {
	f.note()
	return f.File.Sync()
}

// What a start finds may be in the page cache alone, as is that it cut a torn end off.
func TestAFileIsDurableBeforeTheNextBegins(t *testing.T) {
	d := newDesk(t)
	trail := d.open(1000)
	if err := errors.Join(trail.Append(entry(1)), trail.Close()); err != nil {
		t.Fatal(err)
	}
	synced := map[string]bool{}
	d.fs = syncedFS{d.fs, synced}
	trail = d.open(1000)
	if err := errors.Join(trail.Append(entry(2)), trail.Close()); err != nil || len(trail.files) != 2 || !synced[fileName(1)] {
		t.Errorf("%v; files %v, synced %v", err, trail.files, synced)
	}
}

func TestLongEntriesAreCut(t *testing.T) {
	d := newDesk(t)
	trail := d.open(1 << 30)
	d.fill(trail, 3)
	long := strings.Repeat("\x01", 10<<20)
	many := make([]string, 100_000)
	for i := range many {
		many[i] = "name"
	}
	if err := trail.Append(Entry{Event: "text", Attrs: []slog.Attr{slog.String("value", long)}}, Entry{Event: "list", Attrs: []slog.Attr{slog.Any("names", many)}}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(d.dir, fileName(1))
	was, err := os.ReadFile(file)
	if err != nil || len(was) > 20<<10 || !bytes.Contains(was, []byte(`"event":"list","cut":true`)) {
		t.Fatalf("%d bytes, %v", len(was), err)
	}
	last := len(was) - 1 - bytes.LastIndexByte(was[:len(was)-1], '\n')
	for cut := range last { // wherever a crash ends it
		if err := os.WriteFile(file, was[:len(was)-cut], 0o600); err != nil {
			t.Fatal(err)
		}
		again := d.open(1 << 30)
		if n := again.Head().Number; n != 4 && (n != 5 || cut > 0) {
			t.Fatalf("%d bytes cut: it goes on after entry %d", cut, n)
		}
	}
	if err := os.WriteFile(file, bytes.Repeat([]byte("x"), 3*LineMax), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Open(d.fs, 1<<30); err == nil {
		t.Error("a file of something else is taken for an empty trail")
	}
}

// fullFS has no room for some writes, and takes a part of them.
type fullFS struct {
	env.FS
	full *bool
}

type fullFile struct {
	env.File
	full *bool
}

func (f fullFS) Create(name string) (env.File, error) {
	file, err := f.FS.Create(name)
	return fullFile{file, f.full}, err
}

func (f fullFile) WriteAt(b []byte, off int64) (int, error) {
	if *f.full {
		n, _ := f.File.WriteAt(b[:len(b)/2], off)
		return n, syscall.ENOSPC
	}
	return f.File.WriteAt(b, off)
}

func TestWhatCouldNotBeWrittenIsTriedAgain(t *testing.T) {
	d, full := newDesk(t), false
	d.fs = fullFS{d.fs, &full}
	trail := d.open(1 << 20)
	d.fill(trail, 2)
	full = true
	if err := trail.Append(entry(2), entry(3)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("on a full disk: %v", err)
	}
	full = false
	d.fill(trail, 1)
	if r, err := Verify(d.fs, Head{}); err != nil || r.Last != 3 {
		t.Errorf("%+v, %v", r, err)
	}
}

// slog has a level of its own, which no entry shows.
func TestAnEntryKeepsItsLevel(t *testing.T) {
	e := newEncoder()
	e.add(Head{}, Entry{Event: "feature finalised", Attrs: []slog.Attr{slog.Int("level", 3)}})
	if text := e.buf.String(); !strings.HasPrefix(text, `{"event":"feature finalised","level":3,"number":1,`) {
		t.Error(text)
	}
}
