package tiered

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestHistoryOutlivesLeadersAndGoesWithItsTopic(t *testing.T) {
	w := create(t, nil, troupetest.Nodes(3))
	w.produce(numbered(0, 6000)...) // enough chunks for a page
	w.awaitRemoteOnly()
	w.Kill(w.Leader(topic, 0))
	w.produce(numbered(6000, 6100)...)
	w.awaitRemoteOnly()
	if first, last := w.offset(earliest), w.offset(latestTiered); first != 0 || last != 6099 {
		t.Errorf("the store has offsets %d to %d", first, last)
	}
	w.expect(0, 6100)
	_, err := w.admin.DeleteTopic(w.ctx, topic)
	w.must(err)
	testkit.Until(w, "the objects are deleted", func() bool { return len(w.objects()) == 0 })
}

func TestEnablingUploadsHistoryAndDisablingDeletesIt(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir())
	w.CreateTopic(topic, 1)
	w.produce(numbered(0, 300)...)
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	w.awaitRemoteOnly()
	w.expect(0, 300)
	w.set("remote.storage.enable=false", "remote.log.delete.on.disable=true")
	w.set("remote.storage.enable=true")
	w.produce(numbered(300, 400)...)
	w.awaitRemoteOnly()
	w.expect(300, 400)
}

func TestTimestampsAreExactInBothTiers(t *testing.T) {
	w := create(t, nil)
	base, records := time.Now().Add(-time.Hour).Truncate(time.Second), numbered(0, 400)
	for i, r := range records {
		r.Timestamp = base.Add(time.Duration(i) * time.Second)
	}
	records[250].Timestamp = time.Now().Add(30 * time.Minute) // must not keep its segment
	w.produce(records[:300]...)
	w.awaitRemoteOnly()
	w.set("local.retention.ms=86400000")
	w.produce(records[300:]...)
	for i, want := range map[int]int64{0: 0, 137: 137, 249: 249, 251: 250, 399: 250} {
		if got := w.offset(records[i].Timestamp.UnixMilli()); got != want {
			t.Errorf("the time of record %d is found at offset %d, want %d", i, got, want)
		}
	}
	if got := w.offset(maxTimestamp); got != 250 {
		t.Errorf("the highest timestamp is found at offset %d", got)
	}
}

func TestDeleteRecordsAndRetentionApplyToTheStore(t *testing.T) {
	w := create(t, nil)
	w.produce(numbered(0, 1000)...)
	w.awaitRemoteOnly()
	w.deleteBefore(123)
	w.Kill(1)
	w.Restart(1)
	w.expect(123, 1000)
	w.set("retention.bytes=22000") // about 200 records
	testkit.Until(w, "retention has run", func() bool { return w.offset(earliest) > 700 })
	first := w.offset(earliest)
	if first > 820 {
		t.Errorf("retention keeps only the records from %d on", first)
	}
	w.expect(int(first), 1000)
}

func TestAbortedRecordsStayHidden(t *testing.T) {
	w := create(t, nil)
	c := w.dial(kgo.TransactionalID("x"))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		w.must(c.BeginTransaction())
		w.must(c.ProduceSync(w.ctx, numbered(100*i, 100*i+100)...).FirstErr()) // several chunks
		w.must(c.EndTransaction(w.ctx, end))
	}
	last := kgo.StringRecord("last")
	w.produce(last)
	w.awaitRemoteOnly()
	if got := w.read(last.Offset); len(got) != 101 || got[0].Offset != 101 {
		t.Errorf("read %d records from offset %d, want the committed 100 and the last", len(got), got[0].Offset)
	}
}

func TestCompactionRemovesValuesAndTombstonesFromTheStore(t *testing.T) {
	w := create(t, []string{"cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0"})
	write := func(value string) {
		for i := range 50 {
			w.produce(kgo.KeyStringRecord(fmt.Sprint("key", i), strings.Repeat(value, 10)))
		}
	}
	w.produce(kgo.KeyStringRecord("gone", "secret"))
	write("outdated")
	w.awaitRemoteOnly()
	w.produce(&kgo.Record{Key: []byte("gone")})
	write("current")
	testkit.Until(w, "the store has only the current values", func() bool {
		last := kgo.KeyStringRecord("filler", "x") // each pass needs a dirty chunk
		w.produce(last)
		current := 0
		for _, r := range w.read(last.Offset) {
			if strings.HasPrefix(string(r.Value), "current") {
				current++
			}
		}
		if current != 50 {
			t.Fatalf("read %d current values", current)
		}
		all := fmt.Sprint(w.objects())
		return strings.Contains(all, "current") && !strings.Contains(all, "outdated") && !strings.Contains(all, "gone")
	})
}

func TestADamagedObjectIsAnErrorAndNoGap(t *testing.T) {
	for kind, damage := range map[string]func(path, data string) error{
		"missing": func(path, _ string) error { return os.Remove(path) },
		"corrupt": func(path, data string) error {
			return os.WriteFile(path, []byte(strings.Replace(data, "0000", "0001", 1)), 0o600)
		},
	} {
		t.Run(kind, func(t *testing.T) {
			w := create(t, nil)
			w.produce(numbered(0, 300)...)
			w.awaitRemoteOnly()
			w.Stop(1) // so that nothing rewrites the objects meanwhile
			for path, data := range w.objects() {
				w.must(damage(path, data))
			}
			w.Restart(1)
			w.produce(numbered(300, 310)...)
			c := w.dial(kgo.ConsumeTopics(topic), kgo.KeepRetryableFetchErrors())
			testkit.Until(w, "the consumer gets CORRUPT_MESSAGE", func() bool {
				ctx, cancel := context.WithTimeout(w.ctx, time.Second)
				defer cancel()
				fetches := c.PollFetches(ctx)
				if fetches.NumRecords() > 0 {
					t.Fatalf("read the record at offset %d", fetches.Records()[0].Offset)
				}
				return errors.Is(fetches.Err(), kerr.CorruptMessage)
			})
			w.awaitProblem(kind)
		})
	}
}

func TestAnEmptiedStoreIsReportedAndKeepsLocalRecords(t *testing.T) {
	w := create(t, nil)
	w.produce(numbered(0, 100)...)
	w.awaitRemoteOnly()
	w.Stop(1)
	away := filepath.Join(t.TempDir(), "away")
	w.must(os.Rename(w.bucket, away))
	w.Restart(1)
	w.produce(numbered(100, 200)...)
	w.awaitProblem("mismatch")
	if got := w.offset(earliestLocal); got != 100 {
		t.Errorf("the local log starts at %d", got)
	}
	w.Stop(1)
	w.must(os.RemoveAll(w.bucket))
	w.must(os.Rename(away, w.bucket))
	w.Restart(1)
	w.awaitRemoteOnly()
	w.expect(0, 200)
}

// backedUp returns a running node with 200 records in the store, and a copy of its directory from when it had 100.
func backedUp(t *testing.T) (original *world, backup string) {
	dir, backup := t.TempDir(), t.TempDir()
	w := create(t, nil, troupetest.Set("log.dirs", dir))
	w.produce(numbered(0, 100)...)
	w.awaitRemoteOnly()
	w.Stop(1)
	w.must(os.CopyFS(backup, os.DirFS(dir)))
	w.Restart(1)
	w.produce(numbered(100, 200)...)
	w.awaitRemoteOnly()
	return w, backup
}

func TestARestoredNodeContinuesAfterTheStore(t *testing.T) {
	original, backup := backedUp(t)
	original.Kill(1)
	w := start(t, original.bucket, troupetest.Set("log.dirs", backup))
	w.produce(numbered(200, 300)...)
	w.expect(0, 300)
	w.awaitProblem("foreign")
	w.claim()
	w.awaitRemoteOnly()
	w.expect(0, 300)
}

func TestACopyOfTheClusterLeavesTheStoreAlone(t *testing.T) {
	original, backup := backedUp(t)
	w := start(t, original.bucket, troupetest.Set("log.dirs", backup))
	w.produce(kgo.StringRecord("of the copy"))
	_, err := w.admin.DeleteTopic(w.ctx, topic)
	w.must(err)
	w.awaitProblem("foreign")
	original.produce(numbered(200, 300)...)
	original.awaitRemoteOnly()
	original.expect(0, 300)
	if strings.Contains(fmt.Sprint(original.objects()), "of the copy") {
		t.Error("the copy has uploaded its record")
	}
}
