package cache

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Reader says who reads remote records, and how.
type Reader struct {
	// Name identifies what gets a fair share, such as a connection. Readers without one have one share per topic.
	Name string
	// Strict says that it discards a first batch that exceeds its limit.
	Strict bool
	// Revisits says that it may use only the beginning of what it reads, and return for the rest.
	Revisits bool
	// Relocates says that it locates what it has read once more, which must then still be there.
	Relocates bool
}

// Query asks for whole batches, as storage.View.Locate does. UpTo is exclusive.
type Query struct {
	Offset, UpTo int64
	MaxBytes     int
	// Records skips batches that compaction has emptied.
	Records bool
	// Committed says that a call of Aborted follows.
	Committed bool
	// Again marks the second lookup of a reader that Relocates.
	Again  bool
	Reader Reader
}

// Locate returns batches of one chunk. The span is empty if the head has none for the query; emptied is then the last
// offset of the last batch that was skipped, or -1. Errors are ErrPending and those that bucket.KindOf classifies.
func (c *Cache) Locate(h *tiering.Head, q Query) (span storage.Span, emptied int64, err error) {
	c.lock()
	en, emptied, err := c.access(h, q).find(q)
	c.unlock()
	if en == nil || err != nil {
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
	if !q.Reader.Strict || span.Len <= q.MaxBytes {
		c.noteRead(h, en, q, span)
	}
	return span.Of(f), -1, nil
}

// access returns that for a query. A second lookup claims no chunk that is there. The caller holds the lock.
func (c *Cache) access(h *tiering.Head, q Query) access {
	a := access{Cache: c, head: h}
	if q.Again {
		if _, _, err := a.find(q); err == nil {
			return a
		}
	}
	a.by = c.reader(h, readerID{name: q.Reader.Name})
	return a
}

// noteRead counts a read of a chunk, and reads ahead for a reader that is more than a single lookup.
func (c *Cache) noteRead(h *tiering.Head, en *entry, q Query, span storage.Span) {
	c.lock()
	defer c.unlock()
	if q.Again {
		c.unpin(en)
		return
	}
	a := c.access(h, q)
	if q.Committed {
		en.pin.add(a.by.seenAt)
	}
	if q.Reader.Relocates {
		en.pin.add(a.by.seenAt)
	}
	en.reads++
	en.revisited = en.revisited || q.Reader.Revisits
	finished := span.NextOffset >= min(en.index.recordsEnd, q.UpTo)
	a.consume(en, span.Len, finished)
	if en.window > 0 && (en.reads > 1 || finished || en.depth > 0) {
		a.readAhead(en, q.UpTo)
	}
	if finished && en.depth >= scanBytes {
		en.depth = 0
		c.passed = append(c.passed, en)
		c.changed = true
	}
}

func (a access) consume(en *entry, bytes int, finished bool) {
	if a.by != nil {
		en.consume(a.by, int64(bytes), finished)
		a.offer(en)
	}
}

func (c *Cache) unpin(en *entry) {
	en.pin.count--
	c.offer(en)
}

// offer tells the actor if a chunk can make room for those that wait.
func (c *Cache) offer(en *entry) { c.changed = c.changed || en.isIdle() && c.schedule.queued > 0 }

// find returns the first chunk that has something for a query, or nil. Errors are as of chunkAt. It reads no file.
func (a access) find(q Query) (_ *entry, emptied int64, err error) {
	emptied = -1
	for offset := q.Offset; offset < q.UpTo; {
		skipped, known := a.gaps[gapKey{a.head.Partition, offset}]
		if !known || skipped.under != a.keyAt(offset) || !q.Records && offset < skipped.batchesEnd {
			en, err := a.chunkAt(offset)
			if err != nil {
				return en, -1, err
			}
			if offset < en.index.recordsEnd || !q.Records && offset < en.index.batchesEnd {
				return en, emptied, nil
			}
			skipped = gap{a.keyAt(offset), en.index.batchesEnd, en.extent.End}
			remember(a.gaps, gapKey{a.head.Partition, offset}, skipped)
			a.consume(en, 0, true)
		}
		if offset < skipped.batchesEnd {
			emptied = min(skipped.batchesEnd, q.UpTo) - 1
		}
		offset = skipped.end
	}
	return nil, emptied, nil
}

type gapKey struct {
	partition protocol.TopicPartition
	offset    int64
}

// gap is the end of a chunk from which compaction has removed all records.
type gap struct {
	under           key // see keyAt
	batchesEnd, end int64
}

// keyAt identifies the head's extent with an offset, and so all that is below it.
func (a access) keyAt(offset int64) key {
	if i := tiering.Find(a.head.Extents, offset); i < len(a.head.Extents) {
		return keyOf(a.head.Extents[i])
	}
	return key{}
}

// remember keeps what a lookup has learned from a chunk. A repeated lookup would otherwise need all its chunks at once,
// which may not fit.
func remember[K comparable, V any](results map[K]V, k K, v V) {
	if len(results) >= chunksMax {
		clear(results)
	}
	results[k] = v
}

// Aborted lists the aborted transactions with records in [from, upTo), a range that Locate has just returned.
func (c *Cache) Aborted(h *tiering.Head, from, upTo int64) (found []format.AbortedTxn, err error) {
	c.lock()
	defer c.unlock()
	// The span is of the last chunk in the range. The others have no records for it.
	en, err := c.access(h, Query{Offset: upTo - 1, UpTo: upTo, Again: true}).chunkAt(upTo - 1)
	if err != nil {
		return nil, err
	}
	c.unpin(en)
	for _, t := range en.index.aborted {
		if t.LastOffset >= from && t.FirstOffset < upTo {
			found = append(found, t)
		}
	}
	return found, nil
}
