package table

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// rewriteWait is how long a rewrite waits for those of other tables, before it is left to the next maintenance.
	rewriteWait = 2 * time.Second
	// A sweep reads the files of all snapshots. It is long with more than shortSweep of them, and longSweepsMax run at
	// once, so that a restart does not keep all tables from their records.
	shortSweep    = 16
	longSweepsMax = 4
)

// Maintenance bounds what the maintenance of several tables takes at once. It is safe for concurrent use.
type Maintenance struct {
	limit            int64
	rewrites, sweeps *semaphore.Weighted
	bytes            atomic.Int64
}

// NewMaintenance lets rewrites take some bytes of memory together. A larger one runs alone.
func NewMaintenance(limit int64) *Maintenance {
	return &Maintenance{
		limit: limit, rewrites: semaphore.NewWeighted(limit), sweeps: semaphore.NewWeighted(longSweepsMax),
	}
}

// Bytes returns the memory of the running rewrites.
func (m *Maintenance) Bytes() int64 { return m.bytes.Load() }

// beginRewrite returns nil if the rewrite cannot run now. m may be nil.
func (m *Maintenance) beginRewrite(ctx context.Context, bytes int64) (end func()) {
	if m == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, rewriteWait)
	defer cancel()
	if m.rewrites.Acquire(ctx, min(bytes, m.limit)) != nil {
		return nil
	}
	m.bytes.Add(bytes)
	return func() {
		m.bytes.Add(-bytes)
		m.rewrites.Release(min(bytes, m.limit))
	}
}

// beginSweep returns nil if the sweep cannot run now. m may be nil.
func (m *Maintenance) beginSweep(snapshots int) (end func()) {
	if m == nil || snapshots <= shortSweep {
		return func() {}
	} else if !m.sweeps.TryAcquire(1) {
		return nil
	}
	return func() { m.sweeps.Release(1) }
}
