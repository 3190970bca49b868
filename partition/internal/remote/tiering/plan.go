package tiering

import (
	"time"
	"unique"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Limits are the sizes that shape a bucket.
type Limits struct {
	// ObjectBytes is the size at which a chunk is complete.
	ObjectBytes int64
	// UploadInterval is how long committed records wait for their upload at most.
	UploadInterval time.Duration
	// PageExtents is the number of chunks in a page. Higher pages have twice as many extents.
	PageExtents int
	// SharedExtents is how many chunks of a partition may lie in shared objects, and for how many upload intervals.
	SharedExtents int
	// SnapshotEvery is the distance between catalog entries that have the whole catalog.
	SnapshotEvery int64
}

// DefaultLimits are those of a broker with default settings. A million chunks then need two levels of pages.
var DefaultLimits = Limits{
	ObjectBytes: 8 << 20, UploadInterval: time.Minute, PageExtents: 64, SharedExtents: 32, SnapshotEvery: 64,
}

// ChunkBytes is the size of a topic's chunks. They are no larger than its segments, so that retention is as fine.
func (l Limits) ChunkBytes(c *protocol.LogConfig) int64 {
	if c.SegmentBytes <= 0 {
		return l.ObjectBytes
	}
	return min(l.ObjectBytes, c.SegmentBytes)
}

// Shares reports whether a chunk is too small for an object of its own.
func (l Limits) Shares(c *protocol.LogConfig, bytes int64) bool { return bytes < l.ChunkBytes(c)/4 }

// Interval is the time between a topic's uploads by age. A short local retention or compaction lag needs them sooner.
func (l Limits) Interval(c *protocol.LogConfig) time.Duration {
	interval := l.UploadInterval
	if roll, _, ok := c.CompactionSchedule(); ok {
		interval = min(interval, max(roll/2, time.Second))
	}
	if t := c.Remote.LocalTime; t >= 0 {
		interval = min(interval, max(t, time.Millisecond))
	}
	return interval
}

// CopyLag returns how old records must be for their upload, or how many bytes must follow them. Either suffices, and -1
// is a condition that does not apply. delays is false if records are due at once. Source: KIP-1241.
func CopyLag(c protocol.RemoteConfig) (age time.Duration, bytes int64, delays bool) {
	if c.CopyLag == (unique.Handle[protocol.CopyLag]{}) {
		return 0, 0, false
	}
	age, bytes = c.CopyLag.Value().Time, c.CopyLag.Value().Bytes
	if age < 0 || c.LocalTime >= 0 && age > c.LocalTime {
		age = c.LocalTime
	}
	if bytes < 0 || c.LocalBytes >= 0 && bytes > c.LocalBytes {
		bytes = c.LocalBytes
	}
	return age, bytes, age != 0 && bytes != 0 && (age > 0 || bytes > 0)
}

// Expired returns the start offset that retention.ms and retention.bytes want. local is the size of the records that
// are not uploaded yet, so that records in both tiers count once.
func (h *Head) Expired(c *protocol.LogConfig, now, local int64) int64 {
	start, excess := h.Start, int64(-1)
	if !c.Delete {
		return start
	}
	if c.RetentionBytes >= 0 {
		excess = h.Bytes() + local - c.RetentionBytes
	}
	for _, e := range h.Extents {
		newest := max(e.MaxTimestamp, e.Uploaded) // no record was stored after its upload
		if e.Base < h.Restored.End {
			newest += h.Restored.Paused
		}
		old := c.RetentionTime >= 0 && now-newest > c.RetentionTime.Milliseconds()
		excess -= e.Bytes
		if excess < 0 && !old {
			break
		}
		start = e.End
	}
	return start
}

// Work is the next step that keeps a head small and its objects few.
type Work struct {
	Kind    WorkKind
	Extents []Extent // neighbours in the root
}

// WorkKind says what to do with the extents.
type WorkKind uint8

const (
	// NoWork has no extents.
	NoWork WorkKind = iota
	// Expand replaces a page with its extents, so that retention can remove them one by one.
	Expand
	// Merge rewrites shared chunks as one with its own object.
	Merge
	// Seal moves extents into a page.
	Seal
)

// NextWork returns what is due for a head.
func (l Limits) NextWork(h *Head, c *protocol.LogConfig, now int64) Work {
	if len(h.Extents) == 0 {
		return Work{}
	}
	expires := c.Delete && (c.RetentionTime >= 0 || c.RetentionBytes >= 0)
	if first := h.Extents[0]; first.IsPage() && (expires || first.Base < h.Start) {
		return Work{Expand, h.Extents[:1]}
	}
	if run := l.mergeable(h, c, now); len(run) > 0 {
		return Work{Merge, run}
	}
	if run := l.sealable(h); len(run) > 0 {
		return Work{Seal, run}
	}
	return Work{}
}

// mergeable returns the first run of shared chunks, if it is complete or old.
func (l Limits) mergeable(h *Head, c *protocol.LogConfig, now int64) []Extent {
	from := 0
	for from < len(h.Extents) && !h.Extents[from].sharesOwn() {
		from++
	}
	to, bytes := from, int64(0)
	for to < len(h.Extents) && h.Extents[to].sharesOwn() && bytes < l.ChunkBytes(c)/2 && to-from < l.SharedExtents {
		bytes += h.Extents[to].Bytes
		to++
	}
	if to == from {
		return nil
	}
	wait := l.Interval(c).Milliseconds() * int64(l.SharedExtents)
	if roll, _, ok := c.CompactionSchedule(); ok { // only chunks with their own objects are compacted
		wait = min(wait, roll.Milliseconds())
	}
	if to < len(h.Extents) || now-h.Extents[from].Uploaded >= wait {
		return h.Extents[from:to]
	}
	return nil
}

// sealable returns the first page's worth of neighbours on one level. More must follow, so that a page which was just
// expanded stays so, and the oldest chunks are left for retention.
func (l Limits) sealable(h *Head) []Extent {
	from := 0
	for from < min(l.PageExtents, len(h.Extents)) && !h.Extents[from].IsPage() {
		from++
	}
	for i := from; i < len(h.Extents); i++ {
		e, size := h.Extents[i], l.PageExtents
		if e.IsPage() {
			size *= 2
		}
		switch {
		case e.Shared || e.IsLost() || e.IsBorrowed(): // the root must show these
			from = i + 1
		case e.Level != h.Extents[from].Level:
			from = i
		case i-from == size:
			return h.Extents[from:i]
		}
	}
	return nil
}

// CompactionEnd returns the offset up to which the chunks could be compacted, and whether that is due.
func (h *Head) CompactionEnd(c *protocol.LogConfig, now int64) (end int64, due bool) {
	end = h.Start
	if !c.Compact {
		return end, false
	}
	var bytes, dirty int64
	_, begin, limited := c.CompactionSchedule()
	for _, e := range h.Extents {
		newest := max(e.MaxTimestamp, e.Uploaded)
		young := c.MinCompactionLag > 0 && e.Dirty > 0 && newest > now-c.MinCompactionLag.Milliseconds()
		if young || e.Shared || e.IsLost() || e.IsBorrowed() && h.Restored.NoCopy {
			break
		}
		end, bytes, dirty = e.End, bytes+e.Bytes, dirty+e.Dirty
		due = due || e.Dirty > 0 && limited && now-e.DirtySince > begin.Milliseconds()
	}
	return end, due || float64(dirty) > c.MinCleanableRatio*float64(bytes)
}
