package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// dump describes the records of partition 0, up to the one with the key "last".
func (w *world) dump(topic string) (all []string) {
	c := w.dial(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for {
		fetches := c.PollFetches(w.ctx)
		w.must(fetches.Err())
		for _, r := range fetches.Records() {
			all = append(all, fmt.Sprintf("%d %d %d %#v %#v %#v", r.Offset, r.Timestamp.UnixMilli(),
				r.Attrs.TimestampType(), r.Key, r.Value, r.Headers))
			if string(r.Key) == "last" {
				return all
			}
		}
	}
}

func TestStateTopicsAreRestoredIdenticallyAndLocally(t *testing.T) {
	w := start(t, troupetest.Set("remote.storage.new.topics", "true"))
	topics := map[string]string{
		"connect-configs": "retention.ms=-1", "connect-status": "retention.ms=-1",
		"mm2-link.a.internal": "message.timestamp.type=LogAppendTime", "custom": "remote.storage.enable=false",
	}
	c := w.dial(kgo.TransactionalID("x"))
	for topic, setting := range topics {
		w.create(topic, 1, "cleanup.policy=compact", setting)
		for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} { // which leaves gaps
			records := recordsOf(topic, 0, "a=1", "b=", "=2")
			records[0].Headers = []kgo.RecordHeader{{Key: "null"}, {Key: "", Value: []byte{}}}
			w.must(c.BeginTransaction())
			w.must(c.ProduceSync(w.ctx, records...).FirstErr())
			w.must(c.EndTransaction(w.ctx, commit))
		}
		w.produce(topic, "last=1")
	}
	r := w.restored(w.awaitPoint(), troupetest.Nodes(2))
	for topic := range topics {
		if got, want := r.dump(topic), w.dump(topic); !slices.Equal(got, want) {
			t.Errorf("%s has\n%q, want\n%q", topic, got, want)
		}
		stored, _ := r.Node(1).Images().Load().Topic(topic)
		if config.IsTiered(stored.Config) {
			t.Errorf("%s is tiered", topic)
		}
	}
}

func TestABranchWithoutACopyReportsALostBackup(t *testing.T) {
	w := start(t)
	w.create("orders", 1)
	w.create("other", 1)
	w.produce("orders", numbers(0, 100)...)
	w.awaitPoint()
	if _, err := w.plan(restore.Request{Selection: []string{"orders", "typo"}}); err == nil {
		t.Error("a pattern that matches no topic is accepted")
	}
	p, err := w.plan(restore.Request{ID: restore.NewID(1), Selection: []string{"ord*"}, NoCopy: true})
	w.must(err)
	r := launch(t, troupetest.Restore(p.Restore), troupetest.Set("remote.log.manager.task.interval.ms", "50"))
	r.expect("orders", numbers(0, 100)...)
	if _, exists := r.Node(1).Images().Load().Topic("other"); exists || w.objectWith("/pins/") == "" {
		t.Error("the branch has a topic that was not selected, or no pin")
	}
	w.Kill(1)
	backups := filepath.Join(w.bucket, "backups")
	w.must(os.Rename(backups, backups+"-away"))
	r.until("the loss is reported", func() bool { return strings.Contains(r.progress().Problem, "no longer has") })
	w.must(os.Rename(backups+"-away", backups))
	r.until("the report ends", func() bool { return r.progress().Problem == "" })

	r.Stop(1)
	r.Reconfigure("backup.encryption.key", strings.Repeat("k", len(key)))
	r.Restart(1)
	r.until("the key is asked for", func() bool { return strings.Contains(r.progress().Problem, "needs its key") })
}
