//go:build !linux

package osenv

import "time"

// wakeAfter is needed only where the runtime's poller rounds its timeout to milliseconds.
func wakeAfter(time.Duration) {}
