package archiver

import (
	"errors"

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
// has removed from the local log. Compacted and mirrored topics are exempt: their gaps are normal.
func (w *work) rereadFromTier(p *piece) bool {
	if p.source != nil || !p.summary.Gaps || w.view.Config.Compact || w.view.Config.Mirrored {
		return false
	}
	r := view.OfView(w.view).Remote
	if r == nil || r.Head == nil || !r.Seen.Owned || p.base < r.Head.Start || p.base >= r.Head.End {
		return false
	}
	w.gapEnd = p.end
	if !r.Confirmed {
		w.err = errUnconfirmedGap
	}
	return true
}

// isLost reports whether tiered storage has given up an offset.
func isLost(v *view.View, offset int64) bool {
	r := view.OfView(v).Remote
	if r == nil || r.Head == nil {
		return false
	}
	i := tiering.Find(r.Head.Extents, offset)
	return i < len(r.Head.Extents) && r.Head.Extents[i].IsLost()
}
