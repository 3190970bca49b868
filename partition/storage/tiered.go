package storage

import (
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// What tiered storage needs of the local log.

// Of returns the span as one of a file outside any log, which Release closes.
func (s Span) Of(f env.File) Span {
	s.file, s.f = nil, f
	return s
}

// StartMoved reports whether the view's oldest segment has left the log, so that a search may have skipped records.
func (v *View) StartMoved() bool { return v.segments() > 0 && v.piece(0).file.isGone() }

// BytesFrom returns the size of the batches from an offset to the end of the log. Errors are as of Locate.
func (v *View) BytesFrom(offset int64) (int64, error) {
	span, err := v.Locate(offset, v.end, 0)
	if err != nil || span.Len == 0 {
		return 0, err
	}
	defer span.Release()
	c, bytes := v.current(), -span.Pos
	for i := c.segmentOf(span.FirstOffset); i < c.segments(); i++ {
		bytes += c.piece(i).size
	}
	return max(bytes, int64(span.Len)), nil // compaction may have replaced the segment meanwhile
}

// Retention limits a log by the age and size of its segments. -1 is no limit.
type Retention struct {
	Time  time.Duration
	Bytes int64
	// Local is for records that stay readable elsewhere. A segment is then no younger than its file, so a timestamp in
	// the future does not keep it.
	Local bool
}

// tieredSegmentMin is the least size to which local.retention.bytes shrinks segments.
const tieredSegmentMin = 16 << 20

// RollBytes is the size at which a segment is rolled. A tiered log has segments that are small beside its local size
// limit, because retention deletes only whole ones.
func RollBytes(c *protocol.LogConfig) int64 {
	if !c.Remote.Enabled || c.Remote.LocalBytes < 0 {
		return c.SegmentBytes
	}
	return min(c.SegmentBytes, max(c.Remote.LocalBytes/4, tieredSegmentMin))
}

// ClosedCleanly reports whether a log directory has the marker of a clean shutdown. Blocks.
func ClosedCleanly(files env.FS) bool {
	_, err := ReadFile(files, cleanShutdownName)
	return err == nil
}

// Compactions counts the segments that compaction has replaced since the log was opened, also after the view was made.
func (v *View) Compactions() uint64 { return v.shared.replacements.Load() }

// SameLog reports whether both views are of one opened log, without a truncation between them.
func (v *View) SameLog(o *View) bool { return v.shared == o.shared && v.truncations == o.truncations }
