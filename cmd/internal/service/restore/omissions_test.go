package restore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAnExcludedTopicIsLeftOutAndNamed(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.create("scratch-1", 1)
	w.awaitPoint()
	w.setCluster("backup.exclude.topics", "scratch-*,_*")
	w.commit("g", "t", 0)
	w.awaitPoint()
	w.produce("scratch-1", "left-out")
	p, err := w.plan(requestFor(w.awaitPoint()))
	w.must(err)
	if len(p.Topics) != 1 || len(p.Groups) != 1 || !slices.Equal(p.Omitted.Excluded, []string{"scratch-1"}) ||
		w.objectWith("left-out") != "" || w.status().Problem != "" {
		t.Errorf("%+v, %+v", p.Plan, w.status())
	}
	w.setCluster("backup.exclude.topics", "")
	w.until("the topic is back", func() bool { return len(w.status().Omitted.Excluded) == 0 })
	w.mustRestoreTopic(backup.TopicRequest{Topic: "scratch-1", As: "u"})
	w.expect("u", "left-out")
}

func TestPointsContinueWithoutAnOfflinePartitionAndItsMarker(t *testing.T) {
	w := start(t, troupetest.Nodes(3))
	w.create("t", 1)
	_, err := w.admin.CreateTopic(w.ctx, 3, 1, nil, "scratch")
	w.must(err)
	var offline int32
	for w.Leader("scratch", int(offline)) != 3 {
		offline++
	}
	w.must(w.client.ProduceSync(w.ctx, recordsOf("scratch", offline, "kept")...).FirstErr())
	producer := w.dial(kgo.TransactionalID("stuck"))
	w.must(producer.BeginTransaction())
	both := slices.Concat(recordsOf("scratch", offline, "undecided"), recordsOf("t", 0, "committed"))
	w.must(producer.ProduceSync(w.ctx, both...).FirstErr())
	w.awaitPoint()
	w.Stop(3)
	w.must(producer.EndTransaction(w.ctx, kgo.TryCommit))
	w.produce("t", "later")
	req := requestFor(w.awaitPoint())
	w.awaitProblem("is partial")
	p, err := w.plan(req)
	if !errors.Is(err, restore.ErrPartial) || len(p.Omitted.Lacking) != 1 || p.Omitted.Lacking[0].From != 1 {
		t.Fatalf("%+v, %v", p, err)
	}
	_, err = w.plan(requestFor(backup.Ref{Point: p.Omitted.LastComplete}))
	w.must(err)
	plain, err := w.plan(restore.Request{})
	w.must(err)
	if plain.Point.Point != p.Omitted.LastComplete || !strings.Contains(fmt.Sprint(plain.Warnings), "--allow-damage") {
		t.Errorf("a restore without a point plans %+v", plain.Plan)
	}
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u", DryRun: true})
	req.AllowDamage, req.ID = true, restore.NewID(1)
	p, err = w.plan(req)
	w.must(err)
	r := launch(t, troupetest.Restore(p.Restore))
	r.expect("t", "committed", "later")
	if got := r.read("scratch", offline); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("the offline partition has %v", got)
	}
	w.Restart(3)
	w.awaitHealthy()
}

func TestAPlainRestoreTakesAPartialPointUnlessPositionsDependOnIt(t *testing.T) {
	for topic, takesPartial := range map[string]bool{"orders": true, "connect-offsets": false} {
		t.Run(topic, func(t *testing.T) {
			w := start(t, troupetest.Nodes(3))
			w.create(topic, 1)
			_, err := w.admin.CreateTopic(w.ctx, 3, 1, nil, "scratch")
			w.must(err)
			w.produce(topic, "a=1")
			w.awaitPoint()
			w.Stop(3)
			w.awaitProblem("is partial")
			p, err := w.plan(restore.Request{})
			w.must(err)
			if (len(p.Omitted.Lacking) > 0) != takesPartial || !strings.Contains(fmt.Sprint(p.Warnings), "is partial") {
				t.Errorf("%+v", p.Plan)
			}
			if _, err = w.plan(restore.Request{RefusePartial: true}); !errors.Is(err, restore.ErrPartial) {
				t.Errorf("a verification ends with %v", err)
			}
		})
	}
}

func TestTheBackupKeepsWhatTieredStorageHasLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lost string
		// secret has the partition uploaded again.
		secret string
	}{
		"objects":           {lost: "topics shared"},
		"catalog":           {lost: "topics shared catalog"},
		"claimed catalog":   {lost: "topics shared catalog"},
		"with a new upload": {lost: "topics shared", secret: "t"},
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, troupetest.Set("log.retention.check.interval.ms", "20"),
				troupetest.Set("backup.interval.ms", "10")) // to meet the states in the middle of a claim
			w.create("t", 1, "remote.storage.enable=true", "local.retention.ms=1")
			w.produce("t", numbers(0, 100)...)
			w.until("no record is local", func() bool {
				first, _ := w.admin.ListLocalLogStartOffsets(w.ctx, "t")
				return first["t"][0].Offset == 100
			})
			w.awaitPoint()
			w.Stop(1)
			for _, dir := range strings.Fields(c.lost) {
				w.must(os.RemoveAll(filepath.Join(w.bucket, dir)))
			}
			troupetest.Set("backup.secret.topics", c.secret)(w.Cluster)
			w.Restart(1)
			if name == "claimed catalog" {
				w.until("the claim succeeds", func() bool {
					done := make(chan error, 1)
					w.Node(1).RemoteStorage().Claim(func(err error) { done <- err })
					return <-done == nil
				})
				w.awaitHealthy()
			}
			req := requestFor(w.awaitPoint())
			req.AllowDamage = true
			p, err := w.plan(req)
			w.must(err)
			if p.Topics[0].Offsets != 100 || len(p.Damage) > 0 {
				t.Errorf("%+v", p.Plan)
			}
		})
	}
}
