package actors_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
)

// offloader starts background work that lasts until the channel is closed.
type offloader chan struct{}

func (o offloader) Receive(ctx *actors.Context, msg any) {
	if _, ok := msg.(actors.Started); ok {
		ctx.Offload(func() any { return <-o })
	}
}

// synctest fails the test if a worker is left.
func TestWorkersEndAfterShutdownGaveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		system, work := actors.NewSystem(actors.Config{Env: osenv.New()}), make(offloader)
		if _, err := system.Spawn(actors.Spec{New: func() actors.Actor { return work }}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if system.Shutdown(ctx) == nil {
			t.Error("Shutdown did not report the unfinished work")
		}
		close(work)
	})
}
