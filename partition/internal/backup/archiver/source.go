package archiver

import (
	"errors"
	"math"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

var errUnconfirmedGap = errors.New("its local log has a gap, and the leader has not confirmed the tiered records yet")

// localFrom returns the first offset to read from the local log. Earlier ones come from tiered storage.
func (w *work) localFrom() int64 {
	start := w.view.LocalStartOffset()
	if r := view.OfView(w.view).Remote; r != nil && r.Confirmed {
		return max(start, min(w.gapEnd, r.Head.End))
	}
	return start
}

// rereadFromTier reports whether a piece must be discarded, because tiered storage may have records that a repair
// has removed from the local log. Such a gap looks like those of compaction and mirrors.
func (w *work) rereadFromTier(p *piece) bool {
	if p.source != nil && w.expectsGaps() && !w.tierDamaged {
		w.gapEnd = math.MaxInt64
	}
	if p.source != nil || !p.summary.Gaps || w.tierDamaged {
		return false
	}
	r := view.OfView(w.view).Remote
	if r == nil || r.Head == nil || !r.Seen.Owned || p.base < r.Head.Start || p.base >= r.Head.End {
		return false
	}
	w.gapEnd = p.end
	if w.view.Config.Compact { // the tier may have dropped the tombstones for records that were read locally
		w.pass = nil
	}
	if !r.Confirmed {
		w.err = errUnconfirmedGap
	}
	return true
}

func (w *work) expectsGaps() bool { return w.view.Config.Compact || w.view.Config.Mirrored }

// noteRetry gives up on the tier even if every session ends before its last retry, as with a slow store.
func (w *work) noteRetry() {
	w.retries++
	if w.retries > retriesMax {
		w.noteFailure()
	}
}

// noteFailure lets a log whose gaps are normal continue locally, if the tier has lost its copy.
func (w *work) noteFailure() {
	if w.expectsGaps() && w.log != nil && w.gapEnd > 0 && w.log.End >= w.view.LocalStartOffset() &&
		(IsDamage(w.err) || isLost(w.view, w.log.End)) {
		w.tierDamaged = true
		w.gapEnd = 0
	}
}

// isLost reports whether tiered storage has given up an offset, or is about to after a claim.
func isLost(v *view.View, offset int64) bool {
	r := view.OfView(v).Remote
	if r == nil || r.Head == nil {
		return false
	}
	i := tiering.Find(r.Head.Extents, offset)
	if i == len(r.Head.Extents) {
		return offset < v.LocalStartOffset()
	}
	return r.Head.Extents[i].IsLost()
}

// knowsStart reports whether the records below the log start offset were deleted. If a catalog that the cluster does
// not own lacks the partition, they may be lost instead, and the backup must keep them.
func knowsStart(v *view.View) bool {
	r := view.OfView(v).Remote
	return v.CheckStart() == protocol.None && (r == nil || r.Head != nil || r.Deleted >= v.LogStartOffset)
}

// remembersDeletion reports whether an empty draft begins above the replica's start only because tiered storage has
// gone back to an earlier state. Tiered storage then learns the start offset from the backup.
func (d *draft) remembersDeletion(v *view.View, start int64) bool {
	l, r := d.log, view.OfView(v).Remote
	if r == nil || r.Head == nil || l.Start <= start || l.Start > v.LocalStartOffset() {
		return false
	}
	return r.Head.DeletedBefore(l.Start, d.synced) >= min(l.Start, r.Head.End)
}
