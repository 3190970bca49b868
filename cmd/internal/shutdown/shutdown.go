// Package shutdown has the signals that end a long-running command, and the time that it gets to stop.
package shutdown

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// Timeout bounds a clean stop. The next start recovers whatever is not flushed by then, as after a crash.
const Timeout = 30 * time.Second

// Hangups lets the process outlive its terminal and the reader of its log: a write to a closed pipe fails instead of
// ending the process. SIGHUP goes to the channel from now on, because a closing terminal sends it more than once.
func Hangups() <-chan os.Signal {
	signal.Ignore(syscall.SIGPIPE)
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c
}

// UntilHangup is ctx until the terminal closes, unless SIGHUP was to be ignored (nohup).
func UntilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	ignored := signal.Ignored(syscall.SIGHUP)
	c := Hangups()
	if ignored {
		signal.Ignore(syscall.SIGHUP)
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-c:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
