package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/removal"
)

// The controller elects among replicas, and the object store may have more than the winner: after a restore from a
// backup, an unclean election or a power loss with durability=os. So the winner compares its log with the head before
// it leads, and follows nobody meanwhile. If the head is ahead, the log restarts at its end. If the store does not
// respond, the replica leads anyway, and the uploader later sets aside what conflicts.

// electionState says what an elected replica waits for. yieldsToRemote derives it again from each decision of the
// controller and each state of the catalog. An election passes the states that apply in this order:
//
//	awaitingImport -> awaitingCatalog -> awaitingEpoch -> awaitingTimestamps -> catchingUpWithHead -> electionDecided
type electionState uint8

const (
	electionDecided    electionState = iota // the replica has the role that the controller has given it
	awaitingImport                          // a restore has yet to create the head
	awaitingCatalog                         // a read of the catalog has yet to end
	awaitingEpoch                           // the controller must raise the leader epoch above the head's
	awaitingTimestamps                      // the log is searched for records that retention keeps
	catchingUpWithHead                      // the log must be truncated or restarted to continue the head
)

// election is a tiered replica's progress in comparing its log with the head.
type election struct {
	assigned *protocol.HostedPartition // the last decision of the controller
	// gateRead is the catalog read that the replica waits for, because of an election in gateEpoch.
	gateRead  int64
	gateEpoch protocol.LeaderEpoch
	// compared says that the replica has led with a known catalog. It then ignores that of another cluster.
	compared bool

	electionState electionState
	// Invariant: catchUp is set exactly in the state catchingUpWithHead.
	catchUp *cut
	// search is the last one for expiresBelow, or nil.
	search *timestampSearch
	// blindFrom is where the log ended when the replica first led without a head to compare it with, or nil.
	blindFrom *int64
	// forkedAt is the first offset in an epoch that the cluster has not shared with the head's owner, or nil. Unlike
	// blindFrom, it is found again after a restart and on every replica.
	forkedAt *int64
}

// noteLeading keeps blindFrom, for a replica that leads.
func (a *replicaActor) noteLeading() {
	switch r := a.remote; {
	case r != nil && r.Confirmed:
		a.blindFrom = nil
	case a.blindFrom == nil && a.remoteStorage != nil && (r == nil || !r.Seen.Loaded):
		a.blindFrom = new(a.log.EndOffset())
	}
}

// ownRecords is tiering.Local.Own. Another owner may have used the same leader epochs for other records, or have
// compacted a topic that keeps all records here.
func (a *replicaActor) ownRecords() *int64 {
	switch {
	case !a.inherited():
		return nil
	case !a.config.Compact && a.remote.Head.Compacted(a.log.StartOffset(), a.log.EndOffset()):
		return wholeLog
	}
	for _, e := range a.log.Epochs().All() {
		fork := int32(a.remote.Seen.Fork)
		if fork == 0 || e.Epoch < fork || a.blindFrom != nil && *a.blindFrom <= e.StartOffset {
			continue
		}
		if a.forkedAt == nil || *a.forkedAt != e.StartOffset {
			a.forkedAt = new(e.StartOffset)
		}
		return a.forkedAt
	}
	return a.blindFrom
}

var wholeLog = new(int64)

// inherited reports whether another cluster, or another history of this one, has last confirmed the head.
func (a *replicaActor) inherited() bool {
	r := a.remote
	return r.Head != nil && (!r.Seen.Owned || r.Head.Claim != r.Seen.Claim)
}

// yieldsToRemote reports whether a replica that the controller has made the leader must not lead yet.
func (a *replicaActor) yieldsToRemote(p *protocol.HostedPartition) bool {
	a.electionState = electionDecided
	a.catchUp = nil
	if p.Leader == a.node && a.awaitsImport(p) {
		a.electionState = awaitingImport
		return true
	}
	if a.remote == nil || a.remoteStorage == nil || p.Leader != a.node || mutation.Is(mutation.BucketNotElected) {
		return false
	}
	handle, h, seen := a.remoteStorage.catalog, a.remote.Head, a.remote.Seen
	leads := a.machine.Leads() && a.machine.Epoch() == p.LeaderEpoch
	if suspect := max(p.UncleanEpoch, p.PossibleLossEpoch); suspect > a.gateEpoch && !leads {
		a.gateEpoch = suspect
		a.gateRead = handle.Refresh(a.system)
	}
	if !leads && (!seen.Attempted || a.gateRead > a.attempted) {
		a.electionState = awaitingCatalog
		return true
	}
	if h == nil || !seen.Owned && a.compared {
		a.compared = a.compared || seen.Loaded
		return false
	}
	if h.LeaderEpoch > p.LeaderEpoch || h.LeaderEpoch == p.LeaderEpoch && (!seen.Owned || h.Claim != seen.Claim) {
		used := protocol.UsedEpoch{Partition: p.Partition, Current: p.LeaderEpoch, Used: h.LeaderEpoch}
		a.system.Send(handle.PID, &catalog.RaiseEpoch{UsedEpoch: used})
		a.electionState = awaitingEpoch
		return !leads
	}
	a.catchUp = a.planCatchUp(p, h, seen.Owned)
	if a.electionState == awaitingTimestamps {
		return !leads
	}
	if a.catchUp != nil {
		a.electionState = catchingUpWithHead
		return true
	}
	a.compared = true
	return false
}

// awaitsImport reports whether an empty replica does not know yet where its restored records end. It would give their
// offsets to others.
func (a *replicaActor) awaitsImport(p *protocol.HostedPartition) bool {
	r := a.remote
	return p.Restoring && r != nil && a.log.EndOffset() == 0 && (r.Head == nil || r.Head.Restored.ID == "")
}

// planCatchUp returns the next truncation that makes the log continue the head, or nil.
func (a *replicaActor) planCatchUp(p *protocol.HostedPartition, h *tiering.Head, owned bool) *cut {
	local := tiering.Local{
		Start: a.log.StartOffset(), End: a.log.EndOffset(), Epochs: a.log.Epochs(), Truncations: p.Truncations,
		Own: a.ownRecords(),
	}
	local.Uncompacted = local.Own == wholeLog
	local.HighWatermark = min(max(a.machine.HighWatermark(), a.stands().HighWatermark), local.End)
	common, ahead := local.Ahead(h)
	// Without owning the store, the replica gives up no record that only it has.
	if !ahead || !owned && common < local.End || a.inherited() && !a.expiresBelow(h) {
		return nil
	}
	c := &cut{to: common, verdict: removal.Decide(removal.Overtaken{Common: common, End: local.End})}
	if common == local.End {
		c.to = h.End
		c.anew = true
	}
	return c
}

// reconsider takes the last decision of the controller again, with what the catalog says now.
func (a *replicaActor) reconsider(ctx *actors.Context) {
	if a.assigned == nil || a.ending != serving || a.cutting != nil {
		return
	}
	led := a.machine.Leads()
	a.take(a.assigned)
	a.moved = true
	a.settle(ctx)
	a.reply(ctx)
	if led != a.machine.Leads() {
		a.follow(ctx)
	}
	if c := a.catchUp; c != nil {
		if !a.assigned.Restoring || a.log.EndOffset() > 0 {
			ctx.Logger().Warn("the object store has records that the elected leader lacks: continuing after them",
				"topic", a.handle.TopicName, "partition", a.handle.Partition.Partition,
				"localEnd", a.log.EndOffset(), "remoteEnd", a.remote.Head.End)
		}
		a.cut(ctx, c)
	}
}
