package uploader

import (
	"github.com/troupe-broker/troupe/partition/internal/hold"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/space"
	"github.com/troupe-broker/troupe/partition/storage"
)

// allowed returns the start offset that a head may have now, if retention wants another. It may block.
func (w *worker) allowed(l led, wanted, now int64) int64 {
	holds := view.OfTable(w.Table).Holds
	if holds == nil || l.head.Start == l.head.End { // the replica then expires the local records
		return wanted
	}
	r := hold.Request{Partition: l.Partition, Start: l.head.Start, Wanted: wanted, Now: now}
	if l.view.Config.Remote.CopyDisabled && wanted > r.Start { // local records expire only after these
		r.Disk.Free, r.Disk.Capacity, _ = storage.DiskSpace(view.OfHandle(l.Handle).FS) // zero is unknown
	}
	limit := holds.Allow(r)
	if limit >= wanted {
		return wanted
	}
	start := l.head.Start
	for _, e := range l.head.Extents {
		if e.End <= limit {
			start = max(start, e.End)
		}
	}
	return start
}

// heldTombstones returns the argument of compaction.Pass.Hold.
func (w *worker) heldTombstones(l led, now int64) func(next, horizon int64) bool {
	return view.OfTable(w.Table).Holds.Tombstones(l.Partition, space.Disk{}, now)
}
