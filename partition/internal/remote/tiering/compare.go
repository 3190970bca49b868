package tiering

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Local is the log of a leader. Invariant: Start <= HighWatermark <= End.
type Local struct {
	Start, HighWatermark, End int64
	Epochs                    format.Epochs
	// Truncations are those that the metadata has ordered for a mirror topic.
	Truncations []protocol.Truncation
	// Own is the offset from which the head does not have the local records, whatever the epochs say, or nil.
	Own *int64
	// Uncompacted says that the head's former owner has compacted records which this log keeps. The log then wins
	// whatever its high watermark, which a replica may not know until it has led.
	Uncompacted bool
}

// ordered returns where the head must end because of a truncation that it has not seen, or its end.
func (l Local) ordered(h *Head) int64 {
	end := h.End
	for _, order := range l.Truncations {
		if order.LeaderEpoch > h.LeaderEpoch {
			end = min(end, order.End)
		}
	}
	return end
}

// common returns the offset up to which the leader epochs of both logs agree. It is at most the end of either.
func (l Local) common(h *Head) int64 {
	remote := h.LeaderEpochs()
	from, common := max(l.Start, h.Start), min(l.End, h.End)
	differ := func(offset int64) {
		if offset >= from && offset < common && remote.At(offset) != l.Epochs.At(offset) {
			common = offset
		}
	}
	if l.Own != nil {
		common = min(common, max(*l.Own, l.Start))
	}
	differ(from)
	for _, all := range []format.Epochs{remote, l.Epochs} {
		for _, e := range all.All() {
			differ(e.StartOffset)
		}
	}
	return common
}

// Ahead reports whether the head wins an election against the leader's log, which must then restart at the head's end.
// From common on, the local records are not in the head.
//
// As between replicas, the later leader epoch wins, and then the longer log. But records that the replica knows to be
// committed are never given up: then the head's tail is set aside instead (Diverges).
func (l Local) Ahead(h *Head) (common int64, ahead bool) {
	last := format.NoEpoch
	if l.End > l.Start {
		last = l.Epochs.At(l.End - 1)
	}
	switch {
	case l.ordered(h) < h.End, h.End <= l.Start, last > int32(h.LeaderEpoch):
		return 0, false
	case l.Uncompacted && l.End > l.Start:
		return 0, false
	case h.End > l.End:
		common = l.common(h)
		return common, common == l.End || common >= l.HighWatermark && last <= h.Last.Epoch
	case last != format.NoEpoch && last < h.Last.Epoch:
		common = l.common(h)
		return common, common >= l.HighWatermark
	}
	return 0, false
}

// Diverges returns the offset from which the head has records that the leader's log has not, or the head's end.
// at describes the local batch with the head's last offset. It is nil if there is none, or compaction has removed it.
func (l Local) Diverges(h *Head, at *LastBatch) int64 {
	if end := l.ordered(h); end < h.End {
		return min(end, l.End)
	}
	same := true
	switch {
	case h.End > l.End:
		same = false
	case h.End <= l.Start:
	case l.Own != nil && *l.Own < h.End:
		same = false
	case at == nil || h.Last.Epoch == format.NoEpoch:
		// Within a compacted range a replica may not know every epoch, but none is later than the head's leader.
		same = l.Epochs.At(h.End-1) <= int32(h.LeaderEpoch)
	default:
		same = at.Epoch == h.Last.Epoch && (at.CRC == h.Last.CRC || at.CRC == 0 || h.Last.CRC == 0)
	}
	switch common := l.common(h); {
	case same:
		return h.End
	case common < h.End && h.Start < h.End:
		return common
	}
	return min(l.Start, h.End) // the epochs do not say where
}
