package tiered

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func withBackup(t *testing.T) []troupetest.Option {
	return []troupetest.Option{
		troupetest.Set("backup.enable", "true"), troupetest.Set("backup.url", "file://"+t.TempDir()),
		troupetest.Set("backup.encryption.key", strings.Repeat("k", 32)), troupetest.Set("backup.interval.ms", "100"),
	}
}

// awaitPoint waits for a restore point that has begun after this call.
func (w *world) awaitPoint() {
	w.Helper()
	for range 2 {
		now := time.Now().UnixMilli()
		testkit.Until(w, "there is a new restore point", func() bool {
			s, _ := w.Node(1).BackupStatus()
			return s.Latest.Time > now
		})
	}
}

// awaitRepair waits until the store has every record again.
func (w *world) awaitRepair() {
	w.Helper()
	testkit.Until(w, "records are repaired", func() bool { return w.status(1).Repaired > 0 })
	w.awaitRounds()
	w.awaitHealthy(1)
}

func TestALostStoreIsRefilledFromTheBackup(t *testing.T) {
	for name, c := range map[string]struct {
		lost  string
		claim bool
	}{"all": {".", true}, "the catalog": {"catalog", true}, "the records": {"topics", false}} {
		t.Run(name, func(t *testing.T) {
			w := filled(t, withBackup(t)...)
			w.bounce(1)                       // a second leader epoch
			w.produce(numbered(300, 6000)...) // enough for a page
			w.awaitRemoteOnly()
			w.deleteBefore(55)
			w.awaitPoint()
			w.Stop(1)
			w.must(os.RemoveAll(filepath.Join(w.bucket, c.lost)))
			w.Restart(1)
			w.produce(numbered(6000, 6010)...)
			if c.claim {
				w.awaitProblem("mismatch")
				w.claim()
			}
			w.awaitRepair()
			w.expect(55, 6010)
			w.awaitPoint()
		})
	}
}

// The maintainer moves the missing chunks back into a page while their repair reads the backup.
func TestChunksBelowAnIntactPageAreRepaired(t *testing.T) {
	w := filled(t, append(withBackup(t), troupetest.Set("remote.log.manager.task.interval.ms", "10"))...)
	w.produce(numbered(300, 6000)...)
	w.awaitRemoteOnly()
	testkit.Until(w, "there is a page", func() bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(w.objects())), func(path string) bool {
			return strings.HasSuffix(path, ".page.json.gz")
		})
	})
	w.awaitPoint()
	w.Stop(1)
	chunks, err := filepath.Glob(filepath.Join(w.bucket, "topics", "*", "*.log"))
	w.must(err)
	for _, path := range chunks {
		w.must(os.Remove(path))
	}
	w.Restart(1)
	w.produce(numbered(6000, 6010)...)
	w.awaitRepair()
	w.expect(0, 6010)
}

func TestAStoreFromAnEarlierCopyServesNoDeletedRecord(t *testing.T) {
	for name, start := range map[string]int{"within the copy": 155, "beyond the copy": 350, "to the end": 400} {
		t.Run(name, func(t *testing.T) {
			w, earlier := filled(t, withBackup(t)...), t.TempDir()
			w.Stop(1)
			w.must(os.CopyFS(earlier, os.DirFS(w.bucket)))
			w.Restart(1)
			w.produce(numbered(300, 400)...)
			w.awaitRemoteOnly()
			w.deleteBefore(int64(start))
			w.awaitPoint()
			w.Stop(1)
			w.must(os.RemoveAll(w.bucket))
			w.must(os.CopyFS(w.bucket, os.DirFS(earlier)))
			w.Restart(1)
			w.awaitProblem("mismatch")
			w.claim()
			w.produce(numbered(400, 410)...)
			w.awaitUploaded()
			testkit.Until(w, "the records are deleted again", func() bool { return w.offset(earliest) >= int64(start) })
			w.awaitHealthy(1)
			w.expect(start, 410)
		})
	}
}

func TestACorruptObjectIsRepairedForItsReader(t *testing.T) {
	w := create(t, nil, withBackup(t)...)
	aborting := w.dial(kgo.TransactionalID("aborts"))
	w.must(aborting.BeginTransaction())
	w.must(aborting.ProduceSync(w.ctx, numbered(0, 99)...).FirstErr())
	w.awaitPoint() // the backup has the records before their marker
	w.must(aborting.EndTransaction(w.ctx, kgo.TryAbort))
	testkit.Until(w, "the marker is written", func() bool { return w.offset(latest) == 100 })
	w.produce(numbered(100, 200)...)
	w.awaitRemoteOnly()
	w.awaitPoint()
	path := w.firstChunk(w.bucket)
	w.must(os.WriteFile(path, make([]byte, len(w.objects()[path])), 0o600))
	reader := w.dial(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for next := int64(100); next < 200; {
		fetches := reader.PollFetches(w.ctx)
		if err := fetches.Err(); !errors.Is(err, kerr.CorruptMessage) { // expected until the repair
			w.must(err)
		}
		for _, r := range fetches.Records() {
			if r.Offset != next {
				t.Fatalf("read offset %d, want %d", r.Offset, next)
			}
			next++
		}
	}
	w.expect(100, 200)
	w.awaitRepair()
}

func TestARepairBringsBackNoDeletedKey(t *testing.T) {
	w := create(t, nil, withBackup(t)...)
	w.produce(keyed(numbered(0, 300))...)
	w.produce(append([]*kgo.Record{{Key: []byte("0")}}, keyed(numbered(0, 400))[300:]...)...)
	w.awaitRemoteOnly()
	w.awaitPoint()
	w.set("cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
	testkit.Until(w, "the value and its tombstone are gone", func() bool {
		w.produce(kgo.KeyStringRecord("filler", "x")) // each pass needs a dirty chunk
		return !slices.ContainsFunc(w.read(400), func(r *kgo.Record) bool { return string(r.Key) == "0" })
	})
	w.set("cleanup.policy=delete")
	w.awaitRounds()
	w.Stop(1)
	w.must(os.Remove(w.firstChunk(w.bucket)))
	w.Restart(1)
	w.awaitRepair()
	values := map[string][]byte{}
	for _, r := range w.read(400) {
		values[string(r.Key)] = r.Value
	}
	if values["0"] != nil || values["1"] == nil {
		t.Errorf("the deleted key has %q, and the next one %q", values["0"], values["1"])
	}
}

// copiedWithBackup starts a copy of a cluster from when it had 300 records, after the original has gone on.
func copiedWithBackup(t *testing.T, afterCopy func(*world)) *world {
	dir, copied, options := t.TempDir(), t.TempDir(), withBackup(t)
	w := filled(t, append(options, troupetest.Set("log.dirs", dir))...)
	w.awaitPoint()
	w.Stop(1)
	w.must(os.CopyFS(copied, os.DirFS(dir)))
	w.Restart(1)
	w.awaitHealthy(1)
	afterCopy(w)
	w.awaitPoint()
	w.Stop(1)
	w.must(os.RemoveAll(filepath.Join(w.bucket, "topics")))
	w = start(t, w.bucket, append(options, troupetest.Set("log.dirs", copied))...)
	w.awaitProblem("foreign")
	w.claim()
	return w
}

func TestACopyIsRepairedFromTheSeriesOfItsOriginal(t *testing.T) {
	w := copiedWithBackup(t, (*world).awaitRounds)
	w.awaitRepair()
	w.expect(0, 300)
}

func TestARepairDoesNotHideWhatTheOriginalHasDeleted(t *testing.T) {
	w := copiedWithBackup(t, func(w *world) {
		w.set("remote.storage.enable=false", "remote.log.delete.on.disable=true")
		testkit.Until(w, "the objects are deleted", func() bool { return len(w.objects()) == 0 })
	})
	w.awaitPoint()
	w.awaitRounds()
	if got := w.offset(earliest); got != 0 {
		t.Fatalf("the log starts at %d, so consumers skip the lost records", got)
	}
	w.awaitProblem("lost")
}
