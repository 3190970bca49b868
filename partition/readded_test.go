package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
)

func TestAReplicaThatMissedItsRemovalCopiesACompactedLogAgain(t *testing.T) {
	for _, c := range []struct {
		name                     string
		compact, adding, missed  bool
		leaderWatermark, wantEnd int64
	}{
		{"removed and added", true, true, true, 10, 0},
		{"not compacted", false, true, true, 10, 4},
		{"only outside the ISR", true, false, true, 10, 4},
		{"no change missed", true, true, false, 10, 4},
		{"lacks nothing committed", true, true, true, 3, 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := diskConfig()
			config.Compact = c.compact
			s := newStage(t, config)
			s.actor.replication.Puller = actors.NewPID("test", "puller")
			l := leadOf(tp0, config)
			l.Leader, l.LeaderEpoch = 2, 4
			l.Replicas, l.ISR = []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
			pulled := func(from int64, records int, watermark int64) *replication.Pulled {
				b := batchOf(producing{records: records})
				b.SetBaseOffset(from)
				b.SetLeaderEpoch(4)
				return &replication.Pulled{PulledPartition: protocol.PulledPartition{
					Partition: tp0, LeaderEpoch: l.LeaderEpoch, From: from, HighWatermark: watermark, Batches: b,
				}}
			}
			s.turn(&lead{HostedPartition: l, config: &config})
			s.flush(s.turn(pulled(0, 3, 3)))

			l.LeaderEpoch++
			l.PartitionEpoch++
			l.ISR = []protocol.NodeID{2}
			if c.missed {
				l.PartitionEpoch += 2
			}
			if c.adding {
				l.Adding = []protocol.NodeID{1}
			}
			s.turn(&lead{HostedPartition: l, config: &config})
			s.turn(pulled(3, 1, c.leaderWatermark))
			if c.wantEnd == 0 {
				if at := actortest.Take[*replication.Follow](t, s.RunOffload()).At; at.End != 0 {
					t.Errorf("it fetches from %+v", at)
				}
			}
			if end := s.actor.log.EndOffset(); end != c.wantEnd {
				t.Errorf("the log ends at %d, want %d", end, c.wantEnd)
			}
		})
	}
}
