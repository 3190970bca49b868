package group_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// queue is a share group that node 1 coordinates, and a partition that node 0 leads, where it begins at offset 0.
type queue struct {
	*fleet
	id string
	tp protocol.TopicPartition
}

func newQueue(t *testing.T) *queue {
	f := newFleet(t, 1, "t")
	q := &queue{f, named("g", 1), f.partition("t", 0)}
	f.sim.RunFor(5 * time.Second)
	q.rewind()
	return q
}

func (q *queue) rewind() {
	q.t.Helper()
	n, m := q.nodes[1], &protocol.AlterShares{GroupID: q.id, Starts: []protocol.ShareStart{{Partition: q.tp}}}
	if got, ok := asked[*protocol.SharesAltered](n, func() (actors.PID, protocol.Code) { return n.groups.Group(q.id) }, m); !ok || got.Failed() {
		q.t.Fatalf("moving the group: %+v", got)
	}
}

func (q *queue) produce() {
	q.t.Helper()
	n, b := q.nodes[0], record.NewBuilder(record.Options{})
	b.Append(n.sys.Clock().Now().UnixMilli(), nil, []byte("job"), nil)
	batch, _ := b.Build()
	m := &protocol.Produce{Partition: q.tp, LeaderEpoch: -1, Acks: -1, Deadline: 1 << 62, Batch: batch}
	if got, ok := asked[*protocol.Produced](n, func() (actors.PID, protocol.Code) { return n.table.Get(q.tp).PID, protocol.None }, m); !ok || got.Failed() {
		q.t.Fatalf("producing: %+v", got)
	}
}

// ask is what a member is given: first and last offset, and deliveries.
func (q *queue) ask(m *protocol.ShareFetch) string {
	n := q.nodes[0]
	m.GroupID, m.Deadline = q.id, n.sys.Clock().Mono()+5*time.Second
	got, ok := asked[*protocol.ShareFetched](n, func() (actors.PID, protocol.Code) { return n.groups.Shares(), protocol.None }, m)
	if !ok {
		return "no answer"
	}
	return fmt.Sprint(got.Rows[0].Acquired)
}

// take asks in a new share session.
func (q *queue) take(member string) string {
	return q.ask(&protocol.ShareFetch{MemberID: member, Partitions: []protocol.TopicPartition{q.tp}, MaxRecords: 10, MaxBytes: 1 << 20})
}

// A member that hears nothing asks again, after its lock has ended or by a new connection.
func TestRecordsOutlastTheAbsenceOfTheirCoordinator(t *testing.T) {
	for _, hangsUp := range []bool{false, true} {
		q := newQueue(t)
		q.take("m")
		q.nodes[1].process.Kill()
		q.produce()
		for range 8 {
			if got := q.take("m"); got != "no answer" && got != "[]" {
				t.Fatalf("without a coordinator the member is given %s", got)
			}
			if n := q.nodes[0]; hangsUp {
				n.sys.Send(n.groups.Shares(), &protocol.EndShareSession{GroupID: q.id, MemberID: "m"})
			}
			q.sim.RunFor(time.Second)
		}
		q.nodes[1].returns()
		q.sim.RunFor(30 * time.Second)
		if got := q.take("m"); got != "[{0 0 1}]" {
			t.Errorf("hangs up: %v: with the coordinator back the member is given %s", hangsUp, got)
		}
	}
}

// The machine of a member has died: the group is empty, and the leader still has the connection.
func TestAGroupIsMovedWhileASessionLingers(t *testing.T) {
	q := newQueue(t)
	q.produce()
	q.take("dead")
	accept := []protocol.Acknowledgement{{Types: []protocol.AckType{protocol.AckAccept}}}
	q.ask(&protocol.ShareFetch{MemberID: "dead", Epoch: 1, AcksOnly: true, Acks: []protocol.PartitionAcks{{Partition: q.tp, Batches: accept}}})
	q.rewind()
	if got := q.take("next"); got != "[{0 0 1}]" {
		t.Errorf("the next member is given %s", got)
	}
}

// noise passes the bounds of a mailbox, and fills it.
type noise struct{}

func (noise) CorrelationID() uint64 { return 0 }

// What was refused was sent, and is never seen.
func TestAnActorGoesAlthoughItsMailboxWasFull(t *testing.T) {
	q := newQueue(t)
	q.produce()
	q.take("m")
	n := q.nodes[0]
	host := n.groups.Shares()
	child := actors.NewPID(host.Address(), host.ID()+"/shares/1")
	for range 2 * actors.MailboxMessages {
		n.sys.Send(child, noise{})
	}
	refusals, alive := n.sys.Stats().Refusals, n.sys.Stats().Actors
	asked[*protocol.ShareFetched](n, func() (actors.PID, protocol.Code) { return host, protocol.None }, &protocol.ShareFetch{GroupID: q.id, MemberID: "other"})
	if n.sys.Stats().Refusals == refusals {
		t.Fatal("the mailbox was not full")
	}
	n.sys.Send(host, &protocol.EndShareSession{GroupID: q.id, MemberID: "m"})
	if q.sim.RunFor(time.Minute); n.sys.Stats().Actors >= alive {
		t.Error("the actor of the group is still there")
	}
}

// A share session ends with its connection and in no other way: one whose end is lost would keep its place for good.
func TestAShareSessionEndsAlthoughAMailboxIsFull(t *testing.T) {
	q := newQueue(t)
	q.produce()
	if got := q.take("m"); got != "[{0 0 1}]" {
		t.Fatal(got)
	}
	n := q.nodes[0]
	for range actors.MailboxMessages {
		n.sys.Send(n.groups.Shares(), &protocol.EndShareSession{GroupID: "other", MemberID: "m"})
	}
	n.sys.Send(n.groups.Shares(), &protocol.EndShareSession{GroupID: q.id, MemberID: "m"})
	q.sim.RunFor(time.Second)
	if got := q.take("next"); got != "[{0 0 2}]" {
		t.Errorf("the next member is given %s", got)
	}
}
