package replication

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// A node is brought no more for its followers that are behind than its disk takes; what is new for the others comes all the while.
func TestFollowersBehindWaitForTheDisk(t *testing.T) {
	leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return leader }}).New())
	asked := func(msg any) *protocol.PullRecords {
		t.Helper()
		return actortest.Take[*protocol.PullRecords](t, append(h.Deliver(msg), h.EndTurn()...))
	}
	m := asked(&Follow{From: replica, Leader: 2, At: protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}})
	if m.MaxBytes != window.BehindBytesMax {
		t.Errorf("at first there is room for %d", m.MaxBytes)
	}
	large := batchOf(t, strings.Repeat("v", window.BehindBytesMax))
	m = asked(&protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}, Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 3, Batches: large}}})
	if m.MaxBytes != 0 {
		t.Errorf("with everything under way there is room for %d", m.MaxBytes)
	}
	at := protocol.ReplicaPosition{Partition: tp0, LeaderEpoch: 3, End: 1}
	if sent := append(h.Deliver(&Progress{From: replica, At: at}), h.EndTurn()...); len(actortest.Messages(sent)) != 1 {
		t.Errorf("when it is written the leader is told, and nothing else: %#v", sent)
	}
	at.Flushed = 1
	if m = asked(&Progress{From: replica, At: at, Settled: 1}); m.MaxBytes != window.BehindBytesMax {
		t.Errorf("when it is on the disk there is room for %d", m.MaxBytes)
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
	asked(&Follow{From: replica, Leader: 2, At: protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}})
	m := asked(&Follow{From: replica, Leader: protocol.NoNode, At: protocol.PullPosition{Partition: tp0, LeaderEpoch: 4}})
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
		first := asked(&Follow{From: replica, Leader: 2, At: protocol.PullPosition{Partition: tp0}})
		second := asked(&Follow{From: replica, Leader: 2, At: protocol.PullPosition{Partition: protocol.TopicPartition{Topic: tp0.Topic, Partition: 1}}})
		h.Deliver(fate(first))
		next := asked(&protocol.RecordsPulled{Answer: protocol.Answer{ID: second.ID}})
		if again := next.Full && len(next.Partitions) == 2; again != (name != "answered") {
			t.Errorf("after a question that is %s the next one is %+v", name, next)
		}
	}
}

// A node that was brought too much for the followers that are named says so, and when it takes more.
func TestPullerSaysWhenTheRateIsExceeded(t *testing.T) {
	leader, replica := actors.NewPID("2", "feeder"), actors.NewPID("1", "replica")
	named := protocol.LogConfig{FollowerThrottled: "*"}
	table := view.NewTable()
	table.Put(view.NewHandle(tp0, "t", replica, &view.View{Config: &named}))
	h := actortest.New(t, NewPuller(PullerConfig{
		Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return leader }, Table: table, Rate: func() int64 { return 1000 },
	}).New())
	h.Advance(time.Hour)
	first := actortest.Take[*protocol.PullRecords](t, append(h.Deliver(&Follow{From: replica, Leader: 2, At: protocol.PullPosition{Partition: tp0, LeaderEpoch: 3}}), h.EndTurn()...))
	if first.Throttled {
		t.Error("nothing is taken at first")
	}
	large := batchOf(t, strings.Repeat("v", 3000))
	next := actortest.Take[*protocol.PullRecords](t, append(h.Deliver(&protocol.RecordsPulled{
		Answer: protocol.Answer{ID: first.ID}, Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 3, Batches: large}},
	}), h.EndTurn()...))
	if !next.Throttled {
		t.Error("more is taken at once")
	}
	waited := time.Duration(0)
	for ; waited < window.RequestWait; waited += ThrottlePause {
		for _, m := range actortest.Messages(append(h.Advance(ThrottlePause), h.EndTurn()...)) {
			if again, ok := m.(*protocol.PullRecords); ok && !again.Throttled {
				if waited < time.Second || waited > 3*time.Second {
					t.Errorf("more is taken after %v: 3000 bytes at 1000 a second, with one of them in advance", waited)
				}
				return
			}
		}
	}
	t.Error("nothing more is taken")
}
