package partition

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
)

// Five pieces go to node 2, at a rate of one a second.
func TestAReplicaThatIsAddedCopiesAtTheRate(t *testing.T) {
	for name, c := range map[string]struct {
		replicas, adding []protocol.NodeID
		written          int64 // by producers meanwhile
		takes            time.Duration
	}{
		"it is added": {replicas: []protocol.NodeID{1, 2}, adding: []protocol.NodeID{2}, takes: 4 * time.Second},
		"while producers write": {replicas: []protocol.NodeID{1, 2}, adding: []protocol.NodeID{2},
			written: 3 * replication.MovePiece, takes: time.Second},
		"it takes nobody's place": {replicas: []protocol.NodeID{1, 2, 3}, adding: []protocol.NodeID{2, 3}},
		"while producers write much": {
			replicas: []protocol.NodeID{1, 2}, adding: []protocol.NodeID{2}, written: 9 * replication.MovePiece,
		},
		"it was away":                {replicas: []protocol.NodeID{1, 2}},
		"another one is out of sync": {replicas: []protocol.NodeID{1, 2, 3}, adding: []protocol.NodeID{2}},
	} {
		t.Run(name, func(t *testing.T) {
			config := diskConfig()
			s, table := newStage(t, config), NewTable()
			for i := range 5 {
				m, _ := s.message(uint64(i+1), producing{value: strings.Repeat("v", replication.MovePiece-100)})
				s.flushAll(s.turn(m))
			}
			l := leadOf(tp0, config)
			l.Replicas, l.Adding, l.Removing, l.PartitionEpoch = c.replicas, c.adding, []protocol.NodeID{1}, l.PartitionEpoch+1
			s.turn(&lead{HostedPartition: l, config: &config})
			table.Put(s.actor.handle)
			f := NewFeeder(FeederConfig{
				Table: table, Node: 1, MoveRate: func() int64 { return replication.MovePiece },
			}).New()
			h := actortest.New(t, f)
			pull := func(at ...protocol.PullPosition) {
				h.Deliver(&protocol.PullRecords{Node: 2, Partitions: at, MaxBytes: window.BehindBytesMax,
					Deadline: h.Mono() + window.RequestWait})
			}
			pull(protocol.PullPosition{Partition: tp0, LeaderEpoch: l.LeaderEpoch, LastEpoch: protocol.NoLeaderEpoch})
			s.actor.handle.Traffic().BytesIn.Add(c.written)
			began, sent, all := h.Mono(), 0, 5*(replication.MovePiece-100)
			for ; sent < all && h.Mono()-began < time.Minute; h.Advance(10 * time.Millisecond) {
				for _, m := range actortest.Messages(h.EndTurn()) {
					for _, part := range m.(*protocol.RecordsPulled).Partitions {
						sent += len(part.Batches)
					}
				}
				if h.Offloads() > 0 {
					h.RunOffload()
				}
				pull()
			}
			if took := h.Mono() - began; took.Round(time.Second) != c.takes {
				t.Errorf("it took %v, want %v", took, c.takes)
			}
		})
	}
}
