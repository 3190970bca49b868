package logpair

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
)

// Check is a range of a partition to compare.
type Check struct {
	*Logs
	follows            bool // the copy was not cut over
	first, Stable, end int64
	keys               bool // compare the live keys even if the batches are equal
}

// Verifier compares logs concurrently, and reports its progress in offsets.
type Verifier struct {
	Report func(done, total int64)
	keys   sync.Mutex // one table of keys is in memory at a time

	mu          sync.Mutex
	done, total int64
}

// NoCutover is the cutover offset of a copy that still follows its source.
const NoCutover int64 = math.MaxInt64

// Plan selects the offsets that both logs have, from an offset up to the cutover. Plan all checks before the first.
func (v *Verifier) Plan(n *Logs, from, cutover int64) Check {
	c := Check{Logs: n, follows: cutover == NoCutover}
	c.first = max(from, n.Source.Start, n.Target.Start)
	c.end = min(cutover, n.Source.End, n.Target.End)
	c.Stable = min(c.end, n.Source.Stable, n.Target.Stable)
	c.keys = !n.TargetLog.Topic.Deletes() && n.Target.Start < n.Source.Start && from < n.Source.Start
	v.total += max(0, c.end-c.first)
	return c
}

func (v *Verifier) advance(offsets int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.done += offsets
	if v.Report != nil {
		v.Report(min(v.done, v.total), v.total)
	}
}

// Mismatch is a difference between two logs, as opposed to a failure to read them.
type Mismatch string

func (m Mismatch) Error() string { return string(m) }

func mismatchf(format string, args ...any) error { return Mismatch(fmt.Sprintf(format, args...)) }

func (v *Verifier) Compare(ctx context.Context, c Check) error {
	if c.Err != nil {
		return c.Err
	} else if c.follows && c.Source.End < c.Target.End {
		return c.Divergence(ctx)
	}
	compacted, err := v.batches(ctx, c)
	if err != nil || !c.follows || !c.Compacts() || !compacted && !c.keys {
		return err
	}
	v.keys.Lock()
	defer v.keys.Unlock()
	return c.liveKeys(ctx)
}

// batches reads both logs side by side, and reports whether compaction may have made their keys differ.
func (v *Verifier) batches(ctx context.Context, c Check) (compacted bool, _ error) {
	source, target := c.SourceLog.Read(c.first, c.end), c.TargetLog.Read(c.first, c.end)
	a, errA := source.Next(ctx)
	b, errB := target.Next(ctx)
	for done := c.first; (a != nil || b != nil) && errA == nil && errB == nil; {
		alone, side := a, c.SourceLog.Cluster.Name
		switch {
		case b == nil || a != nil && a.LastOffset() < b.BaseOffset():
			a, errA = source.Next(ctx)
		case a == nil || b.LastOffset() < a.BaseOffset():
			alone, side = b, c.TargetLog.Cluster.Name
			b, errB = target.Next(ctx)
		default:
			result := CompareBatches(a, b)
			if result == Different && regrouped(a, b) {
				gaps, err := c.records(ctx, done, c.end)
				v.advance(c.end - done)
				return compacted || gaps || source.Gaps, err
			}
			if result == Different || result == Cleaned && !c.Compacts() {
				return false, mismatchf("the batches at offset %d differ", a.BaseOffset())
			}
			v.advance(a.NextOffset() - done)
			compacted, done = compacted || result == Cleaned, a.NextOffset()
			a, errA = source.Next(ctx)
			b, errB = target.Next(ctx)
			continue
		}
		if alone.NumRecords() > 0 && alone.LastOffset() >= max(source.Start, target.Start) {
			compacted = true
			if !c.Compacts() {
				return false, mismatchf("only the %s has offsets %d to %d", side, alone.BaseOffset(),
					alone.LastOffset())
			}
		}
	}
	// A gap in both logs may have held the tombstone of a key from before the range.
	resumed := c.first > max(c.Source.Start, c.Target.Start)
	return compacted || resumed && source.Gaps, cmp.Or(errA, errB)
}
