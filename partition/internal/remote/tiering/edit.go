package tiering

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Edit is a change to one head. It has no effect if the head is no longer what it was planned for.
type Edit struct {
	Partition protocol.TopicPartition
	By        Leadership // of Confirm, Append, Expire and Replace
	Change    Change
}

// Change is one of the types below.
type Change interface {
	// apply changes a copy of the head, which is zero if there is none, and reports whether it did. sequence is that
	// of the new catalog entry.
	apply(h *Head, by Leadership, sequence int64) bool
}

// Confirm is a leader's first edit. It fences earlier leaders, and says that the head and the leader's log are one log.
type Confirm struct {
	Topic string
	// Version is that of the head which the log was compared with, or 0.
	Version int64
	// Common is where the two diverge, or at least the head's end if they do not.
	Common     int64
	LocalStart int64
	// Deleted is an offset below which the replica knows that retention or DeleteRecords has removed the records.
	Deleted int64
	Now     int64
}

func (c Confirm) apply(h *Head, by Leadership, sequence int64) bool {
	restarts := h.Version == 0 || h.Generation < by.Generation
	switch {
	case restarts && (c.Version == 0 || c.Version == h.Version):
		h.restart(c.LocalStart, sequence)
	case h.Version != c.Version, h.Deleted, by.LeaderEpoch < h.LeaderEpoch,
		by.LeaderEpoch == h.LeaderEpoch && by.Claim != h.Claim:
		return false
	case c.Common < h.End:
		h.setAside(c.Common)
	case c.LocalStart > h.End && c.Deleted >= c.LocalStart:
		Expire{Start: c.LocalStart}.advance(h, sequence)
	case c.LocalStart > h.End:
		lost := Extent{Base: h.End, End: c.LocalStart, MaxTimestamp: -1, Uploaded: c.Now}
		h.Extents = append(slices.Clip(h.Extents), lost)
		h.End = lost.End
		h.Last = LastBatch{Epoch: format.NoEpoch}
	}
	if by.Claim != h.Claim && max(c.LocalStart, c.Deleted) < h.Start {
		h.rewind(c.LocalStart, sequence)
	}
	h.Topic = c.Topic
	h.Leadership = by
	return true
}

// restart empties the head.
func (h *Head) restart(start, sequence int64) {
	if h.Version != 0 {
		h.release(0, math.MaxInt64, sequence)
	}
	*h = Head{Partition: h.Partition, Start: start, End: start, Garbage: h.Garbage}
	h.Last.Epoch = format.NoEpoch
}

// rewind has a restored log uploaded again, because the head's former owner has deleted its first records. The log has
// all of the head that is not set aside.
func (h *Head) rewind(start, sequence int64) {
	h.releaseExtents(h.Extents, sequence)
	h.Start = start
	h.End = start
	h.Extents = nil
	h.Epochs = nil
	h.Last = LastBatch{Epoch: format.NoEpoch}
}

// Reopen gives a tiered partition an empty head at offset 0 if a claim finds none. The next Confirm then records the
// offsets below the local log as lost, instead of taking them for deleted.
type Reopen struct {
	Topic      string
	Generation int32
}

func (r Reopen) apply(h *Head, _ Leadership, sequence int64) bool {
	if h.Version != 0 && !h.Deleted && h.Generation >= r.Generation {
		return false
	}
	h.restart(0, sequence)
	h.Topic = r.Topic
	h.Leadership = Leadership{Generation: r.Generation, LeaderEpoch: -1}
	return true
}

// setAside ends the head at an offset, and keeps the records from there on for the operator.
func (h *Head) setAside(from int64) {
	epochs := h.LeaderEpochs()
	if tail := h.Extents[Find(h.Extents, from):]; len(tail) > 0 {
		h.SetAside = append(slices.Clip(h.SetAside), SetAside{max(from, h.Start), tail})
	}
	h.Extents = Before(h.Extents, from)
	if from <= h.Start {
		h.Start = from
		h.Extents = nil
	}
	h.End = from
	h.Last = LastBatch{Epoch: format.NoEpoch}
	h.setEpochs(epochs)
}

// ledBy reports whether a leader has confirmed the head, and no other has since.
func (h *Head) ledBy(by Leadership) bool {
	return h.Version != 0 && !h.Deleted && (h.Leadership == by || mutation.Is(mutation.RemoteUnfenced))
}

// release notes that objects with base offsets in [from, to) may have become garbage.
func (h *Head) release(from, to, sequence int64) {
	if h.Garbage.To != 0 {
		from, to = min(from, h.Garbage.From), max(to, h.Garbage.To)
	}
	h.Garbage = Garbage{from, to, sequence}
}

// Append adds uploaded chunks.
type Append struct {
	Extents []Extent
	Epochs  format.Epochs // of the local log
	Last    LastBatch
}

func (a Append) apply(h *Head, by Leadership, sequence int64) bool {
	base, end := a.Extents[0].Base, a.Extents[len(a.Extents)-1].End
	// DeleteRecords may have moved the end of an empty head during the upload.
	if !h.ledBy(by) || end <= h.End || base != h.End && (base > h.End || len(h.Extents) > 0) {
		return false
	}
	epochs := h.Continue(h.End, a.Epochs)
	h.Extents = slices.Concat(h.Extents, a.Extents)
	h.End = end
	h.Last = a.Last
	h.setEpochs(epochs)
	h.dropBelowStart(sequence)
	return true
}

// Expire moves the start offset, for retention or DeleteRecords. It may pass the end.
type Expire struct {
	Start int64
	// Epoch is the leader epoch of the record before Start, if that is local.
	Epoch int32
}

func (e Expire) apply(h *Head, by Leadership, sequence int64) bool {
	if !h.ledBy(by) || e.Start <= h.Start {
		return false
	}
	if e.Start > h.End {
		h.Last = LastBatch{Epoch: e.Epoch}
	}
	e.advance(h, sequence)
	return true
}

func (e Expire) advance(h *Head, sequence int64) {
	h.Start, h.End = e.Start, max(h.End, e.Start)
	h.setEpochs(h.LeaderEpochs())
	h.dropBelowStart(sequence)
}

func (h *Head) dropBelowStart(sequence int64) {
	n := Find(h.Extents, h.Start)
	h.releaseExtents(h.Extents[:n], sequence)
	h.Extents = h.Extents[n:]
}

func (h *Head) releaseExtents(extents []Extent, sequence int64) {
	for _, e := range extents {
		if !e.Shared && !e.IsLost() && !e.IsBorrowed() { // shared objects are found by listing them all
			h.release(e.Base, e.End, sequence)
		}
	}
}

// Replace exchanges neighbouring extents of the root for others with the same offsets.
type Replace struct {
	Old, New []Extent
	// Keeps says that New still reaches every object that Old does.
	Keeps bool
	// Epochs are those of the new extents, if the head may lack them.
	Epochs format.Epochs
}

func (r Replace) apply(h *Head, by Leadership, sequence int64) bool {
	from := Find(h.Extents, r.Old[0].Base)
	to := min(from+len(r.Old), len(h.Extents))
	if !h.ledBy(by) || !slices.Equal(h.Extents[from:to], r.Old) {
		return false
	}
	if !r.Keeps {
		h.releaseExtents(r.Old, sequence)
	}
	h.Extents = slices.Concat(h.Extents[:from], r.New, h.Extents[to:])
	h.learnEpochs(r.Epochs)
	h.dropBelowStart(sequence)
	return true
}

// Drop deletes the remote log, for a topic whose deletion the metadata records or that no longer uses tiered storage.
type Drop struct{ Generation int32 }

func (d Drop) apply(h *Head, _ Leadership, sequence int64) bool {
	if h.Version == 0 || h.Deleted || h.Generation != d.Generation {
		return false
	}
	h.Deleted = true
	h.Start = h.End
	h.Extents = nil
	h.SetAside = nil
	h.Epochs = nil
	h.release(0, math.MaxInt64, sequence)
	return true
}

// Discard gives up the set-aside records, at the operator's request.
type Discard struct{}

func (Discard) apply(h *Head, _ Leadership, sequence int64) bool {
	had := h.SetAside
	for _, s := range had {
		h.releaseExtents(s.Extents, sequence)
	}
	h.SetAside = nil
	return len(had) > 0
}

// Swept says that the garbage is deleted. A deleted head then leaves the catalog.
type Swept struct{ Garbage Garbage }

func (s Swept) apply(h *Head, _ Leadership, _ int64) bool {
	if h.Version == 0 || h.Garbage != s.Garbage {
		return false
	}
	h.Garbage = Garbage{}
	return true
}
