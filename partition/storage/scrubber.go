package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Scrubber checks the files of a View in bounded steps: every batch, the transaction indexes and the largest timestamp
// of each rolled segment. It opens files by name, and so notices those that were deleted or replaced.
type Scrubber struct {
	view      *View
	segment   int
	pos, next int64
	largest   int64           // timestamp in the segment so far
	open      map[int64]int64 // first offsets of open transactions, by producer id
}

// Scrubber begins at the first segment.
func (v *View) Scrubber() *Scrubber {
	return &Scrubber{view: v, largest: format.NoTimestamp, open: map[int64]int64{}}
}

// Step checks about maxBytes. Corruption goes to Options.Damaged and ends the scrub, as a truncation does. Blocks.
func (s *Scrubber) Step(maxBytes int64) (read int64, done bool) {
	v := s.view
	for ; s.segment < v.segments() && !v.Stale(); s.segment++ {
		p, from := v.piece(s.segment), s.pos
		err := errGone
		if p.pending.Load() == nil {
			err = s.check(p, from+maxBytes-read)
		}
		read += s.pos - from
		switch {
		case errors.Is(err, errGone) || p.file.isGone(): // by retention or compaction
			clear(s.open)
		case err != nil:
			_ = v.readError(p.corrupt(err, max(s.next, v.start))) // reports it
			return read, true
		case s.pos < p.size:
			return read, false
		}
		s.pos, s.largest = 0, format.NoTimestamp
	}
	return read, true
}

func (s *Scrubber) check(p piece, limit int64) error {
	if s.view.tail.write(place{p.base, p.size}) != nil {
		return errGone // the file is incomplete, and the log's actor knows why
	}
	f, err := s.view.files.fs.Open(p.path(logSuffix), false)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	w := walkBodies(f, s.pos, p.size)
	defer w.close()
	var header [record.HeaderSize]byte
	for s.next = max(s.next, p.base); w.pos < min(limit, p.size); s.pos = w.pos {
		h, size, err := w.checked(s.next, &header)
		if err != nil {
			return err
		}
		if h.NextOffset() > p.next {
			return overlap(w.pos, h.NextOffset(), p.next)
		}
		if err := checkEpoch(h, w.pos, s.view.epochs); err != nil {
			return err
		}
		if err := s.checkTransaction(p, &w, h); err != nil {
			return err
		}
		w.pos, s.next, s.largest = w.pos+size, h.NextOffset(), max(s.largest, timestampOf(h))
	}
	if w.done() && p.rolled && p.found {
		return s.checkTimeIndex(p, f)
	}
	return nil
}

// checkTimeIndex rebuilds an index that was found at Open if retention would go by a wrong timestamp.
func (s *Scrubber) checkTimeIndex(p piece, f env.File) error {
	indexed, _, err := s.view.largest(p, f)
	if err != nil || indexed == s.largest {
		return err
	}
	return s.view.withoutIndex(p, f, errIndex)
}

// checkTransaction requires an index entry for each abort marker that ends a transaction with records.
func (s *Scrubber) checkTransaction(p piece, w *walker, h record.Batch) error {
	if !h.IsTransactional() || h.BaseOffset() < s.view.start {
		return nil
	}
	first, open := s.open[h.ProducerID()]
	if !h.IsControl() {
		if !open && h.NumRecords() > 0 {
			s.open[h.ProducerID()] = h.BaseOffset()
		}
		return nil
	}
	delete(s.open, h.ProducerID())
	b, err := w.whole(int64(h.Length()))
	if b == nil || !open {
		return err
	}
	if commit, _, ok := b.Marker(); commit || !ok {
		return nil
	}
	var t format.AbortedTxn
	if p.aborted.Load() > 0 {
		_, err = p.eachAborted(h.BaseOffset(), func(found format.AbortedTxn) bool { t = found; return false })
	}
	if err != nil || t.ProducerID == h.ProducerID() && t.LastOffset == h.BaseOffset() && t.FirstOffset <= first {
		return err
	}
	return &Corruption{
		File: p.path(txnIndexSuffix), Offset: first,
		Reason: fmt.Sprintf("the transaction aborted at offset %d is missing", h.BaseOffset()),
	}
}

// InTxnIndex reports whether the corrupt file is a transaction index, which can be rebuilt from the log.
func (c *Corruption) InTxnIndex() bool { return path.Ext(c.File) == txnIndexSuffix }

// missingFile turns the error for a deleted segment or transaction index into a *Corruption: the disk has not failed.
func (v *View) missingFile(err error) error {
	var failure *fs.PathError
	if !errors.Is(err, fs.ErrNotExist) || !errors.As(err, &failure) {
		return err
	}
	base, suffix, _ := parseOffsetName(path.Base(failure.Path))
	if !slices.Contains([]string{logSuffix, txnIndexSuffix}, suffix) {
		return err
	}
	return &Corruption{
		File: v.dir + "/" + offsetName(base, suffix), Segment: base, Offset: max(base, v.start),
		Reason: "the file is missing",
	}
}
