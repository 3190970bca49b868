package storage

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// A commit may follow others that are in flight, up to these bounds. Its records then go into the very next journal
// frame, instead of waiting for the response to the earlier ones.
const (
	commitsMax     = 16
	commitBytesMax = 1 << 20
)

// commits are the CommitTasks of a log that are in flight.
type commits struct {
	bytes int64
	end   int64 // offset that the newest ends at
	at    place // of end
	count int32
	// journaled says that the journal has taken the recent ones. Syncs gain nothing from pipelining.
	journaled bool
}

func (c *commits) began(t *FlushTask) {
	c.count, c.bytes, c.end, c.at = c.count+1, c.bytes+t.journalBytes, t.endOffset, place{t.end.Segment, t.end.Bytes}
}

func (c *commits) ended(t *FlushTask) {
	invariant.Check(c.count > 0, "a commit is reported that is not in flight")
	c.count, c.bytes = c.count-1, c.bytes-t.journalBytes
	c.journaled = t.journaled && (c.journaled || c.count == 0)
}

// Committing reports whether a CommitTask is in flight.
func (l *Log) Committing() bool { return l.commits != nil && l.commits.count > 0 }

// nextCommit returns where a commit would begin now, if one may.
func (l *Log) nextCommit() (offset int64, at place, ok bool) {
	c := l.commits
	if !l.Committing() {
		return l.flushed, l.flushedAt, l.flushed < l.end
	}
	return c.end, c.at, c.end < l.end && c.end > l.flushed && c.journaled && c.count < commitsMax &&
		c.at.segment == l.active.base && c.bytes+l.active.size-c.at.bytes <= commitBytesMax
}

// CommitTask returns the least work that makes the appended records durable: a journal entry or, by Run, a sync of
// their segments. It advances FlushedOffset but not Position, and leaves indexes, checkpoints and deletions to a
// FlushTask. Several commits and one FlushTask may be in flight at once, and may end in any order.
//
// It returns nil if nothing is unflushed, enough commits are in flight, or the log needs a RecordsTask: for its first
// flush, after a truncation, and while a compacted segment is swapped in.
func (l *Log) CommitTask() *FlushTask {
	if l.failure != nil || !l.mayCommit() {
		return nil
	}
	offset, at, ok := l.nextCommit()
	if !ok {
		return nil
	}
	t := l.spare
	if t == nil {
		t = &FlushTask{}
	}
	l.spare = t
	*t = FlushTask{
		log: l.shared, truncations: l.truncations.Load(), end: l.position(), endOffset: l.end, commit: true,
		segments: t.segments[:0], dir: l.dirChanges != l.dirSynced, dirChanges: l.dirChanges, pipelined: l.Committing(),
	}
	// Recovery truncates at the first torn segment, even a dropped one, and the journal restores only what it holds.
	// A commit by sync therefore covers the earlier segments too.
	for _, earlier := range [...][]*segment{l.doomed, l.rolled[l.firstUnsynced():]} {
		for _, s := range earlier {
			if !s.synced {
				t.segments = append(t.segments, flushSegment{segment: s})
			}
		}
	}
	t.segments = append(t.segments, flushSegment{segment: l.active})
	if !l.locateUnflushed(t, offset, at) {
		clear(t.segments)
		return nil
	}
	l.spare = nil
	if l.commits == nil {
		l.commits = &commits{}
	}
	l.commits.began(t)
	return t
}

func (l *Log) mayCommit() bool {
	return l.isPartition && l.config.Durability == protocol.DurabilityDisk && l.active != nil && l.anchored &&
		!l.parentDirty && l.unsettled == 0 && len(l.installs) == 0
}

// IsCommit reports whether the task came from CommitTask.
func (t *FlushTask) IsCommit() bool { return t.commit }

// active is the segment that the records of the task end in.
func (t *FlushTask) active() *segment { return t.segments[len(t.segments)-1].segment }

// locateUnflushed notes the byte ranges that a journal entry for the task consists of, if their start is known. From
// then on a truncation below the log end must be recorded, or the journal would undo it at the next start.
func (l *Log) locateUnflushed(t *FlushTask, offset int64, at place) bool {
	first := slices.IndexFunc(t.segments, func(s flushSegment) bool { return s.next > offset })
	if first < 0 {
		return false
	}
	if s := &t.segments[first]; s.base == at.segment {
		s.from = at.bytes
	} else if s.base != offset {
		return false
	}
	for i := first; i < len(t.segments); i++ {
		s := &t.segments[i]
		s.to = s.size
		t.journalBytes += s.to - s.from
	}
	t.fromOffset, l.published = offset, max(l.published, l.end)
	return true
}

// Maintain reports whether commits have left work that should not wait for the next checkpoint. The caller then runs a
// FlushTask. Without a tail, it also writes accumulated index entries to the page cache.
func (l *Log) Maintain() (flush bool) {
	if l.failure != nil || l.flight != nil || l.active == nil {
		return false
	}
	if l.tail == nil && l.index.unstored() >= indexKeep {
		l.storeIndex()
		flush = l.index.unstored() >= indexKeep
	}
	return flush || l.firstUnsynced() < len(l.rolled) || len(l.doomed) > 0 || len(l.abortedDirty) >= indexKeep
}

// indexTaskFrom is the number of index entries in memory that is worth a task.
const indexTaskFrom = 8 * indexKeep

// IndexTask returns the work of writing accumulated index entries to the page cache, or nil. It takes the place of the
// one FlushTask in flight, and makes nothing durable. The log has a tail.
func (l *Log) IndexTask() *FlushTask {
	if l.failure != nil || l.flight != nil || int64(l.index.unstored()) < max(l.tail.dir.scaled(indexTaskFrom), 1) {
		return nil
	}
	index := l.index
	if buffer := l.active.file.tail.Load(); buffer != nil {
		index = index.within(buffer.Bounds().Written)
	}
	if 2*index.unstored() < l.index.unstored() {
		return nil
	}
	l.flight = &FlushTask{
		log: l.shared, truncations: l.truncations.Load(), indexOnly: true,
		segments: []flushSegment{{segment: l.active, index: index, store: true}},
	}
	return l.flight
}

// IsIndex reports whether the task came from IndexTask.
func (t *FlushTask) IsIndex() bool { return t.indexOnly }

// readUnflushed fills b, which has JournalBytes bytes, from the segments.
func (t *FlushTask) readUnflushed(b []byte) error {
	for i := range t.segments {
		s := &t.segments[i]
		if s.to == s.from {
			continue
		}
		if s.file.readMemory(b[:s.to-s.from], s.from) {
			b = b[s.to-s.from:]
			continue
		}
		f, err := s.file.pin()
		if err != nil {
			return err
		}
		n, err := readFull(f, b[:s.to-s.from], s.from)
		s.file.unpin()
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
