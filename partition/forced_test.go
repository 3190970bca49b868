package partition

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A leader is replaced by force, with a tail of three records. When it returns, the successor cannot compare the logs,
// because it has compacted those offsets or has them only in tiered storage.
func TestAFormerLeaderThatRestartsItsLogKeepsOnlyAnAcknowledgedTail(t *testing.T) {
	compacted := protocol.PulledPartition{DivergingEnd: 0}
	tiered := protocol.PulledPartition{DivergingEnd: 8, Tiered: true}
	for name, c := range map[string]struct {
		response protocol.PulledPartition
		acks     int16
		kept     bool
	}{
		"compacted, acks=all": {compacted, -1, false},
		"compacted, acks=1":   {compacted, 1, true},
		"tiered, acks=all":    {tiered, -1, false},
		"tiered, acks=1":      {tiered, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			config := diskConfig()
			s := newStage(t, config)
			s.actor.replication.Puller = actors.NewPID("test", "puller")
			committed, _ := s.message(1, producing{records: 2})
			s.flushAll(s.turn(committed))
			l := leadOf(tp0, config)
			l.LeaderEpoch++
			l.Replicas = []protocol.NodeID{1, 2}
			l.ISR = l.Replicas
			s.turn(&lead{HostedPartition: l, config: &config})
			tail, _ := s.message(2, producing{records: 3})
			tail.Acks = c.acks
			s.flushAll(s.turn(tail))

			l.LeaderEpoch++
			l.Leader, l.ForcedEpoch = 2, l.LeaderEpoch
			s.turn(&lead{HostedPartition: l, config: &config})
			r := c.response
			r.Partition, r.LeaderEpoch, r.Code = tp0, l.LeaderEpoch, protocol.OffsetOutOfRange
			r.From, r.HighWatermark = 5, 10
			s.turn(&replication.Pulled{PulledPartition: r})
			s.RunOffload()

			copies, err := storage.SetAsideCopies(s.actor.fs)
			kept := slices.ContainsFunc(copies, storage.SetAsideCopy.Held)
			if end := s.actor.log.EndOffset(); err != nil || end != r.DivergingEnd || kept != c.kept {
				t.Errorf("the log ends at %d, and the copies are %+v, %v", end, copies, err)
			}
		})
	}
}
