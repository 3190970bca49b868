package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
)

// Compaction keeps tombstones and transaction markers for the replicas outside the ISR, but not for former replicas. A
// node that is down or cut off can be removed from a partition and added again without seeing either change. If it went
// on with its old log, it would keep deleted keys, and aborted records would become visible. It cannot tell that from a
// restart during a reassignment, so in both cases it copies a compacted log from the beginning.

// noteAbsence precedes a new role. A removal changes both the partition epoch and the leader epoch.
func (a *replicaActor) noteAbsence(p *protocol.HostedPartition) {
	missedChanges := p.PartitionEpoch > a.decided+1 && p.LeaderEpoch != a.machine.Epoch()
	hasRecords := a.log.EndOffset() > a.log.StartOffset()
	a.mayBeOutdated = incoming(p, a.node) && (a.mayBeOutdated || missedChanges && hasRecords && a.config.Compact)
}

// isOutdated decides with the leader's first records whether the log must be copied again. A replica that lacks
// committed records is neither in the ISR nor eligible, so nothing depends on it.
func (a *replicaActor) isOutdated(m *replication.Pulled) bool {
	a.mayBeOutdated = a.mayBeOutdated && m.HighWatermark > a.log.EndOffset()
	return a.mayBeOutdated
}

// copyAgain empties the log.
func (a *replicaActor) copyAgain(ctx *actors.Context, m *replication.Pulled) {
	ctx.Logger().Info("copying a compacted partition from the beginning: this replica may have missed tombstones",
		"topic", a.handle.TopicName, "partition", a.handle.Partition.Partition)
	a.matchedEpoch = m.LeaderEpoch // the leader has found no divergence, so nothing is lost
	a.truncateToLeader(ctx, m, &cut{to: m.LogStart, anew: true, outdated: true})
}
