package cache

import (
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Query asks for whole batches, as storage.View.Locate does. UpTo is exclusive.
type Query struct {
	Offset, UpTo int64
	MaxBytes     int
	// Records skips batches that compaction has emptied.
	Records bool
}

// Locate returns batches of one chunk. The span is empty if the head has none for the query; emptied is then the last
// offset of the last batch that was skipped, or -1. Errors are ErrPending and those that bucket.KindOf classifies.
func (c *Cache) Locate(h *tiering.Head, q Query) (span storage.Span, emptied int64, err error) {
	en, emptied, err := c.find(h, q)
	if en == nil {
		return span, emptied, err
	}
	f, err := c.open(en)
	if err != nil {
		return span, -1, err
	}
	if span, err = en.index.locate(f, q); err != nil || span.Len == 0 {
		_ = f.Close()
		if err != nil { // it was only read
			c.discard(en)
		}
		return storage.Span{}, emptied, err
	}
	c.noteRead(h, en, span.NextOffset, q.UpTo)
	return span.Of(f), -1, nil
}

// find returns the first chunk that has something for a query, or nil. It reads no file.
func (c *Cache) find(h *tiering.Head, q Query) (_ *entry, emptied int64, err error) {
	c.lock()
	defer c.unlock()
	emptied = -1
	for offset := q.Offset; offset < q.UpTo; {
		en, err := c.chunkAt(h, offset)
		if err != nil {
			return nil, -1, err
		}
		x := en.index
		if offset < x.recordsEnd || !q.Records && offset < x.batchesEnd {
			return en, emptied, nil
		}
		if offset < x.batchesEnd {
			emptied = min(x.batchesEnd, q.UpTo) - 1
		}
		offset = en.extent.End
	}
	return nil, emptied, nil
}

// Aborted lists the aborted transactions with records in [from, upTo), a range that Locate has just returned.
func (c *Cache) Aborted(h *tiering.Head, from, upTo int64) (found []format.AbortedTxn, err error) {
	c.lock()
	defer c.unlock()
	// The span is of the last chunk in the range. The others have no records for it.
	en, err := c.chunkAt(h, upTo-1)
	if err != nil {
		return nil, err
	}
	for _, t := range en.index.aborted {
		if t.LastOffset >= from && t.FirstOffset < upTo {
			found = append(found, t)
		}
	}
	return found, nil
}
