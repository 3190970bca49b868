package replica

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const testLagMax = 10 * time.Second

func TestAFollowerThatReceivesNothingDoesNotRejoinAtTheHighWatermark(t *testing.T) {
	both := []protocol.NodeID{1, 2}
	term := Term{Self: 1, Epoch: 1, ISR: both, Replicas: both, MinISR: 2, Durability: protocol.DurabilityOS}
	l := NewLeader(term, Log{})
	l.Trimmed(2, 0)
	l.Followed(2, 0, 0)
	l.Appended(5)
	l.Ask(time.Second, testLagMax)
	if isr, asks := l.Ask(time.Second+testLagMax, testLagMax); !asks || len(isr) != 1 {
		t.Fatalf("the leader asks for %v", isr)
	}
	term.ISR, term.PartitionEpoch = both[:1], 1
	l.Reconfigure(term)
	if isr, asks := l.Ask(time.Minute, testLagMax); asks {
		t.Errorf("without progress, the leader asks for %v", isr)
	}
	l.Followed(2, 5, 5)
	if isr, asks := l.Ask(time.Minute, testLagMax); !asks || len(isr) != 2 {
		t.Errorf("after the follower has caught up, the leader asks for %v", isr)
	}
}

func TestTheLeaderDoesNotWaitForAnExcludedReplica(t *testing.T) {
	term := Term{
		Self: 1, Epoch: 1, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 2}, MinISR: 1,
		Durability: protocol.DurabilityOS, Excluded: []protocol.NodeID{2},
	}
	l := NewLeader(term, Log{})
	l.Trimmed(2, 0)
	l.Followed(2, 0, 0)
	_, asks := l.Ask(time.Second, testLagMax)
	l.Appended(5)
	if asks || l.HighWatermark() != 5 {
		t.Errorf("the leader asks: %v, the high watermark is %d", asks, l.HighWatermark())
	}
	l.Followed(2, 5, 5)
	term.Excluded = nil
	l.Reconfigure(term)
	if _, asks := l.Ask(time.Second, testLagMax); !asks {
		t.Error("the leader does not ask for a replica that is no longer excluded")
	}
}
