package tiered

import (
	"os"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// restored backs up a node that has 100 records with some topic settings, lets it go on, and starts the backup.
func restored(t *testing.T, settings []string, afterBackup func(*world)) *world {
	dir, backup := t.TempDir(), t.TempDir()
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Set("log.dirs", dir))
	w.CreateTopic(topic, 1)
	w.set(settings...)
	w.produce(keyed(numbered(0, 100))...)
	if settings[0] == tierOn {
		w.awaitUploaded()
	}
	if settings[len(settings)-1] == remoteOnly {
		w.awaitRemoteOnly()
	}
	w.Stop(1)
	w.must(os.CopyFS(backup, os.DirFS(dir)))
	w.Restart(1)
	afterBackup(w)
	w.Stop(1)
	w = start(t, w.bucket, troupetest.Set("log.dirs", backup))
	w.awaitProblem("foreign")
	return w
}

// keyed gives each record its index as the key.
func keyed(records []*kgo.Record) []*kgo.Record {
	for i, r := range records {
		r.Key = []byte(strconv.Itoa(i))
	}
	return records
}

const tierOn, remoteOnly, forEver = "remote.storage.enable=true", "local.retention.ms=1", "retention.ms=-1"

func TestRecordsWrittenBeforeTieringIsEnabledAgainAreKept(t *testing.T) {
	w := restored(t, []string{forEver}, func(w *world) {
		w.set(tierOn)
		for range 30 {
			w.produce(kgo.StringRecord("of the original"))
		}
		w.awaitUploaded()
	})
	w.claim()
	w.produce(numbered(100, 110)...)
	w.set(tierOn, remoteOnly)
	w.awaitProblem("set_aside")
	w.awaitRemoteOnly()
	w.expect(0, 110)
}

func TestAClaimKeepsTheRecordsThatABackupHasBroughtBack(t *testing.T) {
	for name, c := range map[string]struct {
		more, deleteBefore int
	}{"some": {0, 60}, "all": {0, 100}, "with later records": {50, 60}, "beyond the backup": {50, 120}} {
		t.Run(name, func(t *testing.T) {
			w := restored(t, []string{tierOn, "retention.ms=86400000"}, func(w *world) {
				w.produce(numbered(100, 100+c.more)...)
				w.awaitUploaded()
				w.deleteBefore(int64(c.deleteBefore))
			})
			w.claim()
			if c.more > 0 {
				w.awaitProblem("set_aside")
			}
			w.set(remoteOnly)
			w.awaitRemoteOnly()
			w.expect(0, 100)
		})
	}
}

func TestAClaimKeepsTheRecordsThatTheOriginalHasCompacted(t *testing.T) {
	w := restored(t, []string{tierOn, forEver}, func(w *world) {
		w.set("cleanup.policy=compact", "min.cleanable.dirty.ratio=0", remoteOnly)
		for _, r := range keyed(numbered(0, 100)) {
			r.Value = []byte("newer")
			w.produce(r)
		}
		testkit.Until(w, "the old values are gone", func() bool { return !w.stores(string(numbered(7, 8)[0].Value)) })
	})
	w.claim()
	w.awaitProblem("set_aside")
	w.set(remoteOnly)
	w.awaitRemoteOnly()
	w.expect(0, 100)
}

func TestARestoredNodeFollowsTheStoreOverExpiredRecords(t *testing.T) {
	w := restored(t, []string{tierOn, "retention.bytes=50000"}, func(w *world) {
		w.produce(numbered(100, 1000)...)
		w.awaitUploaded()
		testkit.Until(w, "retention passes the backup", func() bool { return w.offset(earliest) > 100 })
	})
	testkit.Until(w, "the log continues after the store", func() bool { return w.offset(latest) == 1000 })
	w.claim()
	testkit.Until(w, "no problem remains", func() bool { return len(w.status(1).Problems) == 0 })
}

func TestAClaimReportsTheRecordsOfATopicThatWasDeletedAfterTheBackup(t *testing.T) {
	for name, remove := range map[string]func(*world){
		"deleted": func(w *world) {
			_, err := w.admin.DeleteTopic(w.ctx, topic)
			w.must(err)
		},
		"disabled": func(w *world) { w.set("remote.storage.enable=false", "remote.log.delete.on.disable=true") },
	} {
		t.Run(name, func(t *testing.T) {
			w := restored(t, []string{tierOn, remoteOnly}, func(w *world) {
				remove(w)
				testkit.Until(w, "the objects are deleted", func() bool { return len(w.objects()) == 0 })
			})
			w.claim()
			w.awaitProblem("lost")
		})
	}
}
