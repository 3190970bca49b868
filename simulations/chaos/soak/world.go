package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

// patience is how long anything may take that needs no operator. It is less than the retention of the records.
var patience = 150 * time.Second

// A property is what a finding violates.
type property string

const (
	records  property = "records"  // every copy has the acknowledged records
	commands property = "commands" // a runbook works, does what it says, and changes nothing else
	health   property = "health"   // health fails while clients stall, and everything recovers unaided
	secrets  property = "secrets"  // a denied user never reads, and no secret leaks
	leveling property = "growth"   // resources level off
	harness  property = "harness"  // the run itself could not continue
)

// world is everything that a run has started and knows. Only the goroutine of the steps changes it, except where a
// field's type says otherwise.
type world struct {
	options
	ctx   context.Context
	dir   string // of this run
	began time.Time
	rng   *rand.Rand // of the present step
	// firstSize is the number of nodes at the start.
	firstSize int

	site     *site
	script   *script
	planted  *planted
	prod     *cluster
	standby  *cluster // the target of the mirror
	mirror   *daemon
	declared *manifest
	expected state
	ledger   *ledger.Ledger
	apps     *apps
	shop     *shop
	tables   *tables
	watch    *watch
	// applyFlags avoid faults of the last release, during the set-up and before an upgrade.
	applyFlags string
	// keyRotated is when the last rotation of the backup's key ended.
	keyRotated time.Time
	// settled is when the records of the ledger were last judged.
	settled time.Time

	mu       sync.Mutex
	step     string
	findings []string
}

// aborted is the panic that ends a step after a finding.
type aborted struct{}

// report notes a finding. Any goroutine may call it.
func (w *world) report(p property, format string, args ...any) {
	if w.ctx.Err() != nil {
		return // the run was interrupted, or is over
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	finding := fmt.Sprintf("%s [%s] %s: %s", w.clock(), p, w.step, fmt.Sprintf(format, args...))
	w.findings = append(w.findings, finding)
	fmt.Println("FAIL", finding)
}

// fail notes a finding and ends the step.
func (w *world) fail(p property, format string, args ...any) {
	w.report(p, format, args...)
	panic(aborted{})
}

// must ends the step if the run's own machinery has failed.
func (w *world) must(err error) {
	if err != nil {
		w.fail(harness, "%v", err)
	}
}

// attempt runs f, and reports whether it came to its end.
func attempt(f func()) (finished bool) {
	defer func() {
		if cause := recover(); cause != nil && cause != (aborted{}) {
			panic(cause)
		}
	}()
	f()
	return true
}

// together runs functions concurrently, and ends the step afterwards if one of them has failed.
func together(fs ...func()) {
	finished := make(chan bool)
	for _, f := range fs {
		go func() { finished <- attempt(f) }()
	}
	all := true
	for range fs {
		all = <-finished && all
	}
	if !all {
		panic(aborted{})
	}
}

// await ends the step unless f returns nil within the run's patience.
func (w *world) await(p property, what string, f func() error) {
	w.awaitFor(patience, p, what, f)
}

func (w *world) awaitFor(limit time.Duration, p property, what string, f func() error) {
	for began := time.Now(); ; w.rest(250 * time.Millisecond) {
		err := f()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			w.fail(p, "%s, after %v: %v", what, limit, err)
		}
	}
}

// rest waits, and ends the step if the run is interrupted.
func (w *world) rest(d time.Duration) {
	if !sleep.For(w.ctx, d) {
		panic(aborted{})
	}
}

// seconds draws a time between two bounds.
func (w *world) seconds(least, most int) time.Duration {
	return time.Duration(least)*time.Second + time.Duration(w.rng.Int64N(int64(most-least)*int64(time.Second)))
}

// pick draws an element.
func pick[T any](w *world, from ...T) T { return from[w.rng.IntN(len(from))] }

func (w *world) elapsed() time.Duration { return time.Since(w.began) }

// clock is the time of day as in the brokers' logs, and the time since the start.
func (w *world) clock() string {
	return fmt.Sprintf("%s +%v", time.Now().UTC().Format(time.TimeOnly), w.elapsed().Round(time.Second))
}

// every calls f at an interval until ctx ends. A failure in f ends only that call.
func every(ctx context.Context, interval time.Duration, f func()) {
	for sleep.For(ctx, interval) {
		attempt(f)
	}
}
