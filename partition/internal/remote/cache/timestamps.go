package cache

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Stamped is a record's offset and timestamp. Both are -1 for no record.
type Stamped struct{ Offset, Timestamp int64 }

// NoRecord is the result of a search that has found nothing.
var NoRecord = Stamped{-1, -1}

// Search asks for the first record in [From, UpTo) whose timestamp is at least AtLeast. If that is negative, it asks
// for the first one with the highest timestamp.
type Search struct{ From, UpTo, AtLeast int64 }

type searchKey struct {
	key
	Search
}

// search looks for a record by upper bounds of the timestamps: those of pages, chunks and runs.
type search struct {
	Search
	cache     *Cache
	head      *tiering.Head
	reader    readerID
	unpacking record.Unpacking
	latest    bool
	found     Stamped
}

// Search returns a record or NoRecord. Errors are as of Locate.
func (c *Cache) Search(h *tiering.Head, r Reader, u record.Unpacking, q Search) (Stamped, error) {
	s := &search{
		Search: q, cache: c, head: h, reader: readerID{name: r.Name, lookups: true}, unpacking: u,
		latest: q.AtLeast < 0, found: NoRecord,
	}
	err := s.extents(nil, h.Extents)
	return s.found, err
}

// improves reports whether a record, or a range that begins there and has no higher timestamp, can be the result.
func (s *search) improves(r Stamped) bool {
	if s.latest {
		return r.Timestamp > s.found.Timestamp || r.Timestamp == s.found.Timestamp && r.Offset < s.found.Offset
	}
	return r.Timestamp >= s.AtLeast && s.found == NoRecord
}

// each visits the ranges that can have the result, the most promising first.
func (s *search) each(n int, bound func(i int) (b Stamped, end int64), visit func(i int) error) error {
	var order []int
	for i := range n {
		if b, end := bound(i); end > s.From && b.Offset < s.UpTo && s.improves(b) {
			order = append(order, i)
		}
	}
	timestamp := func(i int) int64 { b, _ := bound(i); return b.Timestamp }
	if s.latest {
		slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(timestamp(j), timestamp(i)) })
	}
	for _, i := range order {
		if b, _ := bound(i); s.improves(b) {
			if err := visit(i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *search) extents(list *entry, extents []tiering.Extent) error {
	return s.each(len(extents), func(i int) (Stamped, int64) {
		e := extents[i]
		if e.IsLost() && !s.latest { // skipping it would skip its records silently
			return Stamped{e.Base, e.Uploaded}, e.End
		}
		return Stamped{e.Base, e.MaxTimestamp}, e.End
	}, func(i int) error {
		found, err := s.within(list, extents[i])
		if err == nil && found != NoRecord && s.improves(found) {
			s.found = found
		}
		return err
	})
}

// within returns the result for one extent alone.
func (s search) within(list *entry, e tiering.Extent) (Stamped, error) {
	c, k := s.cache, searchKey{keyOf(e), Search{max(s.From, e.Base), min(s.UpTo, e.End), s.AtLeast}}
	c.lock()
	if found, ok := c.searched[k]; ok {
		c.unlock()
		return found, nil
	}
	a := access{Cache: c, head: s.head, by: c.reader(s.head, s.reader)}
	en, err := a.request(list, e)
	c.unlock()
	if err != nil {
		return NoRecord, err
	}
	s.found = NoRecord
	if en.isList() {
		err = s.extents(en, en.extents)
		return s.found, err
	}
	if err := s.chunk(en); err != nil {
		return NoRecord, err
	}
	c.lock()
	defer c.unlock()
	remember(c.searched, k, s.found)
	a.consume(en, en.index.bytes, true)
	return s.found, nil
}

func (s *search) chunk(en *entry) error {
	f, err := s.cache.open(en)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	x := en.index
	return s.each(len(x.runs), func(i int) (Stamped, int64) {
		end := x.batchesEnd
		if i+1 < len(x.runs) {
			end = x.runs[i+1].base
		}
		return Stamped{x.runs[i].base, x.runs[i].maxTimestamp}, end
	}, func(i int) error {
		batches := make([]byte, x.runEnd(i)-x.runs[i].position)
		if n, err := f.ReadAt(batches, int64(x.runs[i].position)); n < len(batches) {
			s.cache.discard(en)
			return fmt.Errorf("reading the remote cache: %w", err)
		}
		return s.batches(en, batches)
	})
}

var errFound = errors.New("found")

func (s *search) batches(en *entry, batches []byte) error {
	for len(batches) > 0 {
		size, err := record.Peek(batches)
		if err == nil {
			err = record.Batch(batches[:size]).Verify()
		}
		if err != nil {
			s.cache.discard(en)
			return fmt.Errorf("the remote cache is corrupt: %w", err)
		}
		b := record.Batch(batches[:size])
		batches = batches[size:]
		if !s.improves(Stamped{b.BaseOffset(), b.MaxTimestamp()}) {
			continue
		}
		err = b.EachTime(s.unpacking, func(offset, timestamp int64) error {
			if r := (Stamped{offset, timestamp}); offset >= s.From && offset < s.UpTo && s.improves(r) {
				s.found = r
				if !s.latest {
					return errFound
				}
			}
			return nil
		})
		if err != nil && !errors.Is(err, errFound) {
			return err
		}
	}
	return nil
}
