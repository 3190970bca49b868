package storage

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
)

// Retention counts from the later of a record's timestamp and the time when the cluster stored it. The latter is the
// modification time of the segment's file, which copies between replicas, moves between directories and compaction
// preserve. Where that is lost, as in a crash, the time is later, which only delays a deletion.

// AppendCopies is Append for batches that another replica stored at a time; zero means just now.
func (l *Log) AppendCopies(batches []record.Batch, stored time.Time) error {
	if !stored.IsZero() {
		l.storedAt = stored.UnixMilli() + 1
	}
	err := l.Append(batches)
	l.storedAt = 0
	return err
}

// Age returns at least how long ago the cluster stored the batches of a span. Blocks.
func (v *View) Age(span Span, now time.Time) time.Duration {
	if span.file == nil {
		return 0
	}
	s := v.piece(v.segmentOf(span.FirstOffset)).segment
	if s.file != span.file { // compaction has replaced it
		return 0
	}
	if at := s.storedAt.Load(); at != 0 {
		return max(0, now.Sub(time.UnixMilli(at)))
	}
	entry, err := v.files.fs.Stat(s.path(logSuffix))
	if err != nil || entry.Size < span.Pos+int64(span.Len) || s.file.isGone() { // or they are still in the tail
		return 0
	}
	return max(0, now.Sub(entry.ModTime))
}

// storedBy returns when the cluster stored the records of a rolled segment, or a later time, in Unix milliseconds.
func (p piece) storedBy() int64 {
	if !p.rolled {
		return math.MaxInt64
	}
	stored, err := p.statModified()
	if err != nil { // as while its records are only in the tail
		return math.MaxInt64
	}
	return stored.UnixMilli()
}

// backdate gives the file of a complete segment the time at which the cluster stored its records.
func (s *segment) backdate(name string) {
	if at := s.storedAt.Load(); at != 0 {
		_ = s.file.files.fs.SetModTime(name, time.UnixMilli(at)) // a later time is safe
	}
}

// watchActive has the next append roll a segment that is older than segment.ms, whatever its timestamps say.
func (l *Log) watchActive(now time.Time) {
	s := l.active
	if s.size == 0 || s.seenAt.IsZero() {
		s.seenAt = now
	}
	s.overdue = l.config.SegmentTime > 0 && now.Sub(s.seenAt) > l.config.SegmentTime
}

// storedLongAgo returns how many of the first n segments the cluster stored more than limit ago, and at least least.
// Segments were stored in order, so one old file also speaks for those before it, which may have been rewritten.
func (l *Log) storedLongAgo(least, n int, limit time.Duration, now time.Time) (int, error) {
	for ; n > least; n-- {
		s := l.active
		if n <= len(l.rolled) {
			s = l.rolled[n-1]
		}
		stored, err := l.modified(s, now)
		if err != nil {
			return 0, err
		}
		if now.Sub(stored) > limit {
			break
		}
	}
	return n, nil
}
