package actors_test

import (
	"testing"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
)

// The host application's actors exist before any test creates a System.
var hostSystem, hostActors = func() (system *actor.ActorSystem, pids []*actor.PID) {
	system = actor.NewActorSystem()
	for range 100 {
		pids = append(pids, system.Root.Spawn(actor.PropsFromFunc(func(actor.Context) {})))
	}
	return system, pids
}()

func startAndShutDown(t *testing.T) {
	if err := actors.NewSystem(actors.Config{Env: osenv.New(), Workers: 2}).Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestNewSystemKeepsTheHostsActors(t *testing.T) {
	startAndShutDown(t)
	for _, pid := range hostActors {
		if _, ok := hostSystem.ProcessRegistry.GetLocal(pid.Id); !ok {
			t.Fatalf("the host's registry has lost actor %s", pid.Id)
		}
	}
}

func TestNewSystemAllocatesASmallRegistry(t *testing.T) {
	if n := testing.AllocsPerRun(5, func() { startAndShutDown(t) }); n > 3000 {
		t.Errorf("a system takes %.0f allocations, want at most 3000", n)
	}
}
