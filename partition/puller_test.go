package partition

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// A node is brought no more for its followers that are behind than its disk takes; what is new for the others comes all the while.
func TestFollowersBehindWaitForTheDisk(t *testing.T) {
	leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return leader }}).New())
	asked := func(msg any) *protocol.PullRecords {
		t.Helper()
		return actortest.Take[*protocol.PullRecords](t, append(h.Deliver(msg), h.EndTurn()...))
	}
	m := asked(&follow{from: replica, leader: 2, at: protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}})
	if m.MaxBytes != behindPulledMax {
		t.Errorf("at first there is room for %d", m.MaxBytes)
	}
	large := batchOf(producing{value: strings.Repeat("v", behindPulledMax)})
	m = asked(&protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}, Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 3, Batches: large}}})
	if m.MaxBytes != 0 {
		t.Errorf("with everything under way there is room for %d", m.MaxBytes)
	}
	at := protocol.ReplicaPosition{Partition: tp0, LeaderEpoch: 3, End: 1}
	if sent := append(h.Deliver(&progress{from: replica, at: at}), h.EndTurn()...); len(actortest.Messages(sent)) != 1 {
		t.Errorf("when it is written the leader is told, and nothing else: %#v", sent)
	}
	at.Flushed = 1
	if m = asked(&progress{from: replica, at: at, settled: 1}); m.MaxBytes != behindPulledMax {
		t.Errorf("when it is on the disk there is room for %d", m.MaxBytes)
	}
}

// What a follower on a full disk passed over counted as on its way to the disk until the follower asked again, up to copyRetryMax later. So long the followers
// on the other disks of the node got nothing from that leader.
func TestAFollowerThatTakesNothingHoldsUpNoOthers(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return actors.NewPID("2", "feeder") }}).New())
	var question *protocol.PullRecords
	named := false // the leader knows the follower
	pass := func(msgs ...any) {
		for ; len(msgs) > 0; msgs = msgs[1:] {
			switch m := msgs[0].(type) {
			case *pulled:
				msgs = append(msgs, actortest.Messages(s.turn(m))...)
			case *protocol.PullRecords:
				for _, at := range m.Partitions {
					named = !at.Gone
				}
				question = m
			case *protocol.ReplicaProgress:
			default:
				msgs = append(msgs, actortest.Messages(append(h.Deliver(m), h.EndTurn()...))...)
			}
		}
	}
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	pass(actortest.Messages(s.turn(&lead{HostedPartition: l, config: &config}))...)
	s.faults.fail(&s.faults.write, errDiskFull)
	large := batchOf(producing{value: strings.Repeat("v", behindPulledMax)})
	large.SetLeaderEpoch(4)
	for from := range int64(2 * pulledBytesMax / behindPulledMax) {
		id := question.ID
		large.SetBaseOffset(from)
		pass(&protocol.RecordsPulled{Answer: protocol.Answer{ID: id}, Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 4, From: from, Batches: large}}})
		if question.ID == id {
			t.Fatalf("after %d answers the leader is asked no more", from+1)
		}
	}
	if question.MaxBytes != behindPulledMax || named {
		t.Errorf("there is room for %d; the leader goes on sending: %v", question.MaxBytes, named)
	}

	// It asks again also if it has taken something meanwhile that was on its way.
	s.faults.fail(&s.faults.write, nil)
	large.SetBaseOffset(0)
	pass(&pulled{PulledPartition: protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Batches: large}})
	pass(actortest.Messages(append(s.Advance(copyRetry), s.EndTurn()...))...)
	if !named || len(question.Partitions) != 1 || question.Partitions[0].End != 1 {
		t.Errorf("after its pause the leader is told %+v", question.Partitions)
	}
}

// A leader that is cut off from the controller hears from its followers that it was replaced. When that was lost with a link it went on coordinating groups.
func TestAReplacedLeaderIsToldUntilItHasHeard(t *testing.T) {
	leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return leader }}).New())
	asked := func(msg any) *protocol.PullRecords {
		t.Helper()
		return actortest.Take[*protocol.PullRecords](t, append(h.Deliver(msg), h.EndTurn()...))
	}
	asked(&follow{from: replica, leader: 2, at: protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}})
	m := asked(&follow{from: replica, leader: protocol.NoNode, at: protocol.PullPosition{Partition: tp0, LeaderEpoch: 4}})
	h.Deliver(actors.RequestTimedOut{ID: m.ID})
	if m = asked(repull{2}); len(m.Partitions) != 1 || !m.Partitions[0].Gone || m.Partitions[0].LeaderEpoch != 4 {
		t.Fatalf("after silence it is told %+v", m.Partitions)
	}
	m = asked(&protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}})
	h.Deliver(actors.RequestTimedOut{ID: m.ID})
	if sent := actortest.Messages(append(h.Deliver(repull{2}), h.EndTurn()...)); len(sent) > 0 {
		t.Errorf("when it has answered it is told %+v", sent[0])
	}
}

// A question that fails takes along the followers that it named, also when the one behind it gets through. Seed 29832 of failover.
func TestFollowersOfALostQuestionAreNamedAgain(t *testing.T) {
	for name, fate := range map[string]func(*protocol.PullRecords) any{
		"lost":       func(m *protocol.PullRecords) any { _, answer := m.Refused(actors.RefusedLost); return answer },
		"unanswered": func(m *protocol.PullRecords) any { return actors.RequestTimedOut{ID: m.ID} },
		"answered":   func(m *protocol.PullRecords) any { return &protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}} },
	} {
		leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
		h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return leader }}).New())
		asked := func(msg any) *protocol.PullRecords {
			t.Helper()
			return actortest.Take[*protocol.PullRecords](t, append(h.Deliver(msg), h.EndTurn()...))
		}
		first := asked(&follow{from: replica, leader: 2, at: protocol.PullPosition{Partition: tp0}})
		second := asked(&follow{from: replica, leader: 2, at: protocol.PullPosition{Partition: protocol.TopicPartition{Topic: tp0.Topic, Partition: 1}}})
		h.Deliver(fate(first))
		next := asked(&protocol.RecordsPulled{Answer: protocol.Answer{ID: second.ID}})
		if again := next.Full && len(next.Partitions) == 2; again != (name != "answered") {
			t.Errorf("after a question that is %s the next one is %+v", name, next)
		}
	}
}
