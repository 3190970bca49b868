package partition

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A protocol.Truncation removes committed records, from leaders too. A replica applies it while it opens its log, so a
// running one, which closes for this, takes the same steps as one that returns later:
//
//  1. The log is opened, its tail is set aside and truncated, and it is closed again.
//  2. The host writes checkpoints with the lower high watermark and log start offset.
//  3. The log is opened, records that the order is applied, and gets an actor.
//
// After a crash the steps begin again. Nothing is appended before the last one, so that removes no later record.

// truncating has the leader epochs of the last orders for which this process has finished steps 1 and 2.
type truncating struct{ truncatedEpoch, checkpointedEpoch protocol.LeaderEpoch }

// truncatedLog is the result of step 1.
type truncatedLog struct {
	epoch    protocol.LeaderEpoch
	position format.Position
	end      int64
}

// CheckTruncation returns why a leader's log cannot be truncated to end, if it cannot. It reads one batch header.
func CheckTruncation(v *View, end int64) protocol.Fault {
	refuse := func(code protocol.Code, format string, args ...any) protocol.Fault {
		return protocol.Fault{Code: code, Reason: fmt.Sprintf(format, args...)}
	}
	switch {
	case end < 0 || end > v.LogEndOffset:
		return refuse(protocol.OffsetOutOfRange, "cannot truncate to %d: the log ends at %d", end, v.LogEndOffset)
	case end > v.HighWatermark:
		return refuse(protocol.OffsetNotAvailable, "offset %d is above the high watermark %d", end, v.HighWatermark)
	case end <= v.LogStartOffset || end == v.LogEndOffset:
		return protocol.Fault{}
	}
	if end < v.LocalStartOffset() {
		return refuse(protocol.InvalidRequest, "offset %d is only in the object store", end)
	}
	span, err := v.Log.Locate(end, v.LogEndOffset, 1)
	if err != nil {
		return refuse(replication.Unread(err), "reading offset %d: %v", end, err)
	}
	defer span.Release()
	if span.Len > 0 && span.FirstOffset < end {
		return refuse(protocol.InvalidRequest, "offset %d is inside the batch that begins at %d", end, span.FirstOffset)
	}
	return protocol.Fault{}
}

// truncationEpoch returns the leader epoch of the last order, or 0.
func truncationEpoch(p *protocol.HostedPartition) protocol.LeaderEpoch {
	if len(p.Truncations) == 0 {
		return 0
	}
	return p.Truncations[len(p.Truncations)-1].LeaderEpoch
}

// nextTruncation returns the first order after a leader epoch. It has the lowest end offset of those.
func nextTruncation(p *protocol.HostedPartition, after protocol.LeaderEpoch) (protocol.Truncation, bool) {
	for _, order := range p.Truncations {
		if order.LeaderEpoch > after {
			return order, true
		}
	}
	return protocol.Truncation{}, false
}

func (p *hosted) mustTruncate() bool {
	return truncationEpoch(p.lead) > view.OfHandle(p.handle).TruncatedEpoch
}

// closeToTruncate ends the actor instead of passing it a decision with a new order, and reports whether it did.
func (p *hosted) closeToTruncate(ctx *actors.Context) bool {
	if p.mustTruncate() {
		ctx.Send(p.handle.PID, closeLog{why: replication.Truncates})
	}
	return p.mustTruncate()
}

// applyTruncations does step 1 or 3, if one is due. With a result or an error, the log is closed. It blocks.
func applyTruncations(log *storage.Log, o *opening, logger *slog.Logger) (result *truncatedLog, err error) {
	last := truncationEpoch(o.lead)
	if last == 0 {
		return nil, nil
	}
	defer func() {
		if err != nil {
			_ = log.Close(false) // only releases its files
			err = fmt.Errorf("truncating the mirror partition: %w", err)
		}
	}()
	applied, err := log.AppliedOrder()
	if err != nil || applied >= last {
		return nil, err
	}
	newest := protocol.LeaderEpoch(log.Epochs().At(log.EndOffset() - 1))
	order, due := nextTruncation(o.lead, max(applied, newest, o.checkpointedEpoch))
	if !due || o.create {
		return nil, log.FinishOrder(last)
	}
	if err := truncateByOrder(log, order.End, logger); err != nil {
		return nil, err
	}
	if err := log.Close(true); err != nil {
		return nil, err
	}
	return &truncatedLog{epoch: last, position: log.Position(), end: log.EndOffset()}, nil
}

// truncateByOrder keeps what is known of producers whose records before end were deleted.
func truncateByOrder(log *storage.Log, end int64, logger *slog.Logger) (err error) {
	var producers []byte
	switch {
	case end == 0 || end >= log.EndOffset():
	case end <= log.StartOffset():
		producers, err = replication.ProducersBefore(log.View(), end, logger)
	default:
		err = keepProducers(log, end, logger)
	}
	if err != nil {
		return err
	}
	return log.TruncateByOrder(end, producers)
}

// takeTruncated replaces all that the host knew about the longer log.
func (p *hosted) takeTruncated(t *truncatedLog) {
	p.known, p.start, p.hw = &t.position, t.position.Start, min(p.committed(), t.end)
	p.truncatedEpoch, p.previous = t.epoch, nil
	p.dir.saves = slices.DeleteFunc(p.dir.saves, func(s *saveStart) bool { return s.tp == p.tp })
	p.dir.tookJournal(p)
}

// checkpointTruncation begins step 2.
func (h *Host) checkpointTruncation(p *hosted) {
	p.dir.truncated, p.dir.due, h.reviewDue = append(p.dir.truncated, p), true, true
}

// truncationsCheckpointed ends step 2, or has it repeated.
func (h *Host) truncationsCheckpointed(ctx *actors.Context, m *checkpointed) {
	for _, p := range m.truncated {
		switch {
		case p.state == dropping:
			h.doom(ctx, p)
		case h.leaving != nil:
			h.allReady(ctx, p, stopping)
		case m.err == nil:
			p.checkpointedEpoch, p.dir.queue = p.truncatedEpoch, append(p.dir.queue, p)
		case storage.Passing(m.err) && p.dir.err == nil:
			h.allReady(ctx, p, replication.Truncates)
			p.dir.truncated = append(p.dir.truncated, p)
			h.change(ctx, p.dir)
		default:
			h.giveUp(ctx, p, cmp.Or(p.dir.err, m.err))
		}
	}
}

// abandonTruncations fails step 2 in a log directory that takes no checkpoints any more.
func (h *Host) abandonTruncations(ctx *actors.Context, d *logDir) {
	if d.err != nil && len(d.truncated) > 0 {
		h.truncationsCheckpointed(ctx, &checkpointed{truncated: d.truncated, err: d.err})
		d.truncated = nil
	}
}
