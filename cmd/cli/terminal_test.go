//go:build linux

package cli

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestAnInterruptEndsAQuestion(t *testing.T) {
	for _, c := range []struct {
		line, asks string
	}{
		{"connect offsets a --reset", "[y/N]"},
		{"user create a", "Password: "},
		{"topic list --user a", "Password of a: "},
		{"user create a", ""},
		{"connect create -", ""},
	} {
		far, near := pipe(t, true)
		ctx, interrupt := context.WithCancel(t.Context())
		term := shell.Terminal{In: far, InTTY: true, ErrTTY: true, Out: io.Discard, Getenv: home{}.get}
		term.Err = writerFunc(func(said []byte) {
			if strings.Contains(string(said), c.asks) {
				interrupt()
			}
		})
		if c.asks == "" {
			term.In = readerFunc(func(b []byte) (int, error) { interrupt(); return far.Read(b) })
		}
		done := make(chan int, 1)
		go func() { done <- run(ctx, term, splitWords(c.line)) }()
		select {
		case code := <-done:
			if code != shell.ExitInterrupted {
				t.Errorf("%s: exit %d", c.line, code)
			}
		case <-time.After(testkit.Timeout):
			t.Errorf("%s waits on", c.line)
		}
		interrupt()
		near.Close()
		far.Close()
	}
}
