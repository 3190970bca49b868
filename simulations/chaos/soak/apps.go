package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// apps are the applications that write and read the topics of the ledger. They run on one cluster at a time.
type apps struct {
	w *world
	// gate is held shared for each write, and exclusively while the writers pause.
	gate      sync.RWMutex
	paused    bool
	schemaID  atomic.Int64
	received  map[string]*received // by group
	totals    map[string]total     // of the settled orders, by account
	due       []int64              // the settled orders that the groups have yet to be checked for
	committed int                  // records in the whole run
	running   *generation
}

// generation is the applications from one start to the next stop.
type generation struct {
	*apps
	cluster *cluster
	ctx     context.Context
	cancel  context.CancelFunc
	done    sync.WaitGroup
	crashed atomic.Bool // errors are expected
	// stoppers and killers end those that are no goroutine of done.
	stoppers, killers []func()
	actors            bool
}

// received has the IDs that a group has received since the last check.
type received struct {
	mu  sync.Mutex
	ids map[int64]bool
}

func (r *received) add(id int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ids[id] = true
}

func (w *world) newApps() *apps {
	a := &apps{w: w, received: map[string]*received{}, totals: map[string]total{}}
	for _, group := range []string{"java", "librdkafka", "workers"} {
		a.received[group] = &received{ids: map[int64]bool{}}
	}
	return a
}

// useSchema has the writers use the latest schema.
func (a *apps) useSchema() {
	a.w.await(commands, "the registry lacks the new schema", func() error {
		var latest struct{ ID, Version int }
		err := a.w.prod.getJSON(registryPort, "/subjects/"+orders+"-value/versions/latest", &latest)
		if err != nil || latest.Version != a.w.declared.schema {
			return fmt.Errorf("it has version %d: %w", latest.Version, err)
		}
		a.schemaID.Store(int64(latest.ID))
		return nil
	})
}

func (a *apps) start(c *cluster) {
	a.w.script.line("# the applications start on %s", c.name)
	g := &generation{apps: a, cluster: c, actors: !c.old}
	g.ctx, g.cancel = context.WithCancel(a.w.ctx)
	a.running = g
	g.done.Go(g.produce)
	g.done.Go(g.transact)
	g.done.Go(g.work)
	g.startJava()
	g.startLibrdkafka()
	g.startStreams()
	if g.actors {
		g.startActors()
	}
	a.resume()
}

// pause returns when every write has its result and no transaction is open.
func (a *apps) pause() {
	if !a.paused {
		a.gate.Lock()
		a.paused = true
	}
	a.w.await(health, "producers do not get their responses", func() error {
		if n := a.w.ledger.InFlight(); n > 0 {
			return fmt.Errorf("%d records are in flight", n)
		}
		return nil
	})
}

func (a *apps) resume() {
	if a.paused {
		a.paused = false
		a.gate.Unlock()
	}
}

// stop ends the applications cleanly, wherever the consumers are.
func (a *apps) stop() {
	a.pause()
	a.end(a.running.stoppers)
}

// crash ends the applications of a cluster that is gone.
func (a *apps) crash() {
	a.running.crashed.Store(true)
	a.end(a.running.killers)
	a.pause()
}

func (a *apps) end(enders []func()) {
	g := a.running
	a.w.script.line("# the applications stop")
	a.running = nil
	g.cancel()
	together(append(enders, g.done.Wait)...)
}

// complain reports an error that an application should not have seen.
func (g *generation) complain(format string, args ...any) {
	if !g.crashed.Load() {
		g.w.report(health, format, args...)
	}
}

// writing calls write at an interval, except while the writers pause.
func (a *apps) writing(ctx context.Context, interval time.Duration, write func()) {
	every(ctx, interval, func() {
		if a.gate.TryRLock() {
			defer a.gate.RUnlock()
			write()
		}
	})
}
