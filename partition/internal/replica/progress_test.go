package replica

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

// leaderAhead returns a leader in epoch 3 with three records that its only follower has not reported.
func leaderAhead() (*Machine, Term) {
	m := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{}))
	nodes := []protocol.NodeID{1, 2}
	term := Term{Self: 1, Epoch: 3, ISR: nodes, Replicas: nodes, MinISR: 1}
	m.Lead(term, &protocol.LogConfig{}, Log{}, &Out{})
	m.leader.Appended(3)
	m.Flushed(3)
	return m, term
}

func TestProgressOfAnEarlierEpochCommitsNothing(t *testing.T) {
	for epoch, want := range map[protocol.LeaderEpoch]int64{1: 0, 3: 3} {
		m, _ := leaderAhead()
		m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: epoch, End: 3, Flushed: 3})
		if got := m.HighWatermark(); got != want {
			t.Errorf("progress of epoch %d: the high watermark is %d, want %d", epoch, got, want)
		}
	}
}

func TestShrinkingTheISRAdvancesTheHighWatermark(t *testing.T) {
	m, term := leaderAhead()
	term.PartitionEpoch++
	term.ISR = []protocol.NodeID{1}
	m.Lead(term, &protocol.LogConfig{}, Log{}, &Out{})
	if got := m.HighWatermark(); got != 3 {
		t.Errorf("the high watermark is %d, want 3", got)
	}
}
