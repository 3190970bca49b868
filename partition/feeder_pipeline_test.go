package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
)

func TestTheFeederSendsEachBatchWithinItsCredit(t *testing.T) {
	s, table := newStage(t, diskConfig()), NewTable()
	table.Put(s.actor.handle)
	h := actortest.New(t, NewFeeder(FeederConfig{Table: table, Node: 1}).New())
	var requests, responses uint64
	expect := func(when string, effects []actortest.Effect, want int) {
		t.Helper()
		effects = append(effects, h.EndTurn()...)
		for h.Offloads() > 0 {
			effects = append(effects, h.RunOffload()...)
			effects = append(effects, h.EndTurn()...)
		}
		sent := actortest.Messages(effects)
		if len(sent) != want {
			t.Fatalf("%s: %d responses, want %d", when, len(sent), want)
		}
		for _, msg := range sent {
			responses++
			if m := msg.(*protocol.RecordsPulled); m.ID != responses || m.Waiting != int(requests-responses) {
				t.Fatalf("%s: response %d is %+v", when, responses, m)
			}
		}
	}
	pull := func(outstanding, bytes int, at ...protocol.PullPosition) []actortest.Effect {
		requests++
		return h.Deliver(&protocol.PullRecords{
			Head: protocol.Head{ID: requests}, Node: 2, Partitions: at, Deadline: h.Mono() + time.Second,
			Credit: protocol.PullCredit{Depth: 4, Interval: time.Millisecond, Outstanding: outstanding, Bytes: bytes},
		})
	}
	produce := func() []actortest.Effect {
		m, _ := s.message(1, producing{value: "v"})
		s.flushAll(s.turn(m))
		return h.Deliver(&replication.Grown{TP: tp0, Records: true})
	}

	epoch := s.actor.handle.View().LeaderEpoch
	start := protocol.PullPosition{Partition: tp0, LeaderEpoch: epoch, LastEpoch: protocol.NoLeaderEpoch}
	expect("a new position", pull(0, 1000, start), 1)
	for outstanding := range 4 {
		expect("within the depth", pull(outstanding, 1000), 0)
	}
	expect("beyond the depth", pull(4, 1000), 1)
	expect("the first batch", produce(), 1)
	expect("the second batch", produce(), 1)
	expect("only the reserve is left", produce(), 0)
	expect("after the interval", h.Advance(time.Millisecond), 1)
	expect("a credit below the bytes in flight", append(pull(4, 1), produce()...), 0)
	expect("still without credit", h.Advance(time.Second/2), 0)
	expect("the responses were received", pull(2, 1), 1)
	expect("after the deadlines", h.Advance(time.Second), 2)
}
