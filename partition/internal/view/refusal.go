package view

import "time"

// A log stays online when the operating system refuses a write for lack of space, quota, inodes or descriptors, so the
// metadata does not show that its producers fail. The handle keeps the last refusal for health checks.

// RefusalShown is how long a refusal counts if no write follows. Producers retry much sooner.
const RefusalShown = 30 * time.Second

// WriteRefusal is an append or a flush that was refused.
type WriteRefusal struct {
	Err   error
	At    time.Duration // monotonic
	Flush bool          // appends can succeed while flushes are refused, and the reverse
}

// WriteRefusal returns why this leader's last write was refused, or nil. now is monotonic.
func (h *Handle) WriteRefusal(now time.Duration) error {
	if r := h.internal.Refusal.Load(); r != nil && now-r.At < RefusalShown && h.View().Leader {
		return r.Err
	}
	return nil
}
