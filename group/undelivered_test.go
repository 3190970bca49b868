package group_test

import (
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
