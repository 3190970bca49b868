package verify

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/record"
)

// entry is the unit of comparison: a batch or, in a compacted log, a record.
type entry struct {
	first, last int64
	leaderEpoch int32
	checksum    uint64
	key         uint64 // hash of the record's key
	permanent   bool   // compaction removes it only for a newer record of its key
}

// cursor reads one replica. Invariant: entries holds all that the replica has in [start, next).
type cursor struct {
	node                       int32
	start, next, highWatermark int64
	batches                    []byte // fetched, not yet decoded
	entries                    []entry
	done                       bool
}

// fill reads until the cursor has an entry or is at its end.
func (v *comparison) fill(c *cursor) {
	for len(c.entries) == 0 && !c.done && c.next < v.horizon {
		if len(c.batches) > 0 {
			v.decode(c)
			continue
		}
		before := c.next
		v.fetch(c)
		if c.done || len(c.batches) > 0 || c.next > before {
			continue
		}
		c.done = true
		if c.next < v.end {
			v.report(Finding{c.node, Skipped, c.next, v.end - 1, "the replica is behind"})
		}
	}
}

func (v *comparison) fetch(c *cursor) {
	got, err := v.read(c.node, c.next)
	if err != nil {
		v.abandon(c, err)
		return
	}
	c.start, c.next = max(c.start, got.Start), max(c.next, got.Start)
	c.highWatermark, c.batches = got.HighWatermark, got.Batches
	if len(c.batches) == 0 {
		c.next = max(c.next, c.highWatermark)
	} else if _, err := record.Peek(c.batches); err != nil { // the first batch of a response is always complete
		v.abandon(c, errHeader)
	}
}

var errHeader = fmt.Errorf("%w: invalid batch header", record.ErrCorrupt)

// decode checks the next batch and turns it into entries.
func (v *comparison) decode(c *cursor) {
	size, err := record.Peek(c.batches)
	if errors.Is(err, record.ErrShort) {
		c.batches = nil
		return
	}
	b := record.Batch(c.batches)
	if err != nil || b.NextOffset() <= c.next || b.BaseOffset() >= c.highWatermark {
		v.abandon(c, errHeader)
		return
	}
	b, c.batches = b[:size], c.batches[size:]
	switch {
	case b.Verify() != nil:
		c.start = min(b.NextOffset(), c.highWatermark)
		v.report(Finding{c.node, Corrupt, b.BaseOffset(), c.start - 1, "CRC mismatch"})
	case v.compacted:
		c.entries, err = v.records(b)
		if err != nil {
			v.abandon(c, err)
			return
		}
	default:
		c.entries = []entry{{
			first: b.BaseOffset(), last: b.LastOffset(), leaderEpoch: b.LeaderEpoch(), checksum: uint64(b.CRC()),
		}}
	}
	c.next = b.NextOffset()
}
