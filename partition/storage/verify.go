package storage

import (
	"errors"
	"fmt"
	"math"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// verify makes sure that every batch of the span was appended or passed its CRC lately. The span is cut before the first one that fails; a
// *Corruption if that is its first.
func (p piece) verify(f env.File, span *Span, epochs format.Epochs) error {
	generation := p.file.files.generation.Load()
	pos, end := span.Pos, span.Pos+int64(span.Len)
	for pos < end {
		if to := p.checked.covered(generation, pos); to > pos {
			pos = to
			continue
		}
		good, err := p.verifyRun(f, pos, end, epochs)
		if err == nil {
			pos = good
			continue
		}
		var d *damage
		if !errors.As(err, &d) {
			return err
		}
		if good == span.Pos {
			return p.corrupt(err, span.FirstOffset)
		}
		return p.cutSpan(f, span, good)
	}
	return nil
}

// verifyRun checks batches from pos on until end or a range that is verified already, and returns how far it came. A base offset is
// not covered by the CRC: what guards it is that offsets ascend. Of two batches that overlap either may be the wrong one.
func (p piece) verifyRun(f env.File, pos, end int64, epochs format.Epochs) (int64, error) {
	w := walkBodies(f, pos, p.size)
	defer w.close()
	generation := p.file.files.generation.Load()
	defer func() { p.checked.add(generation, extent{pos, w.pos}) }()
	var header [record.HeaderSize]byte
	before, next := pos, p.base // where the batch before begins, and the offset after it
	for w.pos < end && p.checked.covered(generation, w.pos) == w.pos {
		h, size, err := w.checked(p.base, &header)
		if err != nil {
			return w.pos, err
		}
		if h.BaseOffset() < next {
			w.pos = before
			return before, overlap(before, next, h.BaseOffset())
		}
		if err := checkEpoch(h, w.pos, epochs); err != nil {
			return w.pos, err
		}
		before, w.pos, next = w.pos, w.pos+size, h.NextOffset()
	}
	follows, err := p.offsetAt(&w)
	if err != nil {
		return w.pos, err
	}
	if follows < next {
		w.pos = before
		return before, overlap(before, next, follows)
	}
	return w.pos, nil
}

// offsetAt is the base offset of the batch where w is, or the end of the segment; the largest if it cannot be known.
func (p piece) offsetAt(w *walker) (int64, error) {
	if w.done() {
		return p.next, nil
	}
	h, _, err := w.header(0)
	var d *damage
	switch {
	case errors.As(err, &d):
		return math.MaxInt64, nil
	case err != nil:
		return 0, err
	}
	return h.BaseOffset(), nil
}

// overlap is the damage of a batch at pos that ends where the next one, or the next segment, has begun already.
func overlap(pos, next, follows int64) *damage {
	return &damage{pos, fmt.Sprintf("the batch ends at offset %d, but the next one begins at %d", next-1, follows)}
}

// checkEpoch holds the leader epoch of a batch at pos, which no CRC covers either, to the history of the log. A wrong one would have followers cut their
// logs in the wrong place, and consumers wait for a leader that there never was.
func checkEpoch(h record.Batch, pos int64, epochs format.Epochs) error {
	if want, got := epochs.At(h.BaseOffset()), h.LeaderEpoch(); want != got && want != format.NoEpoch && got != format.NoEpoch {
		return &damage{pos, fmt.Sprintf("the batch at offset %d has leader epoch %d, but %s has %d (if that file is wrong, remove it while the node is stopped; it will be rebuilt)", h.BaseOffset(), got, epochsName, want)}
	}
	return nil
}

// cutSpan ends the span at pos, a batch boundary within it.
func (p piece) cutSpan(f env.File, span *Span, pos int64) error {
	w := walkHeaders(f, span.Pos, pos)
	defer w.close()
	for !w.done() {
		h, size, err := w.header(p.base)
		if err != nil {
			return p.corrupt(err, span.FirstOffset)
		}
		span.NextOffset = h.NextOffset()
		w.pos += size
	}
	span.Len = int(pos - span.Pos)
	return nil
}

// Scrubbed is what a Scrub read.
type Scrubbed struct {
	Batches int
	Bytes   int64
	// Gaps counts the places where offsets do not continue. Compaction makes them; without it, batches or a segment are missing.
	Gaps int
}

// Scrub reads the whole log again and checks every batch, whatever was verified before: the only way to find bytes that rotted on
// the disk after this process had them in memory. progress, if set, is called with the bytes read so far and ends the scrub by
// returning false. ErrCorrupt at the first damage; ErrStale after a truncation. Blocks for as long as the disk takes: run it off the
// actor.
func (v *View) Scrub(progress func(bytes int64) bool) (Scrubbed, error) {
	var r Scrubbed
	next := int64(-1)
	v = v.current()
	for i := range v.segments() {
		p := v.piece(i)
		f, err := p.file.pin()
		if v.outdated(err) {
			return v.Scrub(progress)
		}
		if errors.Is(err, errGone) {
			continue // retention was faster
		}
		if err != nil {
			return r, v.readError(err)
		}
		more, err := v.scrubSegment(p, f, &next, &r, progress)
		p.file.unpin()
		if err != nil || !more {
			return r, v.readError(err)
		}
	}
	return r, nil
}

func (v *View) scrubSegment(p piece, f env.File, next *int64, r *Scrubbed, progress func(int64) bool) (more bool, err error) {
	w := walkBodies(f, 0, p.size)
	defer w.close()
	var header [record.HeaderSize]byte
	for !w.done() {
		h, size, err := w.checked(max(p.base, *next), &header)
		if err == nil {
			err = checkEpoch(h, w.pos, v.epochs)
		}
		if err != nil {
			return false, p.corrupt(err, max(p.base, *next))
		}
		if *next >= 0 && h.BaseOffset() != *next {
			r.Gaps++
		}
		*next = h.NextOffset()
		w.pos += size
		r.Batches++
		r.Bytes += size
		if progress != nil && !progress(r.Bytes) {
			return false, nil
		}
	}
	return true, nil
}
