package restore_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// loseAndRepair stops the node, deletes partition 0 of a topic, and gives up its records as 'debug log repair' does.
func (w *world) loseAndRepair(logDir, topic string) {
	w.Helper()
	topics, err := w.admin.ListTopics(w.ctx, topic)
	w.must(err)
	partition := protocol.TopicPartition{Topic: protocol.TopicID(topics[topic].ID)}
	w.Stop(1)
	w.must(os.RemoveAll(filepath.Join(logDir, storage.DirName(partition))))
	files, err := osenv.New().LookFS(logDir)
	w.must(err)
	defer func() { w.must(files.Close()) }()
	loss, err := storage.FindLoss(files, partition)
	w.must(err)
	w.must(loss.Accept())
}

// keyed is numbers with a distinct key for each.
func keyed(from, to int) (values []string) {
	for _, v := range numbers(from, to) {
		values = append(values, v+"="+v)
	}
	return values
}

func TestABackupFillsTheGapOfARepairedLogFromTieredStorage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ backupBefore, policy string }{
		"running backup": {"true", "delete"}, "new backup": {"false", "delete"}, "compacted": {"false", "compact"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			w := launch(t, troupetest.Set("log.dirs", dir), troupetest.Set("backup.enable", c.backupBefore))
			w.create("t", 1, "remote.storage.enable=true", "cleanup.policy="+c.policy)
			w.produce("t", keyed(0, 100)...)
			w.awaitTiered(100)
			if c.backupBefore == "true" {
				w.awaitPoint()
			}
			w.loseAndRepair(dir, "t")
			troupetest.Set("backup.enable", "true")(w.Cluster)
			w.Restart(1)
			w.client = w.dial()
			w.produce("t", keyed(100, 120)...)
			w.awaitPoint()
			w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u"})
			w.expect("u", keyed(0, 120)...)
		})
	}
}

func TestACompactedLogIsBackedUpLocallyIfTheTierHasLostIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// With this interval, a session can end before it has used up its retries.
	w := launch(t, troupetest.Set("log.dirs", dir), troupetest.Set("backup.interval.ms", "10"))
	w.create("t", 1, "remote.storage.enable=true", "cleanup.policy=compact")
	w.produce("t", keyed(0, 100)...)
	w.awaitTiered(100)
	w.loseAndRepair(dir, "t")
	for _, objects := range []string{"topics", "shared"} {
		w.must(os.RemoveAll(filepath.Join(w.bucket, objects)))
	}
	troupetest.Set("backup.enable", "true")(w.Cluster)
	w.Restart(1)
	w.awaitHealthy()
}

func (w *world) awaitTiered(end int64) {
	w.until("all records are tiered", func() bool {
		last, _ := w.admin.ListLatestRemoteOffsets(w.ctx, "t")
		return last["t"][0].Offset == end-1
	})
}
