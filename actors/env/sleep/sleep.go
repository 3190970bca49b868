// Package sleep is the cancellable wait between retries or polls. It uses the real clock, so actors use timers instead.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx has ended. It returns false if ctx has ended, even if d has passed too.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
