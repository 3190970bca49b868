package partition

import (
	"errors"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/compaction"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/partition/storage"
)

// beginRound asks a partition what a round of compaction up to about the offset upTo may do; answered by roundBegun.
type beginRound struct {
	protocol.Head
	partition protocol.TopicPartition
	upTo      int64
}

// Refused answers for a partition that is gone.
func (m *beginRound) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &roundBegun{Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{Code: protocol.NotLeaderOrFollower}}
}

type roundBegun struct {
	protocol.Answer
	protocol.Fault
	view      *storage.View
	config    *protocol.LogConfig
	bounds    compaction.Bounds
	producers []producer.Last
}

// replaceSegments hands a rewritten segment to the partition; answered by segmentsReplaced when it is in place on the disk.
type replaceSegments struct {
	protocol.Head
	partition   protocol.TopicPartition
	replacement *storage.Replacement
	// end is the offset below which the round changes anything: the producers are known from a snapshot at or above it first.
	end   int64
	taken bool // it is in the log
}

// Refused answers for a partition that is gone.
func (m *replaceSegments) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.answer(protocol.Fault{Code: protocol.NotLeaderOrFollower})
}

func (m *replaceSegments) answer(f protocol.Fault) *segmentsReplaced {
	return &segmentsReplaced{Answer: protocol.Answer{ID: m.ID}, Fault: f, replacement: m.replacement, taken: m.taken}
}

// segmentsReplaced gives the replacement back with a fault, unless it was taken before.
type segmentsReplaced struct {
	protocol.Answer
	protocol.Fault
	replacement *storage.Replacement
	taken       bool
}

// beginRound answers at once if the log is durable that far, else after a flush. hw is the high watermark.
func (k *keeper) beginRound(ctx *actors.Context, m *beginRound, hw int64) {
	if k.rounding != nil {
		ctx.Send(m.ReplyTo, &roundBegun{Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{Code: protocol.InvalidRequest, Reason: "a compaction round is already starting"}})
		return
	}
	k.rounding = m
	if k.ending == serving && k.log.Replaceable() < m.upTo {
		k.flush(ctx)
	}
	if !k.flushing || k.log.Replaceable() >= m.upTo {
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
	out := &roundBegun{Answer: protocol.Answer{ID: m.ID}}
	switch {
	case k.ending != serving:
		out.Fault = k.fault()
	case k.replacing != nil || k.log.Replacing():
		// Its files have the provisional names that another segment of the same base would get.
		out.Fault = protocol.Fault{Code: protocol.KafkaStorageError, Reason: "the previous compacted segment has not been swapped in yet"}
	case m.partition != k.handle.Partition || !k.config.Compact:
		out.Fault = protocol.Fault{Code: protocol.PolicyViolation, Reason: "cleanup.policy does not include compact"}
	default:
		out.view, out.config, out.producers = k.log.View(), k.config, k.producers.Lasts()
		out.bounds = compaction.Bounds{
			Start: k.log.StartOffset(), End: k.log.EndOffset(), LastStable: k.producers.LSO(hw), HighWatermark: hw, Replaceable: k.log.Replaceable(),
		}
	}
	ctx.Send(m.ReplyTo, out)
}

// replaceSegments waits for EndTurn.
func (k *keeper) replaceSegments(ctx *actors.Context, m *replaceSegments) {
	if k.replacing != nil || k.ending != serving || m.partition != k.handle.Partition || !k.config.Compact {
		ctx.Send(m.ReplyTo, m.answer(protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the partition is not compacted here"}))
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
	if !m.taken && k.snapshotIsSafe(m.end) && k.log.Settled() {
		err := k.log.Replace(m.replacement)
		switch {
		case errors.Is(err, storage.ErrStale):
			k.refuseReplacing(ctx, protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the segments have changed"})
			return nil
		case err != nil:
			return err
		}
		m.taken, k.moved = true, true
		k.touch(ctx)
	} else if !m.taken && k.snapshotAt < m.end && k.snapshot == nil {
		k.takeSnapshot()
	}
	if m.taken && !k.log.Replacing() {
		k.replacing = nil
		ctx.Send(m.ReplyTo, m.answer(protocol.Fault{}))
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
		ctx.Send(m.ReplyTo, &roundBegun{Answer: protocol.Answer{ID: m.ID}, Fault: f})
	}
	k.refuseReplacing(ctx, f)
}

// refuseReplacing gives a rewritten segment back; one that is in the log already is in place when the log is closed or opened again.
func (k *keeper) refuseReplacing(ctx *actors.Context, f protocol.Fault) {
	if m := k.replacing; m != nil {
		k.replacing = nil
		ctx.Send(m.ReplyTo, m.answer(f))
	}
}
