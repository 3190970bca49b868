package storage

import (
	"math"
	"slices"
	"sync"
)

// extentsKept bounds what a segment remembers of its verified ranges. At the bound the smallest is forgotten.
const extentsKept = 16

// ForgetChecks makes readers check the CRC of everything in the files again, because bytes can rot on the disk at any
// time. Call it every few minutes. It is safe on any thread.
func (c *Files) ForgetChecks() { c.generation.Add(1) }

// checked tracks which bytes of a segment were appended, or passed their CRC, in the present generation of its Files.
// The readers of the segment share it; no I/O happens under its lock.
type checked struct {
	// appendedIn is the generation of the last append, plus one. It belongs to the owner of the log.
	appendedIn int64

	mu         sync.Mutex
	generation int64
	good       []extent // sorted, disjoint, not touching
}

// extent is the half-open range of bytes [from, to), both batch boundaries.
type extent struct{ from, to int64 }

// appending notes that the bytes from pos on are being appended.
func (c *checked) appending(generation, pos int64) {
	if c.appendedIn != generation+1 {
		c.appendedIn = generation + 1
		c.add(generation, extent{pos, math.MaxInt64})
	}
}

// covered returns the end of the extent that holds pos, or pos if there is none.
func (c *checked) covered(generation, pos int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.good {
		if c.generation >= generation && e.from <= pos && pos < e.to {
			return e.to
		}
	}
	return pos
}

func (c *checked) add(generation int64, e extent) {
	if e.to <= e.from {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.generation < generation {
		c.generation, c.good = generation, nil
	}
	var merged []extent
	for _, old := range c.good {
		if old.to < e.from || e.to < old.from {
			merged = append(merged, old)
			continue
		}
		e = extent{min(e.from, old.from), max(e.to, old.to)}
	}
	at, _ := slices.BinarySearchFunc(merged, e, func(a, b extent) int { return int(a.from - b.from) })
	merged = slices.Insert(merged, at, e)
	if len(merged) > extentsKept {
		smallest := 0
		for i, e := range merged {
			if e.to-e.from < merged[smallest].to-merged[smallest].from {
				smallest = i
			}
		}
		merged = slices.Delete(merged, smallest, smallest+1)
	}
	c.good = merged
}
