package compare

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
)

const (
	bucketCount = 1 << 20
	// heldRowsMax bounds the rows of the differing buckets that one pair of scans compares.
	heldRowsMax = 200_000
)

// Scan visits all rows of a side as they are now, in any order. A digest must cover the key. Row.Key is not used.
type Scan func(ctx context.Context, visit func(Row) error) error

// duplicate is the digest of a key with several rows. It differs from any row.
var duplicate = Digest{1}

// bucket has the rows of both sides whose keys have one hash. sum is 0 if they are equal.
type bucket struct {
	sum  uint64
	rows int64
}

// RunScans is Run for sides that can be read only as a whole; Source and Target are not used. One scan of each sums up
// the rows by the hashes of their keys, and further ones read the rows of the buckets that differ.
func (c *Comparison) RunScans(ctx context.Context, source, target Scan) error {
	c.suspects, c.source, c.target = map[string]*suspect{}, source.lookup, target.lookup
	seed := maphash.MakeSeed()
	indexOf := func(id string) int { return int(maphash.String(seed, id) % bucketCount) }
	buckets := make([]bucket, bucketCount)
	err := source(ctx, func(row Row) error {
		b := &buckets[indexOf(row.ID)]
		b.sum, b.rows = b.sum+binary.LittleEndian.Uint64(row.Digest[:]), b.rows+1
		c.Report.Rows++
		if c.Report.Rows%ChunkRows == 0 {
			c.Progress()
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = target(ctx, func(row Row) error {
		b := &buckets[indexOf(row.ID)]
		b.sum, b.rows = b.sum-binary.LittleEndian.Uint64(row.Digest[:]), b.rows+1
		return nil
	})
	for from, to := 0, 0; from < bucketCount && err == nil; from = to {
		var rows int64
		for ; to < bucketCount && rows < heldRowsMax; to++ {
			if buckets[to].sum != 0 {
				rows += buckets[to].rows
			}
		}
		if rows > 0 {
			err = c.compareScans(ctx, source, target, func(id string) bool {
				i := indexOf(id)
				return from <= i && i < to && buckets[i].sum != 0
			})
		}
	}
	return c.finish(ctx, err)
}

// compareScans makes suspects of the wanted rows that differ.
func (c *Comparison) compareScans(ctx context.Context, source, target Scan, wanted func(id string) bool) error {
	want, err := source.collect(ctx, wanted)
	if err != nil {
		return err
	}
	got, err := target.collect(ctx, wanted)
	if err != nil {
		return err
	}
	for id := range got {
		if _, ok := want[id]; !ok {
			want[id] = Digest{}
		}
	}
	for id, digest := range want {
		if digest == got[id] {
			continue
		}
		if err := c.suspect(ctx, Row{ID: id, Key: []any{id}}); err != nil {
			return err
		}
	}
	return nil
}

var errGrown = errors.New("the table has grown too much during the comparison")

func (s Scan) collect(ctx context.Context, wanted func(id string) bool) (map[string]Digest, error) {
	found := map[string]Digest{}
	return found, s(ctx, func(row Row) error {
		if !wanted(row.ID) {
			return nil
		} else if len(found) > 4*heldRowsMax {
			return errGrown
		}
		if _, again := found[row.ID]; again {
			row.Digest = duplicate
		}
		found[row.ID] = row.Digest
		return nil
	})
}

func (s Scan) lookup(ctx context.Context, keys [][]any) (map[string]Digest, error) {
	wanted := make(map[string]bool, len(keys))
	for _, key := range keys {
		wanted[key[0].(string)] = true
	}
	return s.collect(ctx, func(id string) bool { return wanted[id] })
}
