package iceberg

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro/ocf"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// files returns the paths of the warehouse's files with a suffix.
func (w *world) files(suffix string) (paths []string) {
	w.check(filepath.WalkDir(w.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(path, suffix) {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// having returns the files that have a text once they are decoded.
func (w *world) having(secret string) (paths []string) {
	for _, path := range w.files("") {
		b, err := os.ReadFile(path)
		w.check(err)
		content := string(b)
		switch filepath.Ext(path) {
		case ".parquet":
			r, err := parquet.NewTableReader(bytes.NewReader(b), int64(len(b)))
			w.check(err)
			for d, err := r.Read(); err == nil; d, err = r.Read() {
				content += text(d.Value)
			}
		case ".avro":
			r, err := ocf.NewReader(bytes.NewReader(b))
			w.check(err)
			for record := map[string]any{}; r.Decode(&record) == nil; clear(record) {
				content += fmt.Sprintf("%s", record)
			}
		}
		if strings.Contains(content, secret) {
			paths = append(paths, filepath.Base(path))
		}
	}
	return paths
}

const hour = "3600000"

// hourly lets hours pass on the clock of maintenance. A new writer syncs after each, and the last is returned.
func (w *world) hourly(hours int, each func(hour int)) (d *driver) {
	for i := range hours {
		later := w.lake.now()
		w.lake.clock = new(func() int64 { return later + 3_600_000 })
		each(i)
		var err error
		d, err = w.start()
		w.check(err)
		w.check(d.sync())
	}
	return d
}

func (d *driver) warnings() string {
	s, _ := d.Status(topic)
	return strings.Join(s.Warnings, "\n")
}

func TestDeletedRowsLeaveAllFilesInTime(t *testing.T) {
	for name, c := range map[string]struct {
		settings []string
		busy     bool // other rows of the file are deleted every hour
	}{
		"idle":            {[]string{erasureLag + "=86400000"}, false},
		"busy":            {[]string{erasureLag + "=86400000"}, true},
		"partitioned":     {[]string{erasureLag + "=86400000", partitionBy + "=truncate(6, value)"}, false},
		"compacted topic": {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1, append(c.settings, "iceberg.value.format=string", "iceberg.mode=upsert",
				"iceberg.commit.interval.ms="+hour)...)
			if c.settings == nil {
				w.settings["cleanup.policy"], w.settings["max.compaction.lag.ms"] = "compact", "86400000"
			}
			var want []string
			for i := range 100 {
				want = append(want, fmt.Sprint("person", i))
				w.produce(0, fmt.Sprint(i), []byte(want[i]))
			}
			w.produce(0, "deleted", []byte("secret 1"))
			w.produce(0, "replaced", []byte("secret 2"))
			w.sync()
			w.produce(0, "deleted", nil)
			w.produce(0, "replaced", []byte("person"))
			w.sync()
			if w.having("secret") == nil {
				t.Fatal("the files were rewritten at once")
			}
			d := w.hourly(24, func(i int) {
				if c.busy {
					w.produce(0, fmt.Sprint(i), nil)
					want = want[1:]
				}
			})
			if files := w.having("secret"); files != nil || d.warnings() != "" {
				t.Errorf("the rows are still in %v; warnings: %s", files, d.warnings())
			}
			w.expect(append(want, "person")...)
			w.hourly(24, func(int) {})
			settled := w.table().LastSequence
			w.hourly(12, func(int) {})
			if !c.busy && w.table().LastSequence != settled {
				t.Error("an idle table gets ever more snapshots")
			}
		})
	}
}

func TestTheStatusSaysWhatPreventsErasure(t *testing.T) {
	for part, block := range map[string]func(*world, *format.Metadata){
		`tag "audit"`: func(_ *world, m *format.Metadata) {
			m.Refs["audit"] = format.Ref{SnapshotID: m.SnapshotID, Type: "tag"}
		},
		"gc.enabled": func(_ *world, m *format.Metadata) { m.Properties["gc.enabled"] = "false" },
		"min-snapshots-to-keep": func(_ *world, m *format.Metadata) {
			m.Properties["history.expire.min-snapshots-to-keep"] = "100"
		},
		"iceberg.snapshot.retention.ms": func(w *world, _ *format.Metadata) {
			w.config["iceberg.snapshot.retention.ms"] = "864000000"
		},
	} {
		t.Run(part, func(t *testing.T) {
			w := newWorld(t, 1, "iceberg.value.format=string", "iceberg.mode=upsert", erasureLag+"=36000000",
				"iceberg.commit.interval.ms=600000")
			for i, value := range []string{"secret", "b", "c", "d"} {
				w.produce(0, fmt.Sprint(i), []byte(value))
			}
			w.sync()
			w.foreign(func(m *format.Metadata) format.Change { block(w, m); return format.Change{} })
			w.produce(0, "0", nil)
			if d := w.hourly(12, func(int) {}); !strings.Contains(d.warnings(), part) || w.having("secret") == nil {
				t.Errorf("%s: the row is in %v; warnings: %s", part, w.having("secret"), d.warnings())
			}
			delete(w.config, "iceberg.snapshot.retention.ms")
			w.foreign(func(m *format.Metadata) format.Change {
				delete(m.Refs, "audit")
				delete(m.Properties, "gc.enabled")
				delete(m.Properties, "history.expire.min-snapshots-to-keep")
				return format.Change{}
			})
			if d := w.hourly(10, func(int) {}); d.warnings() != "" || w.having("secret") != nil {
				t.Errorf("without %s: the row is in %v; warnings: %s", part, w.having("secret"), d.warnings())
			}
		})
	}
}

// noise is text that compresses by half.
func noise(random *rand.Rand, bytes int) (b []byte) {
	for len(b) < bytes {
		b = fmt.Appendf(b, "%016x", random.Uint64())
	}
	return b
}

func TestErasureSplitsAFileAboveTheTarget(t *testing.T) {
	w := newWorld(t, 1, "iceberg.value.format=string", "iceberg.mode=upsert")
	random := rand.New(rand.NewPCG(1, 1))
	var want []string
	for i := range 2000 {
		want = append(want, string(noise(random, 10_000)))
		w.produce(0, fmt.Sprint(i), []byte(want[i]))
	}
	w.sync()
	w.config[erasureLag], w.config["iceberg.target.file.bytes"] = "0", "2000000"
	w.produce(0, "0", nil)
	w.sync()
	w.expect(want[1:]...)
	var rows int64
	for _, f := range w.table().Data {
		rows += f.Records
		if f.Size > 2_500_000 {
			t.Errorf("a file has %d bytes", f.Size)
		}
	}
	if rows != 1999 {
		t.Errorf("the files have %d rows", rows)
	}
}

func TestUpsertsIntoManyFilesWriteFewObjects(t *testing.T) {
	w := newWorld(t, 1, "iceberg.value.format=string", "iceberg.mode=upsert", "iceberg.target.file.bytes=65536")
	random := rand.New(rand.NewPCG(1, 1))
	want := make([]string, 3000)
	update := func(key int) {
		want[key] = string(noise(random, 1000))
		w.produce(0, fmt.Sprint(key), []byte(want[key]))
	}
	for key := range want {
		update(key)
	}
	w.sync()
	if files := len(w.table().Data); files < 25 {
		t.Fatalf("the table has only %d files", files)
	}
	for round, count := range []int{60, 1, 3, 60, 60, 1} {
		w.config[erasureLag] = []string{"-1", "0"}[round/5]
		before := len(w.files(""))
		for _, key := range random.Perm(len(want))[:count] {
			update(key)
		}
		d, err := w.start()
		w.check(err)
		w.check(d.read())
		w.check(d.writers[topic].flush(w.ctx))
		if written := len(w.files("")) - before; written > 12 {
			t.Errorf("%d upserts wrote %d objects", count, written)
		}
		w.check(d.sync())
		w.expect(slices.Clone(want)...)
		loaded := w.table()
		if rows, _ := loaded.Usage(); rows != 3000 || loaded.Checkpoint.Rows != 3000 {
			t.Errorf("round %d: the table counts %d rows, and its summary %d", round, rows, loaded.Checkpoint.Rows)
		}
	}
}

func TestATombstoneErasesTheDeadLettersOfItsKey(t *testing.T) {
	for _, bound := range []string{"86400000", "-2"} {
		w := newWorld(t, 1, "iceberg.value.format=string", "iceberg.mode=upsert", erasureLag+"="+bound,
			"iceberg.commit.interval.ms="+hour)
		w.produce(0, "a", []byte("secret \xff"))
		w.produce(0, "kept", []byte("\xff"))
		w.sync()
		w.produce(0, "a", nil)
		w.produce(0, "b", []byte("secret \xff"))
		w.produce(0, "b", nil)
		w.produce(0, "b", []byte("later \xff"))
		w.sync()
		w.hourly(24, func(int) {})
		want := map[string][]string{"86400000": {"1", "5"}, "-2": {"0", "1", "3", "5"}}[bound]
		if got := w.scan("kafka_dlq", "_kafka_offset"); !slices.Equal(got, want) {
			t.Errorf("with the bound %s, the dead letters are %v", bound, got)
		}
		if files := w.having("secret"); len(want) == 2 && files != nil {
			t.Errorf("the dead letters are still in %v", files)
		}
	}
}
