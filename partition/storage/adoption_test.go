package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/record"
)

// A segment that was adopted is another broker's, too: cutting the log, by whoever leads or by a recovery, leaves that what it was.
func TestCuttingALogLeavesOtherNamesOfItsFilesAlone(t *testing.T) {
	for name, cut := range map[string]func(*Log, Options) error{
		"truncated": func(l *Log, _ Options) error { return l.TruncateTo(3) },
		"recovered": func(l *Log, o Options) error { // damage, and nobody knows what was durable
			if err := l.Close(true); err != nil {
				return err
			}
			file := filepath.Join(o.Dir, offsetName(0, logSuffix))
			f, err := o.FS.Open(file, true)
			if err != nil {
				return err
			}
			defer f.Close()
			size, err := f.Size()
			if err == nil {
				_, err = f.WriteAt([]byte{0xff}, size-1)
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			files, err := osenv.New().OpenFS(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer files.Close()
			o := Options{Dir: "log", Config: testConfig(), FS: files, Files: NewFiles(files, 0)}
			l, err := Create(o)
			if err != nil {
				t.Fatal(err)
			}
			for offset := range int64(10) {
				b := record.NewBuilder(record.Options{})
				b.Append(offset, nil, []byte("value"), nil)
				batch, err := b.Build()
				if err != nil {
					t.Fatal(err)
				}
				batch.SetBaseOffset(offset)
				if err := l.Append([]record.Batch{batch}); err != nil {
					t.Fatal(err)
				}
			}
			segment, elsewhere := filepath.Join(dir, "log", offsetName(0, logSuffix)), filepath.Join(dir, "elsewhere")
			if err := os.Link(segment, elsewhere); err != nil {
				t.Skip("no links here:", err)
			}
			if err := cut(l, o); err != nil {
				t.Fatal(err)
			}
			before, err := os.ReadFile(elsewhere)
			if err != nil {
				t.Fatal(err)
			}
			if name == "recovered" {
				if l, _, err = Open(o); err != nil {
					t.Fatal(err)
				}
			}
			after, err := os.ReadFile(elsewhere)
			if err != nil || !bytes.Equal(before, after) || len(after) < 600 {
				t.Errorf("the file elsewhere has %d bytes, and had %d: %v", len(after), len(before), err)
			}
			if info, err := os.Stat(segment); err != nil || info.Size() >= int64(len(after)) || l.EndOffset() >= 10 {
				t.Errorf("the log was not cut: it ends at %d, %v", l.EndOffset(), err)
			}
		})
	}
}

// Without its checkpoint a log is scanned from the beginning.
func TestGapsThatKafkaLeftBetweenSegmentsAreNoLostTail(t *testing.T) {
	for name, c := range map[string]struct {
		adopted int // the last segment that is Kafka's
		cut     bool
	}{"adopted": {2, false}, "behind what was adopted": {1, true}} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			for len(x.l.rolled) < 3 {
				x.mustAppend(900)
			}
			x.flush()
			all, end := x.l.all(), x.l.EndOffset()
			if err := NoteAdopted(x.fs, testDir, all[c.adopted].base); err != nil {
				t.Fatal(err)
			}
			delete(x.fs.node(testDir).names, offsetName(all[1].base, logSuffix)) // compaction found nothing to keep in it
			r := x.reopen(testOptions(x.fs))
			if cut := x.l.EndOffset() < end; cut != c.cut {
				t.Fatalf("ends at %d of %d: %+v", x.l.EndOffset(), end, r)
			}
			if !c.cut {
				x.model = slices.DeleteFunc(x.model, func(b record.Batch) bool { return b.BaseOffset() >= all[1].base && b.BaseOffset() < all[2].base })
				x.check()
			}
		})
	}
}

// What is written in the place of adopted segments is ours, and a gap in it is a loss.
func TestWhatIsCutOffIsAdoptedNoLonger(t *testing.T) {
	for name, cut := range map[string]func(*fixture, int64) error{
		"truncated": func(x *fixture, at int64) error { return x.l.TruncateTo(at) },
		"recovered": func(x *fixture, _ int64) error {
			for _, s := range x.l.all()[1:] {
				delete(x.fs.node(testDir).names, offsetName(s.base, logSuffix))
			}
			x.reopen(testOptions(x.fs))
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			for len(x.l.rolled) < 8 {
				x.mustAppend(900)
			}
			x.flush()
			if err := NoteAdopted(x.fs, testDir, x.l.active.base); err != nil {
				t.Fatal(err)
			}
			x.reopen(testOptions(x.fs))
			if err := cut(x, x.l.rolled[0].next-1); err != nil {
				t.Fatal(err)
			}
			for len(x.l.rolled) < 3 {
				x.mustAppend(900)
			}
			x.flush()
			lost := x.l.rolled[1].base
			delete(x.fs.node(testDir).names, offsetName(lost, logSuffix))
			if r := x.reopen(testOptions(x.fs)); x.l.EndOffset() != lost {
				t.Errorf("ends at %d, behind a gap at %d: %+v", x.l.EndOffset(), lost, r)
			}
		})
	}
}
