package tiered

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAnObjectThatIsGoneIsReportedBeforeAnyoneReadsIt(t *testing.T) {
	for name, c := range map[string]struct {
		suffix, kind string
		damage       func(path string) error
	}{
		"a chunk":       {".log", "missing", os.Remove},
		"a short chunk": {".log", "corrupt", func(path string) error { return os.Truncate(path, 100) }},
		"a page":        {".page.json.gz", "missing", os.Remove},
	} {
		t.Run(name, func(t *testing.T) {
			w := create(t, []string{"retention.ms=-1"})
			w.produce(numbered(0, 6000)...)
			w.awaitRemoteOnly()
			var paths []string
			testkit.Until(w, "a page exists", func() bool {
				paths = slices.Sorted(maps.Keys(w.objects()))
				return slices.ContainsFunc(paths, func(p string) bool { return strings.HasSuffix(p, ".page.json.gz") })
			})
			w.awaitRounds()
			w.Stop(1)
			paths = slices.DeleteFunc(paths, func(p string) bool {
				return !strings.HasSuffix(p, c.suffix) || strings.Contains(p, "/shared/")
			})
			victim := paths[len(paths)/2]
			intact := w.objects()[victim]
			w.must(c.damage(victim))
			w.Restart(1)
			w.awaitProblem(c.kind)
			w.must(os.WriteFile(victim, []byte(intact), 0o600))
			testkit.Until(w, "the problem ends", func() bool { return len(w.status(1).Problems) == 0 })
			w.expect(0, 6000)
		})
	}
}

func TestATruncatedMirrorSetsItsRemoteRecordsAside(t *testing.T) {
	w := create(t, nil)
	w.produce(numbered(0, 25)...)
	w.produce(numbered(25, 50)...)
	w.awaitRemoteOnly()
	w.set("local.retention.ms=86400000")
	w.produce(numbered(50, 100)...)
	w.produce(kgo.StringRecord("surplus"))
	w.produce(numbered(101, 200)...)
	w.awaitUploaded()
	w.set(record.MirrorSource + "=other")
	err := link.TruncateMirror(w.ctx, w.client, topic, map[int32]int64{0: 25})
	if err == nil || !strings.Contains(err.Error(), "only in the object store") {
		t.Errorf("a truncation below the local log: %v", err)
	}
	w.must(link.TruncateMirror(w.ctx, w.client, topic, map[int32]int64{0: 100}))
	w.set(record.MirrorSource+"=", "local.retention.ms=1")
	w.client = w.dial()
	w.produce(numbered(100, 150)...)
	w.awaitRemoteOnly()
	w.expect(0, 150)
	w.awaitProblem("set_aside")
	w.discard()
	testkit.Until(w, "the problem ends", func() bool { return len(w.status(1).Problems) == 0 })
	w.expect(0, 150)
}

func TestAMirrorThatIsTruncatedToItsStartBeginsAgain(t *testing.T) {
	w := create(t, nil)
	w.produce(kgo.StringRecord("surplus"))
	w.awaitRemoteOnly()
	w.set(record.MirrorSource + "=other")
	w.must(link.TruncateMirror(w.ctx, w.client, topic, map[int32]int64{0: 0}))
	w.set(record.MirrorSource + "=")
	w.client = w.dial()
	w.produce(numbered(0, 50)...)
	w.awaitRemoteOnly()
	w.expect(0, 50)
	w.awaitProblem("set_aside")
}

func TestARunningBrokerReplacesDeletedCatalogEntries(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Set("remote.log.manager.task.interval.ms", "3000"))
	w.CreateTopic(topic, 1)
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	w.produce(numbered(0, 100)...)
	w.awaitRemoteOnly()
	w.must(os.Remove(filepath.Join(w.bucket, "catalog", "00000000000000000000.json.gz")))
	testkit.Until(w, "there is another snapshot", func() bool { return w.status(1).Sequence >= 64 })
	w.Stop(1)
	w.Restart(1)
	w.expect(0, 100)
}

func TestAPartitionThatARestoreHasLostIsReported(t *testing.T) {
	original, backup := backedUp(t)
	_, err := original.admin.CreatePartitions(original.ctx, 1, topic)
	original.must(err)
	producer := original.dial(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	testkit.Until(original, "the new partition takes a record", func() bool {
		return producer.ProduceSync(original.ctx, &kgo.Record{Partition: 1, Value: []byte("added")}).FirstErr() == nil
	})
	testkit.Until(original, "it is uploaded", func() bool {
		starts, _ := original.admin.ListLocalLogStartOffsets(original.ctx, topic)
		start, _ := starts.Lookup(topic, 1)
		return start.Offset > 0
	})
	original.Kill(1)
	w := start(t, original.bucket, troupetest.Set("log.dirs", backup))
	w.awaitProblem("foreign")
	w.claim()
	w.awaitProblem("unowned")
}

func TestAClaimReportsTheRecordsOfLostCatalogEntries(t *testing.T) {
	for name, entries := range map[string]string{"snapshot": "*00000.json.gz", "all": "*"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := start(t, t.TempDir(), troupetest.Set("remote.log.manager.task.interval.ms", "3000"))
			w.CreateTopic(topic, 1)
			w.set("remote.storage.enable=true", "local.retention.ms=1")
			w.produce(numbered(0, 100)...)
			w.awaitRemoteOnly()
			w.Stop(1)
			paths, err := filepath.Glob(filepath.Join(w.bucket, "catalog", entries))
			w.must(err)
			for _, path := range paths {
				w.must(os.Remove(path))
			}
			w.Restart(1)
			w.awaitProblem("mismatch")
			w.claim()
			w.awaitProblem("lost")
			if got := w.offset(earliest); got != 0 {
				t.Errorf("the log starts at %d, so consumers would skip the lost records", got)
			}
			w.produce(numbered(100, 150)...)
			w.awaitRemoteOnly()
			w.deleteBefore(100)
			w.expect(100, 150)
			testkit.Until(w, "the problem ends", func() bool { return len(w.status(1).Problems) == 0 })
		})
	}
}

func TestAnAuditThatCannotRunIsReported(t *testing.T) {
	w := create(t, []string{"retention.ms=-1"})
	w.produce(numbered(0, 200)...)
	w.awaitRemoteOnly()
	w.Stop(1)
	topics := filepath.Join(w.bucket, "topics")
	w.must(os.Rename(topics, topics+".moved"))
	w.must(os.Symlink("topics", topics)) // a loop, which fails every request even for root
	w.Restart(1)
	testkit.Until(w, "the audit reports its failure", func() bool {
		return slices.ContainsFunc(w.status(1).Problems, func(p partition.RemoteProblem) bool {
			return p.Task == "audit" && p.Kind == "unavailable"
		})
	})
	w.must(os.Remove(topics))
	w.must(os.Rename(topics+".moved", topics))
	testkit.Until(w, "the problem ends", func() bool { return len(w.status(1).Problems) == 0 })
	w.expect(0, 200)
}
