package iceberg

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// withRows returns a world whose table has the values "0" to n-1, each from its own commit.
func withRows(t *testing.T, n int) (*world, *driver) {
	w := newWorld(t, 1)
	d, err := w.start()
	w.check(err)
	for i := range n {
		w.produce(0, "", fmt.Append(nil, i))
		w.check(d.sync())
	}
	return w, d
}

func TestARecreatedTopicStopsItsTable(t *testing.T) {
	w, d := withRows(t, 1)
	w.id = "second"
	w.produce(0, "", []byte("of the second"))
	if err := d.sync(); !errors.Is(err, connect.ErrRedeliver) {
		t.Fatal(err)
	}
	expectStop(t, w.try(), "an earlier topic of this name")
	w.expect("0")
	w.config[tableName] = "again"
	w.sync()
}

func TestRetentionThatOvertakesTheTableStopsIt(t *testing.T) {
	w, d := withRows(t, 2)
	w.ranges[0] = connect.OffsetRange{Start: 2, End: 2}
	w.sync() // only what the table has is gone
	w.ranges[0] = connect.OffsetRange{Start: 5, End: 5}
	w.produce(0, "", []byte("5"))
	expectStop(t, d.Deleted(connect.Partition{Topic: topic}, 5), "offsets 2 to 4 of partition 0")
	expectStop(t, w.try(), "offsets 2 to 4 of partition 0")
	w.config[onDataLoss] = "continue"
	w.sync()
	w.sync()
	w.expect("0", "1", "5")
	if c := w.table().Checkpoint; c.Skipped != 3 || len(c.Warnings) != 1 {
		t.Errorf("checkpoint: %+v", c)
	}
}

func TestRetentionBeforeTheFirstCommitOfAPartitionIsNoticed(t *testing.T) {
	w := newWorld(t, 2)
	w.ranges[1] = connect.OffsetRange{Start: 10, End: 10} // before the table, so no loss
	w.produce(0, "", []byte("0"))
	w.sync()
	w.ranges[1] = connect.OffsetRange{Start: 12, End: 12}
	expectStop(t, w.try(), "offsets 10 to 11 of partition 1")
}

func TestALogThatHasLostRecordsStopsItsTable(t *testing.T) {
	w, _ := withRows(t, 3)
	w.logs[0], w.ranges[0].End = w.logs[0][:1], 1
	expectStop(t, w.try(), "its log ends at 1")
	w.clock -= 2 // even the timestamps are the same
	for range 3 {
		w.produce(0, "", []byte("other"))
	}
	expectStop(t, w.try(), "offset 2 of partition 0 is not the record")
	w.expect("0", "1", "2")
}

func TestARestoredClusterLeavesTheTableOfItsOriginalAlone(t *testing.T) {
	w, _ := withRows(t, 1)
	w.lake.restore = "drill"
	w.produce(0, "", []byte("of the drill"))
	expectStop(t, w.try(), "restored from a backup")
	w.expect("0")
	w.config[tableName] = "drill"
	w.sync()
	w.sync()
}

// rollBack makes an earlier snapshot current.
func rollBack(w *world, to func(*format.Metadata) int64) {
	t := w.table()
	m := *t.Metadata
	m.SnapshotID = to(&m)
	content, err := m.Encode()
	w.check(errors.Join(err, os.WriteFile(t.File[len("file://"):], content, 0o600)))
}

func TestARollbackIsWrittenAgain(t *testing.T) {
	w, d := withRows(t, 3)
	rollBack(w, func(m *format.Metadata) int64 { return m.Snapshots[0].ID })
	w.expect("0")
	if err := d.sync(); !errors.Is(err, connect.ErrRedeliver) {
		t.Fatal(err)
	}
	w.sync()
	w.expect("0", "1", "2")
}

func TestDeadLettersAreNotRepeatedAfterARollback(t *testing.T) {
	w := newWorld(t, 2, "iceberg.value.format=schema")
	encode := w.avro(`{"name":"n","type":"int"}`)
	w.produce(0, "", encode(`{"n":1}`))
	w.sync()
	for partition := range int32(2) {
		w.produce(partition, "", []byte("junk"))
		w.sync()
	}
	for round, want := range [][]string{{"0 1", "1 0"}, {"0 1", "0 2", "1 0"}} {
		rollBack(w, func(m *format.Metadata) int64 { return m.Snapshots[0].ID })
		if round > 0 {
			w.produce(0, "", []byte("junk")) // in one file with the earlier ones
		}
		w.sync()
		w.expect("1")
		w.expectDeadAt(want...)
	}
}

func (w *world) expectDeadAt(places ...string) {
	w.t.Helper()
	if got := w.scan("kafka_dlq", columns.Partition, columns.Offset); !slices.Equal(got, places) {
		w.t.Fatalf("dead letters at %q, want %q", got, places)
	}
}

func TestAPausedWriterDoesNotDeliverOldDeadLetters(t *testing.T) {
	w := newWorld(t, 1, "iceberg.value.format=schema", "iceberg.snapshot.retention.ms=-1000",
		"iceberg.commit.interval.ms=-1000")
	var want []string
	reject := func() { want = append(want, fmt.Sprint("0 ", w.produce(0, "", []byte("junk")).Offset)) }
	paused := &faultyCatalog{Catalog: w.lake.catalog, during: func() {
		for range 20 { // until its file has been merged and deleted, and its ID forgotten
			reject()
			w.sync()
		}
	}}
	w.lake.catalog = paused
	reject()
	w.sync()
	reject()
	paused.faults = []string{"none", "overtaken"} // the commit to the dead-letter table
	w.sync()
	slices.Sort(want)
	if len(want) != 22 {
		t.Fatal("the writer was not overtaken")
	}
	w.expectDeadAt(want...)
}

// forget runs commits that the catalog acknowledges and then loses.
func forget(w *world, commits func()) {
	directory := filepath.Join(w.dir, "kafka", topic, "metadata")
	before, err := filepath.Glob(directory + "/v*.json")
	w.check(err)
	commits()
	after, _ := filepath.Glob(directory + "/v*.json")
	for _, file := range after {
		if !slices.Contains(before, file) {
			w.check(os.Remove(file))
		}
	}
}

func TestCommitsThatTheCatalogLosesAreReportedAndRepeated(t *testing.T) {
	for _, c := range []struct {
		name  string
		lost  int    // commits of the first writer, each with a dead letter
		other string // the record that the second writer commits in their place
		dead  []string
	}{
		{"overwritten", 1, "junk", []string{"0 0", "0 1", "1 1"}},
		{"two overwritten", 2, "junk", []string{"0 0", "0 1", "0 2", "1 1"}},
		{"overwritten without dead letters", 1, `{"n":1}`, []string{"0 0", "0 1"}},
		{"catalog restored", 3, "", []string{"0 0", "0 1", "0 2", "0 3"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 2, "iceberg.value.format=schema", "iceberg.mode=append")
			encode := w.avro(`{"name":"n","type":"int"}`)
			w.produce(0, "", []byte("junk"))
			w.produce(1, "", encode(`{"n":1}`))
			w.sync()
			first, err := w.start(0)
			w.check(err)
			second, err := w.start(1)
			w.check(err)
			forget(w, func() {
				for range c.lost {
					w.produce(0, "", []byte("junk"))
					w.check(first.sync())
				}
			})
			if c.other == "junk" {
				w.produce(1, "", []byte(c.other))
			} else if c.other != "" {
				w.produce(1, "", encode(c.other))
			}
			w.check(second.sync())
			if err := first.sync(); !errors.Is(err, connect.ErrRedeliver) || !strings.Contains(err.Error(), "lost a") {
				t.Errorf("the first writer: %v", err)
			}
			w.sync()
			w.expectDeadAt(c.dead...)
		})
	}
}

func TestRowsAreNotCommittedToAColumnThatTheCatalogHasLost(t *testing.T) {
	w := newWorld(t, 2, "iceberg.mode=append")
	w.produce(0, "", w.avro(`{"name":"n","type":"int"}`)(`{"n":1}`))
	w.sync()
	first, err := w.start(0)
	w.check(err)
	w.produce(0, "", w.avro(`{"name":"price","type":"int"}`)(`{"price":2}`))
	forget(w, func() { w.check(first.read()) })
	second, err := w.start(1)
	w.check(err)
	w.produce(1, "", w.avro(`{"name":"count","type":"int"}`)(`{"count":3}`)) // gets the same field ID
	w.check(second.sync())
	if err := first.flush(); !errors.Is(err, connect.ErrRedeliver) {
		t.Error(err)
	}
	w.sync()
	w.expectColumns("n:int count:int price:int")
	w.expect("1 null null", "null 3 null", "null null 2")
}

func TestARollbackToUnknownOffsetsStops(t *testing.T) {
	w, d := withRows(t, 1)
	w.foreign(replaceAndExpire)
	w.produce(0, "", []byte("1"))
	w.check(d.sync())
	w.expect("0", "1")
	rollBack(w, func(m *format.Metadata) int64 { return m.Snapshots[0].ID })
	expectStop(t, w.try(), "rolled back")
}

func TestAWriterWaitsForATableThatHasDisappeared(t *testing.T) {
	w, d := withRows(t, 2)
	mounted, away := filepath.Join(w.dir, "kafka"), filepath.Join(w.dir, "away")
	w.check(os.Rename(mounted, away))
	w.produce(0, "", []byte("2"))
	for range 2 {
		if err := d.sync(); !errors.Is(err, connect.ErrRetriable) || !strings.Contains(err.Error(), "disappeared") {
			t.Fatal(err)
		}
	}
	w.check(errors.Join(os.RemoveAll(mounted), os.Rename(away, mounted)))
	if err := d.sync(); !errors.Is(err, connect.ErrRedeliver) { // its file went into the mount point
		t.Fatal(err)
	}
	w.sync()
	w.expect("0", "1", "2")
	w.check(os.RemoveAll(mounted))
	w.sync() // a new writer
	w.expect("0", "1", "2")
}

func TestTheVersionHintIsRepaired(t *testing.T) {
	w, d := withRows(t, 1)
	hint := filepath.Join(w.dir, "kafka", topic, "metadata", "version-hint.text")
	want, err := os.ReadFile(hint)
	w.check(errors.Join(err, os.WriteFile(hint, []byte("1"), 0o600)))
	w.check(d.sync())
	if got, _ := os.ReadFile(hint); string(got) != string(want) {
		t.Errorf("the hint is %s, want %s", got, want)
	}
}

func TestFilesSnapshotsAndManifestsStayFew(t *testing.T) {
	w := newWorld(t, 1, "iceberg.snapshot.retention.ms=0", "iceberg.commit.interval.ms=0")
	d, err := w.start()
	w.check(err)
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprint(i))
		w.produce(0, "", []byte(want[i]))
		w.check(d.sync())
	}
	foreign := filepath.Join(w.dir, "kafka", topic, "data", "00000-0-spark.parquet")
	w.check(os.WriteFile(foreign, nil, 0o600))
	w.produce(0, "", nil)
	w.check(d.sync())
	w.expect(append(want, "null")...)
	data, _ := os.ReadDir(filepath.Dir(foreign))
	metadata, _ := os.ReadDir(filepath.Join(w.dir, "kafka", topic, "metadata"))
	if _, err := os.Stat(foreign); err != nil || len(data) > 20 || len(metadata) > 50 || len(w.table().Snapshots) > 3 {
		t.Errorf("%d data files, %d metadata files, %d snapshots; the file of another engine: %v",
			len(data), len(metadata), len(w.table().Snapshots), err)
	}
}

func TestMemoryIsBoundedWithManyPartitions(t *testing.T) {
	w := newWorld(t, 1, "iceberg.target.file.bytes=65536")
	const rows = 20_000
	for i := range rows {
		w.produce(0, "", make([]byte, 1000)).Timestamp = int64(i%300) * 3_600_000
	}
	d, err := w.start()
	w.check(errors.Join(err, d.read()))
	if got := d.writers[topic].rows.bytes; got <= 0 || got > 65536+bufferExtra+4096 {
		t.Errorf("%d bytes are buffered", got)
	}
	w.check(d.flush())
	if status, _ := d.Status(topic); status.Rows != rows || w.lake.memory.batches.Load() != 0 {
		t.Errorf("%d rows, and %d bytes are buffered", status.Rows, w.lake.memory.batches.Load())
	}
}
