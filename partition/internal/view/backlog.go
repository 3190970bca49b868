package view

import (
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
)

const (
	// backlogBytesMax is the weight of a full backlog.
	backlogBytesMax = actors.MailboxBytes
	// backlogWeightMin is what a small batch weighs. It leaves half of the mailbox to other messages.
	backlogWeightMin = 2 * backlogBytesMax / actors.MailboxMessages
)

// Backlog counts the batches that Kafka connections have sent to a partition and that it has not released. They pass
// the bounds of its mailbox (protocol.Produce.Reserved), so their senders wait while the backlog is full. Any goroutine
// may use it. Times are monotonic.
type Backlog struct {
	added, released atomic.Int64 // total weights
	observed        atomic.Pointer[backlogProgress]
}

// backlogProgress is a value of Backlog.released, and when it was first observed.
type backlogProgress struct {
	released int64
	since    time.Duration
}

// Add counts a batch of the given size until Release.
func (b *Backlog) Add(bytes int) { b.added.Add(int64(max(bytes, backlogWeightMin))) }

// Release ends Add.
func (b *Backlog) Release(bytes int) { b.released.Add(int64(max(bytes, backlogWeightMin))) }

// Full reports whether a sender must take a Ticket and wait.
func (b *Backlog) Full() bool { return b.added.Load()-b.released.Load() >= backlogBytesMax }

// Ticket marks the current end of the backlog.
func (b *Backlog) Ticket() int64 { return b.added.Load() }

// Admits reports whether a waiting sender may go on. It waits at most for what was ahead of it, so other senders cannot
// starve it.
func (b *Backlog) Admits(ticket int64) bool { return !b.Full() || b.released.Load() >= ticket }

// Stalled is for how long a full backlog has been observed without a release.
func (b *Backlog) Stalled(now time.Duration) time.Duration {
	last, released := b.observed.Load(), b.released.Load()
	if last == nil || last.released != released {
		b.observed.CompareAndSwap(last, &backlogProgress{released, now})
		return 0
	}
	return now - last.since
}
