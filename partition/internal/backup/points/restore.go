package points

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// At returns the log as it is in a restore point, without the markers that a restore appends. The transactions that
// those abort count as aborted.
func (l Log) At(c Cut) *Log {
	l.Extents = tiering.Before(l.Extents, c.End)
	if c.End == l.Start {
		l.Extents = nil
	}
	if c.End < l.End {
		l.Last = tiering.LastBatch{Epoch: l.Head().LeaderEpochs().At(c.End - 1)}
	}
	for i, t := range c.Open {
		if !t.Commit {
			l.Extents = tiering.Abort(l.Extents, Ended{Open: t.Open, Marker: c.End + int64(i)}.aborted())
		}
	}
	l.End = c.End
	l.Open = nil
	l.setEpochs(l.Head().LeaderEpochs())
	return &l
}

// Imported is what a restore gives a partition.
type Imported struct {
	// Head borrows the objects of the backup.
	Head tiering.Head
	// Markers follows it, unless it is empty.
	Markers tiering.Chunk
}

// Import returns the partition of a restore point as one of a topic in another cluster, or in this one. now is in Unix
// milliseconds.
func (c *Catalog) Import(l *Log, restore string, as protocol.TopicID, name string, now int64) Imported {
	cut := c.Cut(l)
	m := Imported{Head: *l.At(cut).Head(), Markers: tiering.Chunk{Base: cut.End, End: cut.End}}
	h := &m.Head
	h.Partition.Topic = as
	h.Topic = name
	h.Extents = slices.Clone(h.Extents)
	for i, e := range h.Extents {
		h.Extents[i] = e.Borrow(restore, l.Partition.Topic)
	}
	for _, t := range cut.Open {
		marker := record.EndTxnMarker(t.Producer, t.Epoch, t.Commit, 0, c.Latest.Time)
		marker.SetBaseOffset(m.Markers.End)
		marker.SetLeaderEpoch(max(h.Last.Epoch, 0))
		m.Markers.Batches = append(m.Markers.Batches, marker...)
		m.Markers.End++
	}
	h.Restored = tiering.Restored{ID: restore, End: m.Markers.End, Paused: max(0, l.Paused) + max(0, now-c.Latest.Time)}
	return m
}

// With returns the head with the stored markers.
func (m Imported) With(markers tiering.Extent) tiering.Head {
	h := m.Head
	h.Extents = append(slices.Clip(h.Extents), markers)
	h.End = markers.End
	h.Last = (tiering.LastBatch{Epoch: max(h.Last.Epoch, 0)})
	if len(h.Epochs) == 0 {
		h.Epochs = []tiering.Epoch{{Epoch: h.Last.Epoch, Offset: markers.Base}}
	}
	return h
}
