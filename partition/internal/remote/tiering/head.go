package tiering

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Head is the remote log of one partition. It is immutable. Invariant: Start <= End.
type Head struct {
	Partition protocol.TopicPartition `json:"-"`
	Topic     string                  `json:"topic"`
	// Version is the sequence of the catalog entry that changed the head last.
	Version int64 `json:"version"`
	Leadership
	// Deleted says that the topic, or its tiered storage, is gone. The head stays until its objects are, too.
	Deleted bool `json:"deleted,omitempty"`

	Start  int64     `json:"start"`
	End    int64     `json:"end"` // exclusive
	Last   LastBatch `json:"last"`
	Epochs []Epoch   `json:"epochs"`
	// Extents are the root of the tree. The first may begin below Start.
	Extents []Extent `json:"extents"`
	// SetAside has records that were committed, and whose offsets a later leader has used again.
	SetAside []SetAside `json:"set_aside,omitempty"`
	Garbage  Garbage    `json:"garbage,omitzero"`
	Restored Restored   `json:"restored,omitzero"`
}

// Leadership is what a writer must match to edit a head.
type Leadership struct {
	Generation  int32                `json:"generation"` // see protocol.RemoteConfig
	Claim       int32                `json:"claim"`      // see Catalog
	LeaderEpoch protocol.LeaderEpoch `json:"leader_epoch"`
}

// LastBatch describes the batch before the end of a log, by which two logs are compared.
type LastBatch struct {
	Epoch int32 `json:"epoch"`
	// CRC is 0 if it is not known, or if compaction may have changed it.
	CRC uint32 `json:"crc"`
}

// LastBatchOf describes a batch, of which the header suffices.
func LastBatchOf(b record.Batch) LastBatch {
	if b.NumRecords() != b.LastOffsetDelta()+1 || b.HasDeleteHorizon() {
		return LastBatch{Epoch: b.LeaderEpoch()}
	}
	return LastBatch{b.LeaderEpoch(), b.CRC()}
}

// Epoch is where a leader epoch begins.
type Epoch struct {
	Epoch  int32 `json:"epoch"`
	Offset int64 `json:"offset"`
}

// SetAside is the records of some extents from an offset on.
type SetAside struct {
	From    int64    `json:"from"`
	Extents []Extent `json:"extents"`
}

// End is exclusive.
func (s SetAside) End() int64 { return s.Extents[len(s.Extents)-1].End }

// Garbage is the range of base offsets in which the head has released objects that may not be deleted yet.
type Garbage struct {
	From    int64 `json:"from"`
	To      int64 `json:"to"`      // exclusive; 0: there is none
	Version int64 `json:"version"` // of the last release
}

// Bytes is the size of the remote records. It may include some below Start.
func (h *Head) Bytes() (bytes int64) {
	for _, e := range h.Extents {
		bytes += e.Bytes
	}
	return bytes
}

// Compacted reports whether compaction may have removed records in [from, to).
func (h *Head) Compacted(from, to int64) bool {
	return slices.ContainsFunc(h.Extents[Find(h.Extents, from):], func(e Extent) bool {
		return e.Base < to && !e.IsLost() && (e.Dirty < e.Bytes || e.Bytes == 0)
	})
}

// LeaderEpochs returns the epochs of the remote records.
func (h *Head) LeaderEpochs() (all format.Epochs) {
	list := make([]format.Epoch, len(h.Epochs))
	for i, e := range h.Epochs {
		list[i] = format.Epoch{Epoch: e.Epoch, StartOffset: e.Offset}
	}
	return format.EpochsOf(list)
}

// Continue returns the epochs of the remote records below an offset, followed by those of a local log from there on.
func (h *Head) Continue(from int64, local format.Epochs) format.Epochs {
	all := h.LeaderEpochs().Before(from)
	for _, e := range local.From(from).All() {
		all, _ = all.Assign(e.Epoch, e.StartOffset)
	}
	return all
}

// setEpochs keeps those of [Start, End).
func (h *Head) setEpochs(all format.Epochs) {
	h.Epochs = nil
	for _, e := range all.From(h.Start).Before(h.End).All() {
		h.Epochs = append(h.Epochs, Epoch{e.Epoch, e.StartOffset})
	}
}

// Check returns why the head is not well-formed, or nil.
func (h *Head) Check() error {
	if err := CheckExtents(h.Extents); err != nil {
		return err
	}
	covered := h.Start == h.End && len(h.Extents) == 0
	if n := len(h.Extents); n > 0 {
		covered = h.Extents[0].Base <= h.Start && h.Start < h.Extents[0].End && h.Extents[n-1].End == h.End
	}
	if !covered || h.Start < 0 {
		return fmt.Errorf("%d extents do not cover the offsets [%d, %d)", len(h.Extents), h.Start, h.End)
	}
	for i, e := range h.Epochs[min(1, len(h.Epochs)):] {
		if before := h.Epochs[i]; e.Epoch <= before.Epoch || e.Offset <= before.Offset {
			return fmt.Errorf("leader epoch %v follows %v", e, before)
		}
	}
	for _, s := range h.SetAside {
		if err := CheckExtents(s.Extents); err != nil || len(s.Extents) == 0 {
			return fmt.Errorf("the set-aside extents from offset %d are invalid", s.From)
		}
	}
	return nil
}
