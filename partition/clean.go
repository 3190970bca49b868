package partition

import (
	"errors"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/compaction"
	"github.com/troupe-broker/troupe/partition/storage"
)

// beginRound answers at once if the log is durable that far, else after a flush. hw is the high watermark.
func (k *keeper) beginRound(ctx *actors.Context, m *cleaner.BeginRound, hw int64) {
	if k.rounding != nil {
		ctx.Send(m.ReplyTo, &cleaner.RoundBegun{Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{Code: protocol.InvalidRequest, Reason: "a compaction round is already starting"}})
		return
	}
	k.rounding = m
	if m.Roll && k.ending == serving && k.config.Compact && k.log.Roll() == nil { // a flush reports a failed log
		m.UpTo, k.moved = k.log.EndOffset(), true
		k.touch(ctx)
	}
	if k.ending == serving && k.log.Replaceable() < m.UpTo {
		k.flush(ctx)
	}
	if !k.flushing || k.log.Replaceable() >= m.UpTo {
		k.answerRound(ctx, hw)
	}
}

// answerRound tells the bounds of a round as of now.
func (k *keeper) answerRound(ctx *actors.Context, hw int64) {
	m := k.rounding
	if m == nil {
		return
	}
	k.rounding = nil
	out := &cleaner.RoundBegun{Answer: protocol.Answer{ID: m.ID}}
	switch {
	case k.ending != serving:
		out.Fault = k.fault()
	case k.replacing != nil || k.log.Replacing():
		// Its files have the provisional names that another segment of the same base would get.
		out.Fault = protocol.Fault{Code: protocol.KafkaStorageError, Reason: "the previous compacted segment has not been swapped in yet"}
	case m.Partition != k.handle.Partition || !k.config.Compact:
		out.Fault = protocol.Fault{Code: protocol.PolicyViolation, Reason: "cleanup.policy does not include compact"}
	default:
		out.View, out.Config, out.Producers = k.log.View(), k.config, k.producers.Lasts()
		out.ReplicaLags, out.Held = !k.fullISR, k.heldTombstones(ctx)
		out.Bounds = compaction.Bounds{
			Start: k.log.StartOffset(), End: k.log.EndOffset(), LastStable: k.producers.LSO(hw), HighWatermark: hw, Replaceable: k.log.Replaceable(),
		}
	}
	ctx.Send(m.ReplyTo, out)
}

// replaceSegments waits for EndTurn.
func (k *keeper) replaceSegments(ctx *actors.Context, m *cleaner.ReplaceSegments) {
	if k.replacing != nil || k.ending != serving || m.Partition != k.handle.Partition || !k.config.Compact {
		ctx.Send(m.ReplyTo, m.Answer(protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the partition is not compacted here"}))
		return
	}
	k.replacing = m
}

// replaceWhenSafe lets a rewritten segment into the log, and answers when its files are in place. A start replays the producers from the
// newest snapshot: before records go that hold their state, there is a durable one that needs none of them. The flush that puts the files
// in place is one like any other.
func (k *keeper) replaceWhenSafe(ctx *actors.Context) error {
	m := k.replacing
	if m == nil || k.ending != serving {
		return nil
	}
	if !m.Taken && k.snapshotIsSafe(m.End) && k.log.Settled() {
		err := k.log.Replace(m.Replacement)
		switch {
		case errors.Is(err, storage.ErrStale):
			k.refuseReplacing(ctx, protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the segments have changed"})
			return nil
		case err != nil:
			return err
		}
		m.Taken, k.moved = true, true
		k.touch(ctx)
	} else if !m.Taken && k.snapshotAt < m.End && k.snapshot == nil {
		k.takeSnapshot()
	}
	if m.Taken && !k.log.Replacing() {
		k.replacing = nil
		ctx.Send(m.ReplyTo, m.Answer(protocol.Fault{}))
		return nil
	}
	if k.flushAt == 0 { // else the disk is full, or the flush comes by itself
		k.flush(ctx)
	}
	return nil
}

// snapshotIsSafe reports whether a start finds the producers without what lies below end.
func (k *keeper) snapshotIsSafe(end int64) bool {
	return k.producers.Len() == 0 || k.snapshotAt >= end && k.snapshotAt <= k.log.FlushedOffset()
}

// refuseCleaner ends what compaction waits for.
func (k *keeper) refuseCleaner(ctx *actors.Context, f protocol.Fault) {
	if m := k.rounding; m != nil {
		k.rounding = nil
		ctx.Send(m.ReplyTo, &cleaner.RoundBegun{Answer: protocol.Answer{ID: m.ID}, Fault: f})
	}
	k.refuseReplacing(ctx, f)
}

// refuseReplacing gives a rewritten segment back; one that is in the log already is in place when the log is closed or opened again.
func (k *keeper) refuseReplacing(ctx *actors.Context, f protocol.Fault) {
	if m := k.replacing; m != nil {
		k.replacing = nil
		ctx.Send(m.ReplyTo, m.Answer(f))
	}
}
