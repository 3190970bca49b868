package storage

import (
	"errors"
	"math"
	"path"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// BatchID identifies a batch without its records. The zero value is no batch.
type BatchID struct {
	Offset, Next int64
	Epoch        int32
	CRC          uint32
}

// IDOf reads the ID from the header of a batch.
func IDOf(b record.Batch) BatchID {
	return BatchID{b.BaseOffset(), b.NextOffset(), b.LeaderEpoch(), b.CRC()}
}

// SetAsideContent summarises a copy.
type SetAsideContent struct {
	TopicName string // empty if the copy does not say
	Bytes     int64  // of its segments
	Start     int64  // base of its first segment
	Last      BatchID
}

// Content reads the end of the copy. Blocks.
func (c SetAsideCopy) Content(fsys env.FS) (out SetAsideContent, err error) {
	d, err := listSegments(fsys, c.Dir)
	if err != nil || len(d.found) == 0 {
		return out, err
	}
	if m, err := ReadPartitionMetadata(fsys, c.Dir); err == nil {
		out.TopicName = m.TopicName
	}
	for _, s := range d.found {
		out.Bytes += s.size
	}
	out.Start = d.found[0].base
	note := func(b BatchID) { out.Last = b }
	for i := len(d.found) - 1; i >= 0 && out.Last.Next == 0 && err == nil; i-- {
		if err = d.eachIntact(i, math.MaxInt64, note); err == nil && out.Last.Next == 0 {
			err = d.eachIntact(i, 0, note) // the last batches are corrupt
		}
	}
	return out, err
}

// Split returns the last intact batch for which before is true, and the one after it. It reads segments from the last
// one back. Blocks.
func (c SetAsideCopy) Split(fsys env.FS, before func(BatchID) bool) (last, next BatchID, err error) {
	d, err := listSegments(fsys, c.Dir)
	for i := len(d.found) - 1; i >= 0 && last.Next == 0 && err == nil; i-- {
		var first BatchID // after last, in this segment
		err = d.eachIntact(i, 0, func(b BatchID) {
			if first.Next == 0 && before(b) {
				last = b
			} else if first.Next == 0 {
				first = b
			}
		})
		if first.Next != 0 {
			next = first
		}
	}
	return last, next, err
}

func (d segmentFiles) eachIntact(i int, from int64, f func(BatchID)) error {
	s, err := d.salvage(i, from)
	if err != nil {
		return err
	}
	defer s.release()
	for {
		h, _, err := s.advance()
		if h == nil {
			return err
		}
		f(IDOf(h))
	}
}

// Cursor is a position in a copy. The zero value is its start.
type Cursor = status.SetAsideCursor

// SetAsideChunk is a part of a copy.
type SetAsideChunk = status.SetAsideChunk

// Read returns the intact batches from a cursor on that end after the offset from, reading about maxBytes. Blocks.
func (c SetAsideCopy) Read(fsys env.FS, from int64, at Cursor, maxBytes int64) (out SetAsideChunk, err error) {
	d, err := listSegments(fsys, c.Dir)
	if err != nil || len(d.found) == 0 {
		return out, err
	}
	i := d.at(max(from, at.Segment))
	s, err := d.salvage(i, 0)
	if err != nil {
		return out, err
	}
	defer s.release()
	if d.found[i].base == at.Segment {
		s.pos = min(max(at.Byte, 0), s.end)
	}
	for until := s.pos + maxBytes; s.pos < until; {
		began := s.pos
		s.epoch = format.NoEpoch // as at a cursor
		h, pos, err := s.advance()
		out.CorruptBytes += pos - began
		if h == nil {
			if i+1 < len(d.found) {
				out.Next = &Cursor{Segment: d.found[i+1].base}
			}
			return out, err
		}
		if h.NextOffset() > from {
			out.Batches = append(out.Batches, make([]byte, h.Length())...)
			if _, err := readFull(s.f, out.Batches[len(out.Batches)-h.Length():], pos); err != nil {
				return out, err
			}
		}
	}
	out.Next = &Cursor{Segment: d.found[i].base, Byte: s.pos}
	return out, nil
}

// Trim deletes the segments that end at or below an offset. Blocks.
func (c SetAsideCopy) Trim(fsys env.FS, offset int64) error {
	d, err := listSegments(fsys, c.Dir)
	for _, s := range d.found[:d.at(offset)] {
		for _, suffix := range segmentSuffixes {
			err = errors.Join(err, ignoreMissing(fsys.Remove(path.Join(c.Dir, offsetName(s.base, suffix)))))
		}
	}
	return err
}
