package storage

import (
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	// vectorsKept bounds the scratch that is kept between appends.
	vectorsKept = 256
	// recentKept is how many of the newest batches a reader finds without index or file; twice that many fit before the oldest go.
	recentKept = 64
)

// vectorPool keeps the scratch of Append, so that idle logs hold none.
var vectorPool = sync.Pool{New: func() any { return new([][]byte) }}

// recentBatch is the place of a batch in the active segment.
type recentBatch struct {
	base  int64
	pos   uint32
	delta uint32 // last offset minus base
}

func (r recentBatch) last() int64 { return r.base + int64(r.delta) }

// Append writes batches to the end of the log with one system call per segment touched, usually one. Offsets and epochs are already
// in the headers, and the CRCs were checked. The bytes may be reused when Append returns. After UseTail it only copies
// them to memory.
//
// The first base offset is at least EndOffset and later ones follow; gaps are legal, they come from compaction on the leader.
// ErrOutOfOrder otherwise. ErrRefused if the disk is full: the log is as before. Any other failure takes the log offline.
func (l *Log) Append(batches []record.Batch) error {
	if l.failure != nil {
		return l.failure
	}
	if err := l.checkOrder(batches); err != nil || len(batches) == 0 {
		return err
	}
	if l.tail != nil {
		return l.appendToTail(batches)
	}
	before := l.mark()
	for len(batches) > 0 {
		if l.mustRoll(batches[0]) {
			if err := l.roll(batches[0]); err != nil {
				return l.refuse(before, err)
			}
		}
		n := l.fitting(batches)
		if err := l.write(batches[:n]); err != nil {
			return l.refuse(before, err)
		}
		batches = batches[n:]
	}
	l.view = nil
	return nil
}

func (l *Log) checkOrder(batches []record.Batch) error {
	next := l.end
	for _, b := range batches {
		if len(b) < record.HeaderSize || b.Length() != len(b) {
			return fmt.Errorf("%w: batch of %d bytes", ErrOutOfOrder, len(b))
		}
		if b.BaseOffset() < next || b.LastOffsetDelta() < 0 || b.BaseOffset() > offsetLimit-int64(b.LastOffsetDelta()) {
			return fmt.Errorf("%w: batch [%d, +%d] at %d", ErrOutOfOrder, b.BaseOffset(), b.LastOffsetDelta(), next)
		}
		if invariant.Enabled {
			invariant.Check(b.ComputeCRC() == b.CRC(), "batch at offset %d is appended with a wrong CRC", b.BaseOffset())
		}
		next = b.NextOffset()
	}
	return nil
}

// mustRoll reports whether b cannot go into the active segment, or there is none. Source: LogSegment.shouldRoll.
func (l *Log) mustRoll(b record.Batch) bool {
	s := l.active
	if s == nil || !s.fits(b.LastOffset()) {
		return true
	}
	if s.size == 0 {
		return false
	}
	return s.size+int64(len(b)) > l.segmentBytes() || s.overdue || l.aged(b.MaxTimestamp())
}

// aged reports whether segment.ms has passed between the first batch of the active segment and timestamp. Batches without
// timestamps do not age a segment. Source: LogConfig.maxSegmentMs.
func (l *Log) aged(timestamp int64) bool {
	limit, jitter := l.config.SegmentTime.Milliseconds(), l.config.SegmentJitter.Milliseconds()
	first := l.firstTimestamp()
	if limit <= 0 || timestamp < 0 || first < 0 || timestamp-first <= limit-jitter {
		return false
	}
	if jitter > 0 {
		// From the segment's name, not from chance, so that it is the same after a restart and on every replica.
		limit -= int64(xxhash.Sum64String(l.active.path(logSuffix)) % uint64(jitter))
	}
	return timestamp-first > limit
}

// firstTimestamp is the largest timestamp of the first batch in the active segment, or negative. It is read once from
// the file after Open: by a WriteTask if the log has a tail.
func (l *Log) firstTimestamp() int64 {
	s := l.active
	if s.firstTimestamp == format.UnknownTimestamp && l.tail == nil {
		s.firstTimestamp = s.readFirstTimestamp(s.size)
	}
	return s.firstTimestamp
}

// readFirstTimestamp blocks. A failure only delays the roll, and the next reader finds the damage.
func (s *segment) readFirstTimestamp(size int64) int64 {
	f, err := s.file.pin()
	if err != nil {
		return format.NoTimestamp
	}
	defer s.file.unpin()
	w := walkHeaders(f, 0, size)
	defer w.close()
	h, _, err := w.header(s.base)
	if err != nil {
		return format.NoTimestamp
	}
	return max(h.MaxTimestamp(), format.NoTimestamp)
}

// fitting is the number of leading batches that go into the active segment by one write; at least 1.
func (l *Log) fitting(batches []record.Batch) int {
	s, size, limit := l.active, l.active.size, l.segmentBytes()
	for i, b := range batches {
		if i > 0 && (size+int64(len(b)) > limit || !s.fits(b.LastOffset())) {
			return i
		}
		size += int64(len(b))
	}
	return len(batches)
}

// write appends batches to the active segment and then, only if that succeeded, to everything in memory that describes it.
func (l *Log) write(batches []record.Batch) error {
	s := l.active
	f, err := s.file.pin()
	if err != nil {
		return fmt.Errorf("opening %q: %w", s.path(logSuffix), err)
	}
	defer s.file.unpin()
	scratch := vectorPool.Get().(*[][]byte)
	vectors, total := slices.Grow((*scratch)[:0], len(batches)), int64(0)
	for _, b := range batches {
		vectors = append(vectors, b)
		total += int64(len(b))
	}
	l.reserve(s.file, f, growth{size: s.size, next: total, recent: s.size})
	n, err := f.WritevAt(vectors, s.size)
	if mutation.Is(mutation.ShortWriteAccepted) && n > 0 {
		n, err = total, nil
	}
	clear(vectors) // the bytes are not ours any more
	if *scratch = vectors[:0]; cap(vectors) <= vectorsKept {
		vectorPool.Put(scratch)
	}
	if err == nil && n != total {
		err = fmt.Errorf("%d of %d bytes written", n, total)
	}
	if err != nil {
		return fmt.Errorf("writing %q: %w", s.path(logSuffix), err)
	}
	s.file.setDirty(true)
	s.file.syncs.wrote(s.size, s.size+total)
	for _, b := range batches {
		l.appended(s, b)
	}
	return nil
}

// appended accounts for one batch that is in the file.
func (l *Log) appended(s *segment, b record.Batch) {
	last, timestamp := b.LastOffset(), timestampOf(b)
	if s.size == 0 {
		s.firstTimestamp = timestamp
	}
	if timestamp > s.maxTimestamp {
		s.maxTimestamp, s.maxOffset = timestamp, last
	}
	l.index.note(s.size, s.rel(last), s.maxTimestamp, s.rel(s.maxOffset), l.indexInterval())
	l.remember(recentBatch{b.BaseOffset(), uint32(s.size), uint32(b.LastOffsetDelta())})
	epoch := b.LeaderEpoch()
	if epoch >= 0 && epoch < l.epochs.Last() { // this replica led, appended nothing, and now copies what an earlier leader had
		l.forgetEpochsFrom(l.end)
	}
	if epoch > l.epochs.Last() {
		l.assignEpoch(epoch, b.BaseOffset())
	}
	s.checked.appending(l.files.generation.Load(), s.size)
	if s.storedAt.Load() != l.storedAt {
		s.storedAt.Store(l.storedAt)
	}
	s.size += int64(len(b))
	l.bytes += int64(len(b))
	s.next, l.end = last+1, last+1
}

// remember adds to recent. Views hold prefixes of the slice, so it is never changed in place, only continued or replaced.
func (l *Log) remember(r recentBatch) {
	if len(l.recent) == cap(l.recent) {
		kept := l.recent[len(l.recent)-min(len(l.recent), recentKept):]
		size := min(2*recentKept, max(8, 2*len(kept)))
		l.recent = append(make([]recentBatch, 0, size), kept...)
	}
	l.recent = append(l.recent, r)
}

// roll makes a new, empty active segment at base. The old one, if any, is complete; its indexes are written by the next flush.
//
// A segment begins where the one before it ended, even if its first batch comes later because of a compaction gap: recovery takes a
// gap between segments for a lost tail. Only an offset that does not fit begins a segment of its own.
func (l *Log) roll(first record.Batch) error {
	base := l.end
	if l.active != nil {
		base = l.active.next
	}
	if first != nil && first.LastOffset()-base > math.MaxInt32 {
		base = first.BaseOffset()
	}
	fresh := newSegment(l.files, l.dir, base)
	if l.active != nil && l.active.base == base {
		return nil // empty already
	}
	if err := l.createFile(fresh.file); err != nil {
		return err
	}
	l.dirChanges++
	if old := l.active; old != nil {
		l.index.noteTime(old.maxTimestamp, old.rel(old.maxOffset))
		index := l.index
		old.index.Store(&index)
		if old.size > 0 {
			l.rolled = append(l.rolled, old)
		} else {
			l.doom(old)
		}
	}
	l.active, l.index, l.recent = fresh, newSparse(), nil
	l.view = nil
	return nil
}

// createFile creates the file of the next segment, or has the tail do so.
func (l *Log) createFile(x *file) error {
	unanchored := l.active != nil && !l.anchored
	if l.tail != nil {
		x.afterDirSync = unanchored
		x.absent.Store(true)
		return l.tail.add(x, 0, nil)
	}
	if unanchored {
		if err := l.anchor(); err != nil {
			return err
		}
	}
	if _, err := x.create(); err != nil {
		return fmt.Errorf("creating segment %q: %w", x.name(), err)
	}
	x.unpin()
	return nil
}

// anchor makes the names of all segments durable. Blocks.
func (l *Log) anchor() error {
	if err := l.tail.write(everything); err != nil {
		return err
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	l.anchored, l.dirSynced = true, l.dirChanges
	return nil
}

// doom takes a segment that is no longer in the log off the disk with the next flush.
func (l *Log) doom(s *segment) {
	s.file.markGone()
	l.bytes -= s.size
	l.doomed = append(l.doomed, s)
}

// mark is the state of the log before an append, to return to when the disk is full.
type mark struct {
	end, bytes     int64
	active         *segment
	size, next     int64 // of active
	maxTimestamp   int64
	maxOffset      int64
	firstTimestamp int64
	index          sparse
	recent         []recentBatch
	rolled, doomed int
	epochs         format.Epochs
}

func (l *Log) mark() mark {
	m := mark{
		end: l.end, bytes: l.bytes, active: l.active, index: l.index, recent: l.recent,
		rolled: len(l.rolled), doomed: len(l.doomed), epochs: l.epochs,
	}
	if s := l.active; s != nil {
		m.size, m.next, m.maxTimestamp, m.maxOffset, m.firstTimestamp = s.size, s.next, s.maxTimestamp, s.maxOffset, s.firstTimestamp
	}
	return m
}

// refuse ends an append that failed: what passes undoes it, anything else takes the log offline. What a write that was cut short left
// behind must be gone, durably, before anything goes on: it would be a hole in a longer file (KAFKA-10778), or come back after a
// crash although it was refused. This blocks for the disk, on a disk that is full.
func (l *Log) refuse(m mark, cause error) error {
	if !Passing(cause) {
		return l.goOffline(cause)
	}
	l.view = nil
	if err := l.removeSince(m); err != nil {
		return l.goOffline(fmt.Errorf("rolling back a failed write (%v): %w", cause, err))
	}
	l.end, l.bytes, l.active, l.index, l.recent = m.end, m.bytes, m.active, m.index, m.recent
	l.rolled, l.doomed = l.rolled[:m.rolled], l.doomed[:m.doomed]
	if !slices.Equal(l.epochs.All(), m.epochs.All()) {
		l.setEpochs(m.epochs)
	}
	if s := m.active; s != nil {
		s.size, s.next, s.maxTimestamp, s.maxOffset, s.firstTimestamp = m.size, m.next, m.maxTimestamp, m.maxOffset, m.firstTimestamp
		s.file.revive() // it may have been empty and replaced
		if err := l.whileMarked(s.base, func() error { return l.cutFile(s) }); err != nil {
			return l.goOffline(fmt.Errorf("rolling back a failed write (%v): %w", cause, err))
		}
	}
	return fmt.Errorf("%w: %w", ErrRefused, cause)
}

// removeSince removes the segments that were begun since m.
func (l *Log) removeSince(m mark) error {
	removed := false
	for _, s := range append(l.rolled[m.rolled:len(l.rolled):len(l.rolled)], l.active) {
		if s == nil || s == m.active {
			continue
		}
		s.file.remove()
		if err := l.files.fs.Remove(s.path(logSuffix)); err != nil {
			return err
		}
		removed = true
	}
	if removed {
		return l.syncDir()
	}
	return nil
}

// cutFile makes the file of s as long as the segment, durably.
func (l *Log) cutFile(s *segment) error {
	f, err := s.file.pin()
	if err != nil {
		return err
	}
	defer s.file.unpin()
	if err := f.Truncate(s.size); err != nil {
		return err
	}
	return s.file.syncs.sync(f)
}
