package group_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// startFetch opens a share session and does not wait for the response. It returns the number of acquired ranges that
// the response has brought so far.
func (q *queue) startFetch(member string, records int64) *int {
	n, ranges := q.nodes[0], new(0)
	m := &protocol.ShareFetch{
		GroupID: q.id, MemberID: member, Partitions: []protocol.TopicPartition{q.tp}, MaxRecords: records,
		MaxBytes: 1 << 20, Deadline: n.sys.Clock().Mono() + time.Second,
	}
	n.sys.Ask(n.groups.Shares(), m, time.Hour, func(reply any, _ error) {
		if got, ok := reply.(*protocol.ShareFetched); ok {
			for _, row := range got.Rows {
				*ranges += len(row.Acquired)
			}
		}
	})
	q.sim.RunFor(2 * time.Second)
	return ranges
}

func (q *queue) disconnect(member string) {
	n := q.nodes[0]
	n.sys.Send(n.groups.Shares(), &protocol.EndShareSession{GroupID: q.id, MemberID: member})
	q.sim.RunFor(time.Second)
}

// A response waits until the coordinator has stored its acquisition, which may take longer than the member waits.
func TestAResponseThatWasNeverSentUsesNoDelivery(t *testing.T) {
	for name, giveUp := range map[string]func(*queue){
		"the connection closes": func(q *queue) { q.disconnect("m") },
		"a new session opens":   func(q *queue) { q.startFetch("m", 0) },
		"the lock expires":      func(q *queue) { q.sim.RunFor(jobLock) },
	} {
		t.Run(name, func(t *testing.T) {
			q := newQueue(t)
			q.produce()
			if got := q.take("m"); got != "[{0 0 1}]" {
				t.Fatalf("the member receives %s", got)
			}
			q.disconnect("m")
			for round := range 12 {
				q.startFetch("m", 0) // keeps the share-partition open
				q.nodes[1].process.Kill()
				ranges := q.startFetch("m", 10)
				giveUp(q)
				q.nodes[1].returns()
				q.sim.RunFor(20 * time.Second)
				if *ranges > 0 {
					t.Errorf("round %d: the abandoned fetch has records", round)
				}
				q.sim.RunFor(jobLock)
			}
			if got := q.take("m"); got != "[{0 0 2}]" {
				t.Errorf("in the end the member receives %s", got)
			}
		})
	}
}

// newLoggedJobs returns a share group with a delivery limit of 2, and the log of node 0.
func newLoggedJobs(t *testing.T) (*jobs, *strings.Builder) {
	j, log := newJobs(t, 1, map[string]any{"share.delivery.count.limit": 2}), &strings.Builder{}
	n := j.nodes[0]
	n.process.Kill()
	n.logger = slog.New(slog.NewTextHandler(log, nil))
	n.returns()
	j.sim.RunFor(5 * time.Second)
	return j, log
}

func TestARecordThatIsDiscardedAtTheLimitIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		fail       func(*worker)
		deliveries int
	}{
		"released":     {func(w *worker) { w.acknowledge(protocol.AckRelease) }, 2},
		"disconnected": {(*worker).disconnect, 2},
		"expired":      {func(w *worker) { w.sim.RunFor(jobLock * 11 / 10) }, 2},
		"restarted": {func(w *worker) {
			w.nodes[0].process.Kill()
			w.nodes[0].returns()
			w.sim.RunFor(jobLock)
			w.disconnect()
		}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			j, log := newLoggedJobs(t)
			leader, w := j.nodes[0], &worker{jobs: j, name: "a"}
			j.produce(j.partitions[0][0], 1)
			w.fetch(10, false, time.Second)
			w.acknowledge(protocol.AckReject) // deliberate, and so not reported
			j.produce(j.partitions[0][0], 2)
			for delivery := range c.deliveries {
				w.fetch(10, false, 10*time.Second)
				if len(w.held) != 1 || leader.metrics.ShareDiscarded.Load() != 0 {
					t.Fatalf("delivery %d: the member holds %v, and the log has\n%s", delivery+1, w.held, log)
				}
				c.fail(w)
				w.held = nil
			}
			w.fetch(10, false, 10*time.Second)
			counted := leader.metrics.ShareDiscarded.Load()
			if counted != 1 || strings.Count(log.String(), "topic=t partition=0 offset=1 limit=2 unlogged=0") != 1 {
				t.Errorf("%d are counted, and the log has\n%s", counted, log)
			}
		})
	}
}

func TestWarningsAboutDiscardedRecordsAreLimited(t *testing.T) {
	j, log := newLoggedJobs(t)
	leader, w := j.nodes[0], &worker{jobs: j, name: "a"}
	j.produce(j.partitions[0][0], make([]byte, 20)...)
	began := leader.sys.Clock().Mono()
	for range 200 {
		w.fetch(100, false, 20*time.Millisecond)
		w.acknowledge(protocol.AckRelease)
	}
	seconds := int((leader.sys.Clock().Mono() - began) / time.Second)
	lines := strings.Count(log.String(), "discarded a record")
	if counted := leader.metrics.ShareDiscarded.Load(); counted != 20 || lines == 0 || lines > min(seconds+1, 19) {
		t.Errorf("%d are counted in %d s, and the log has\n%s", counted, seconds, log)
	}
}
