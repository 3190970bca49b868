package tiering

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Repair is the plan to replace extents of a root with the records that a backup has for their offsets.
type Repair struct {
	// Old is empty if the offsets below From were deleted, which the head has forgotten.
	Old []Extent
	// The backup provides [From, To). What Old has from To on stays lost.
	From, To int64
	// Whole says that the repair cannot end before To, because it also replaces extents that can be read.
	Whole bool
}

// ErrBackupBehind refuses a repair although the backup has the damaged records.
var ErrBackupBehind = errors.New("the backup lacks later records whose tombstones compaction may have removed, so " +
	"a repair could bring back deleted keys")

// PlanRepair plans that of the root's extents [first, last], none of which can be read. backup has the partition's
// records up to the offset decided, below which no transaction is open. compact is the topic's cleanup policy.
func (h *Head) PlanRepair(first, last int, backup *Head, decided int64, compact bool) (Repair, error) {
	damaged := h.Extents[first]
	r := Repair{From: max(damaged.Base, h.Start)}
	if backup.Start > r.From && first == 0 && damaged.IsLost() {
		r.From = min(backup.Start, damaged.End)
		return r, nil
	}
	for last > first && h.Extents[last].End > decided {
		last--
	}
	// The backup may have values whose later tombstones compaction has removed, so those must come back too.
	for i := last + 1; i < len(h.Extents); i++ {
		if e := h.Extents[i]; h.Compacted(e.Base, e.End) {
			last = i
			r.Whole = true
		}
	}
	r.Old = h.Extents[first : last+1]
	r.To = h.Extents[last].End
	if damaged.IsLost() && first == last {
		r.To = min(r.To, decided)
	}
	switch {
	case r.Whole && backup.Start <= r.From && damaged.End <= decided && decided < r.To:
		return r, ErrBackupBehind
	case backup.Start > r.From || decided < r.To || r.To <= r.From:
		return r, fmt.Errorf("the backup has only the offsets [%d, %d)", backup.Start, max(backup.Start, decided))
	}
	// The extents before lost ones are from an earlier state of the store. They may have values whose tombstones the
	// backup has dropped since.
	if compact && damaged.IsLost() && first > 0 {
		r.Old = h.Extents[:last+1]
		r.From = h.Start
		r.Whole = true
	}
	if backup.Start > r.From {
		return r, fmt.Errorf("the backup lacks the offsets below %d, whose deleted keys could come back", backup.Start)
	}
	if !h.agreesWith(backup.LeaderEpochs(), r) {
		return r, errors.New("the backup has records of other leader epochs at these offsets")
	}
	return r, nil
}

// DeletedBefore returns the start offset of a head that a claim has taken from an earlier state of the store. start is
// the one that the cluster's backup has seen at a time. Records that were uploaded later may have reused their offsets.
func (h *Head) DeletedBefore(start, seen int64) int64 {
	deleted := h.Start
	for _, e := range h.Extents {
		if e.Base >= start || !e.IsLost() && e.Uploaded > seen {
			break
		}
		deleted = max(deleted, min(e.End, start))
	}
	return deleted
}

// agreesWith reports whether some epochs can be those of the records that a repair replaces.
func (h *Head) agreesWith(other format.Epochs, r Repair) bool {
	own := h.LeaderEpochs()
	for _, e := range r.Old {
		last := min(e.End, r.To) - 1
		has, gets := own.At(last), other.At(last)
		switch {
		case has == format.NoEpoch || gets == format.NoEpoch || h.Compacted(e.Base, e.End):
		case gets < has, gets > has && !e.IsLost():
			return false
		}
	}
	return !slices.ContainsFunc(h.Epochs, func(e Epoch) bool { return e.Offset >= r.To && e.Epoch < other.At(r.To-1) })
}

// Change returns the edit that puts chunks from the backup, which begin at From, in place of the old extents.
func (r Repair) Change(chunks []Extent, epochs format.Epochs, now int64) Replace {
	end := chunks[len(chunks)-1].End
	change := Replace{New: chunks, Epochs: epochs.From(r.From).Before(end)}
	change.Old = r.Old[:Find(r.Old, end-1)+1]
	if rest := change.Old[len(change.Old)-1].End; end < rest {
		change.New = append(slices.Clip(chunks), Extent{Base: end, End: rest, MaxTimestamp: -1, Uploaded: now})
	}
	return change
}

// PageOver returns the first page of the root that has offsets of some neighbouring extents, and is none of them.
func (h *Head) PageOver(extents []Extent) (Extent, bool) {
	end := extents[len(extents)-1].End
	for _, e := range h.Extents[Find(h.Extents, extents[0].Base):] {
		if e.Base < end && e.IsPage() && !slices.Contains(extents, e) {
			return e, true
		}
	}
	return Extent{}, false
}

// learnEpochs adds those of records that were lost.
func (h *Head) learnEpochs(learned format.Epochs) {
	list := learned.All()
	if len(list) == 0 {
		return
	}
	all := h.LeaderEpochs().Before(list[0].StartOffset)
	for _, e := range slices.Concat(list, h.LeaderEpochs().All()) {
		if e.Epoch > all.Last() {
			all, _ = all.Assign(e.Epoch, e.StartOffset)
		}
	}
	h.setEpochs(all)
}
