package cache

import (
	"fmt"
	"io"
	"sort"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// runBytes is the least distance between the entries of an index.
const runBytes = 8 << 10

// index finds the batches in a chunk's file. It is immutable.
type index struct {
	runs  []run
	bytes int
	// recordsEnd is the offset after the last batch that has records, and batchesEnd that after the last batch.
	recordsEnd, batchesEnd int64
	aborted                []format.AbortedTxn
	pieces                 []piece
}

// run is neighbouring batches that begin within runBytes.
type run struct {
	position           int
	base, maxTimestamp int64
}

func newIndex(c tiering.Chunk) *index {
	x := &index{bytes: len(c.Batches), aborted: c.Aborted}
	for position, b := range c.Each {
		if n := len(x.runs); n == 0 || position-x.runs[n-1].position >= runBytes {
			x.runs = append(x.runs, run{position, b.BaseOffset(), -1})
		}
		x.batchesEnd = b.NextOffset()
		if b.NumRecords() > 0 {
			last := &x.runs[len(x.runs)-1]
			last.maxTimestamp = max(last.maxTimestamp, b.MaxTimestamp())
			x.recordsEnd = b.NextOffset()
		}
	}
	return x
}

// runAt is the last run that begins at or below an offset, or the first.
func (x *index) runAt(offset int64) int {
	return max(0, sort.Search(len(x.runs), func(i int) bool { return x.runs[i].base > offset })-1)
}

// runEnd is the position after a run.
func (x *index) runEnd(i int) int {
	if i+1 < len(x.runs) {
		return x.runs[i+1].position
	}
	return x.bytes
}

// walk passes the batch headers from a position on to visit, until that returns false.
func (x *index) walk(f io.ReaderAt, position int, visit func(position int, header record.Batch) bool) error {
	window := make([]byte, runBytes+record.HeaderSize)
	for position < x.bytes {
		begin, read := position, window[:min(len(window), x.bytes-position)]
		if n, err := f.ReadAt(read, int64(begin)); n < len(read) {
			return fmt.Errorf("reading the remote cache: %w", err)
		}
		for position-begin+record.HeaderSize <= len(read) {
			header := record.Batch(read[position-begin:])
			if size := header.Length(); size < record.HeaderSize || size > x.bytes-position {
				return fmt.Errorf("the remote cache has a batch of %d bytes at position %d", size, position)
			}
			if !visit(position, header) {
				return nil
			}
			position += header.Length()
		}
		if position == begin {
			return fmt.Errorf("the remote cache has an incomplete batch at position %d", position)
		}
	}
	return nil
}

// locate is storage.View.Locate within the chunk, without the span's file.
func (x *index) locate(f io.ReaderAt, q Query) (span storage.Span, err error) {
	err = x.walk(f, x.runs[x.runAt(q.Offset)].position, func(position int, h record.Batch) bool {
		if h.NextOffset() <= q.Offset || q.Records && h.NumRecords() == 0 {
			return true
		}
		if h.BaseOffset() < q.UpTo {
			span.Pos = int64(position)
			span.Len = h.Length()
			span.FirstOffset = h.BaseOffset()
			span.NextOffset = h.NextOffset()
		}
		return false
	})
	if err != nil || span.Len == 0 || span.Len >= q.MaxBytes {
		return span, err
	}
	begin := int(span.Pos)
	limit := begin + min(q.MaxBytes, x.bytes-begin)
	// The run before the last one that begins in bounds fits whole, so walking from there finds the exact end.
	last := sort.Search(len(x.runs), func(i int) bool { return x.runs[i].position > limit || x.runs[i].base >= q.UpTo })
	from := max(begin+span.Len, x.runs[max(0, last-2)].position)
	err = x.walk(f, from, func(position int, h record.Batch) bool {
		fits := h.BaseOffset() < q.UpTo && position+h.Length() <= limit
		if fits {
			span.Len = position + h.Length() - begin
			span.NextOffset = h.NextOffset()
		}
		return fits
	})
	return span, err
}
