package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/storage"
)

// truncateToLeader begins the truncation that the leader's response calls for, unless it would lose committed records.
func (a *replicaActor) truncateToLeader(ctx *actors.Context, m *replication.Pulled, c *cut) {
	hw := a.machine.HighWatermark()
	epochs := a.log.Epochs()
	r := removal.Truncation{
		To: c.to, Start: a.log.StartOffset(), HighWatermark: hw, End: a.log.EndOffset(),
		CommittedEpoch: protocol.LeaderEpoch(epochs.At(hw - 1)), MatchedEpoch: a.matchedEpoch,
		TailEpoch:    protocol.LeaderEpoch(epochs.At(max(c.to, a.log.StartOffset()))),
		UncleanEpoch: a.uncleanEpoch, PossibleLossEpoch: a.possibleLossEpoch, LeaderHighWatermark: m.HighWatermark,
	}
	r.MemberAtLoss = a.memberAtLoss
	if a.machine.MayHaveAcknowledgedUncommitted() { // a forced handover loses nothing else
		r.ForcedEpoch = a.forcedEpoch
	}
	r.AcknowledgedEnd = a.machine.AcknowledgedEnd()
	if seal := a.machine.Seal(); seal != nil && seal.Epoch == protocol.LeaderEpoch(epochs.At(r.End-1)) {
		r.Unacknowledged = seal.Epoch == r.TailEpoch && seal.End <= max(r.To, r.Start)
	}
	if c.anew {
		r.Refetched = m.HighWatermark
	}
	c.verdict = removal.Decide(r)
	if c.verdict == removal.Refuse {
		a.reportConflict(ctx, r)
		return
	}
	c.keepsAll = c.anew && m.Tiered && removal.Decide(removal.Bypassed{
		RemoteStart: m.RemoteStart, Start: r.Start, End: r.End,
		SuspectEpoch: max(r.UncleanEpoch, r.PossibleLossEpoch, r.ForcedEpoch),
		AgreedEpoch:  max(a.matchedEpoch, protocol.LeaderEpoch(epochs.At(r.End-1))),
	}) == removal.Compare
	if c.keepsAll && c.verdict != removal.Report {
		c.verdict = removal.Compare
	}
	a.cut(ctx, c)
}

// reportConflict keeps the log, and has the controller compare the replicas. It repeats with every retry of the fetch.
func (a *replicaActor) reportConflict(ctx *actors.Context, r removal.Truncation) {
	const next = "the controller elects the most complete log; check troupe cluster health"
	ctx.Send(a.replication.Feeder, &replication.AlterISR{From: ctx.Self(), Change: protocol.InSyncChange{
		Partition: a.handle.Partition, LeaderEpoch: a.machine.Epoch(), Unfit: true, Conflict: true,
	}})
	if !a.conflict {
		ctx.Logger().Error("the leader lacks records that may be committed: refusing to truncate this replica",
			"topic", a.handle.TopicName, "partition", a.handle.Partition.String(), "leader", a.machine.Leader(),
			"from", max(r.To, r.Refetched), "highWatermark", r.HighWatermark, "next", next)
	}
	a.conflict, a.moved = true, true
	a.askLater(ctx)
}

// reportAcknowledged reports the records that a truncation removes although this replica acknowledged them with acks=1.
// A failover may lose those, so they need no operator.
func (a *replicaActor) reportAcknowledged(ctx *actors.Context, c *cut) {
	from := max(c.to, a.log.StartOffset())
	offsets := a.machine.DropAcknowledged(from)
	if offsets == 0 || c.verdict != removal.Spare {
		return // other verdicts have their own reports
	}
	ctx.Logger().Warn("data loss: the new leader lacks records that this broker acknowledged with acks=1",
		"topic", a.handle.TopicName, "partition", a.handle.Partition.Partition, "from", from, "to", from+offsets-1,
		"next", "produce with acks=all to prevent this; a copy is kept in the directory set-aside")
	if a.onAcknowledgedLost != nil {
		a.onAcknowledgedLost(offsets)
	}
}

// setAside keeps the records that a truncation removes, as its verdict requires. It blocks.
func (c *cut) setAside(log *storage.Log) error {
	if c.verdict == removal.Delete || mutation.Is(mutation.NoSetAside) {
		return nil
	}
	hold := storage.NotHeld
	switch c.verdict {
	case removal.Compare:
		hold = storage.HoldUnassigned
	case removal.Report:
		hold = storage.HoldMissing
	}
	from := log.StartOffset()
	if !c.keepsAll {
		from = max(from, c.to)
	}
	err := log.SetAsideAs(from, hold)
	if c.verdict == removal.Spare && isRefusal(err) {
		return nil
	}
	return err
}
