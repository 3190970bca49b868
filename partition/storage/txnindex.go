package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"sort"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

// AppendAborted notes aborted transactions, in the order of their markers, which are in the log already. Call it in the turn that
// appended the markers, before a flush task is taken: recovery replays only markers that were not flushed. What the index has already,
// as far as the marker's offset tells, is left out, so that producer state may be replayed over it. The entries are durable with the
// next flush. A full disk is ErrRefused and any other failure takes the log offline, as a reader would see aborted records.
func (l *Log) AppendAborted(txns ...format.AbortedTxn) error {
	if l.failure != nil {
		return l.failure
	}
	for _, t := range txns {
		s := l.segmentAt(t.LastOffset)
		if s == nil {
			continue
		}
		if err := l.appendAborted(s, t); Passing(err) {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		} else if err != nil {
			return l.goOffline(err)
		}
	}
	return nil
}

// segmentAt is the segment that holds offset, nil if none does.
func (l *Log) segmentAt(offset int64) *segment {
	if l.active == nil || offset >= l.end || offset < l.firstBase() {
		return nil
	}
	if offset >= l.active.base {
		return l.active
	}
	return l.rolled[sort.Search(len(l.rolled), func(i int) bool { return l.rolled[i].base > offset })-1]
}

func (l *Log) appendAborted(s *segment, t format.AbortedTxn) error {
	if l.tail == nil {
		return l.writeAborted(s, t)
	}
	if s.aborted.Load() == 0 || s.lastAborted.Load() < t.LastOffset {
		entry := t.AppendTo(nil)
		s.appendAborted(entry)
		l.countAborted(s, t, entry)
	}
	return nil
}

func (l *Log) writeAborted(s *segment, t format.AbortedTxn) error {
	name := s.path(txnIndexSuffix)
	f, err := openOrCreate(l.files.fs, name)
	if err != nil {
		return fmt.Errorf("opening %q: %w", name, err)
	}
	defer f.Close()
	count := int64(s.aborted.Load())
	if count > 0 {
		var b [format.AbortedSize]byte
		if _, err := readFull(f, b[:], (count-1)*format.AbortedSize); err != nil {
			return fmt.Errorf("reading %q: %w", name, err)
		}
		if last, err := format.ParseAborted(b[:]); err == nil && last.LastOffset >= t.LastOffset {
			return nil
		}
	}
	// What a failed write left behind is overwritten by the next one, and counted by nobody.
	entry := t.AppendTo(nil)
	if _, err := f.WriteAt(entry, count*format.AbortedSize); err != nil {
		return fmt.Errorf("writing %q: %w", name, err)
	}
	l.countAborted(s, t, entry)
	return nil
}

func (l *Log) countAborted(s *segment, t format.AbortedTxn, entry []byte) {
	if s.aborted.Add(1) == 1 {
		l.dirChanges++
	}
	s.abortedSum = crc32.Update(s.abortedSum, castagnoli, entry)
	s.lastAborted.Store(t.LastOffset)
	l.abortedDirty = append(l.abortedDirty, s)
}

// syncAborted makes the index of s durable.
func (s *segment) syncAborted() error {
	f, err := s.file.files.fs.Open(s.path(txnIndexSuffix), true)
	if err != nil && s.file.isGone() {
		return nil
	}
	if err != nil {
		return fmt.Errorf("opening %q: %w", s.path(txnIndexSuffix), err)
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return fmt.Errorf("syncing %q: %w", s.path(txnIndexSuffix), err)
	}
	return nil
}

// RebuildAborted makes txns, ordered by their markers, the only aborted transactions with a marker at or after from: what a caller
// found by replaying the log from there (see Recovered.AbortedFrom). Blocks.
func (l *Log) RebuildAborted(from int64, txns []format.AbortedTxn) error {
	if l.failure != nil {
		return l.failure
	}
	if err := l.writeAll(); err != nil {
		return err
	}
	for _, s := range l.all() {
		if s.next <= from || s.aborted.Load() == 0 {
			continue
		}
		n, err := s.abortedBefore(from)
		if s.base >= from {
			n = 0 // whatever a corrupt entry says
		}
		if err == nil || errors.Is(err, ErrCorrupt) {
			err = l.cutAborted(s, n)
		}
		if err != nil {
			return l.goOffline(err)
		}
	}
	return l.AppendAborted(txns...)
}

// abortedBefore counts the entries of s with markers below end. ErrCorrupt if there is an entry that cannot be; those before it are
// counted.
func (s *segment) abortedBefore(end int64) (n int32, err error) {
	entries, err := s.readAborted()
	for _, t := range entries {
		if t.LastOffset < end {
			n++
		}
	}
	return n, err
}

// cutAborted keeps the first n entries of the index of s, durably.
func (l *Log) cutAborted(s *segment, n int32) error {
	s.aborted.Store(n)
	s.abortedSum = 0
	s.abortedTail.Store(nil)
	s.lastAborted.Store(0)
	f, err := l.files.fs.Open(s.path(txnIndexSuffix), true)
	if errors.Is(err, fs.ErrNotExist) && n == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Truncate(int64(n) * format.AbortedSize); err != nil {
		return err
	}
	if s.abortedSum, err = s.sumAborted(n); err != nil {
		return err
	}
	return f.Sync()
}

// readAborted reads the index of s. ErrCorrupt at an entry that cannot be, or is missing; the ones before it are returned.
func (s *segment) readAborted() ([]format.AbortedTxn, error) {
	count := int(s.aborted.Load())
	if count == 0 {
		return nil, nil
	}
	if r := s.pending.Load(); r != nil {
		return r.aborted, nil
	}
	name := s.path(txnIndexSuffix)
	b, err := s.abortedBytes()
	if err != nil {
		return nil, err
	}
	entries := make([]format.AbortedTxn, 0, count)
	for len(entries) < count {
		at := len(entries) * format.AbortedSize
		if len(b) < at+format.AbortedSize {
			return entries, &Corruption{File: name, Pos: int64(at), Offset: s.base, Reason: fmt.Sprintf("%d entries are missing", count-len(entries))}
		}
		t, err := format.ParseAborted(b[at:])
		if err == nil && len(entries) > 0 && t.LastOffset <= entries[len(entries)-1].LastOffset {
			err = fmt.Errorf("marker at %d after %d", t.LastOffset, entries[len(entries)-1].LastOffset)
		}
		if err != nil {
			return entries, &Corruption{File: name, Pos: int64(at), Offset: s.base, Reason: err.Error()}
		}
		entries = append(entries, t)
	}
	return entries, nil
}
