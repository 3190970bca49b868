package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/pairs"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/report"
)

// steadyMin is the shortest time without restarts in which the growth of stored data can be judged.
const steadyMin = retention + growth.SpanMin + 30*time.Second

// runner takes the steps of a run.
type runner struct {
	*world
	planner        *rand.Rand
	covered, total pairs.Coverage
	taken          []string
	spans          []report.Span
	previous       string        // the last operation, if it has passed
	steady         time.Duration // when the last step ended that was not gentle
}

func run(ctx context.Context, o options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := &world{options: o, ctx: ctx, began: time.Now(), dir: filepath.Join(o.out, fmt.Sprint("seed-", o.seed))}
	r := &runner{world: w, planner: rand.New(rand.NewPCG(o.seed, 0)), covered: newCoverage(), total: newCoverage()}
	if err := errors.Join(r.loadCoverage(), w.createDirectory()); err != nil {
		return err
	}
	fmt.Printf("seed %d; logs, commands.sh and report.html are in %s\n", o.seed, w.dir)
	summary := r.play()
	interrupted := ctx.Err()
	cancel()
	w.tearDown()
	fmt.Println(summary)
	err := errors.Join(interrupted, r.saveCoverage(), r.writeReport(summary))
	if found := r.found(); found > 0 {
		return errors.Join(err, fmt.Errorf("%d findings; to repeat the run: %s", found, r.replay()))
	}
	return err
}

func (w *world) createDirectory() error {
	err := errors.Join(os.RemoveAll(w.dir), os.MkdirAll(w.path("logs"), 0o755), os.MkdirAll(w.path("data"), 0o755))
	if err != nil {
		return err
	}
	w.script = &script{}
	w.script.file, err = os.Create(w.path("commands.sh"))
	w.script.line("#!/bin/sh\n# What the operator and the faults of seed %d did, in this directory.", w.seed)
	return err
}

func (r *runner) loadCoverage() error {
	if r.coverage == "" {
		return nil
	}
	text, err := os.ReadFile(r.coverage)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, r.total.Parse(string(text)))
}

func (r *runner) saveCoverage() error {
	if r.coverage == "" {
		return nil
	}
	return os.WriteFile(r.coverage, []byte(r.total.String()), 0o644)
}

func (r *runner) found() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.findings)
}

func (r *runner) stopped() bool { return r.ctx.Err() != nil || r.found() > 0 && !r.keepGoing }

// play takes all steps, and returns the summary.
func (r *runner) play() string {
	steps := r.steps
	if len(steps) == 0 && r.release != "" {
		steps = []string{r.planOnRelease(), upgrade}
	}
	binary := r.binary
	if slices.Contains(steps, upgrade) {
		binary = r.release
	}
	r.firstSize = nodesMin
	if len(steps) > 0 && steps[0] == "drain-node" {
		r.firstSize++
	}
	r.rng = rand.New(rand.NewPCG(r.seed, 1))
	if !r.phase("set-up", "operation", func() { r.setUp(binary) }) {
		return "the set-up has failed"
	}
	r.phase("the first check", "check", r.check)
	for _, name := range steps {
		r.take(findStep(name))
	}
	for len(r.steps) == 0 && r.elapsed() < r.length && !r.stopped() {
		if r.planner.IntN(2) == 0 {
			r.take(findStep(r.planFault()))
		}
		r.take(findStep(r.total.Next(r.previous, r.candidates(operations), r.planner)))
	}
	if last := len(r.taken) - 1; last >= 0 && slices.Contains(faults, findStep(r.taken[last])) && !r.stopped() {
		r.phase("the check after "+r.taken[last], "check", r.check)
	}
	return r.conclude()
}

// planOnRelease chooses the operation for the last release.
func (r *runner) planOnRelease() string {
	possible := slices.DeleteFunc(slices.Clone(operations), func(s *step) bool { return !s.onRelease })
	r.planner.Shuffle(len(possible), func(i, j int) { possible[i], possible[j] = possible[j], possible[i] })
	times := func(s *step) int { return r.total[pairs.Pair{First: s.name, Second: upgrade}] }
	return slices.MinFunc(possible, func(a, b *step) int { return times(a) - times(b) }).name
}

// planFault chooses one of the faults that this run has had least often.
func (r *runner) planFault() string {
	possible := r.candidates(faults)
	r.planner.Shuffle(len(possible), func(i, j int) { possible[i], possible[j] = possible[j], possible[i] })
	times := map[string]int{}
	for _, name := range r.taken {
		times[name]++
	}
	return slices.MinFunc(possible, func(a, b string) int { return times[a] - times[b] })
}

// ending reports whether a long run has reached its last part, which has only gentle steps so that growth can show.
func (w *world) ending() bool {
	long := len(w.steps) == 0 && w.length >= 3*steadyMin
	return long && w.elapsed() > w.length-max(steadyMin+time.Minute, w.length/6)
}

// candidates are the steps that are possible now.
func (r *runner) candidates(steps []*step) []string {
	return names(slices.DeleteFunc(slices.Clone(steps), func(s *step) bool {
		return s.possible != nil && !s.possible(r.world) || r.ending() && !s.gentle
	}))
}

// take runs a step, and after an operation the checks. Its choices follow from the seed and its position.
func (r *runner) take(s *step) {
	if r.stopped() {
		return
	}
	r.taken = append(r.taken, s.name)
	r.rng = rand.New(rand.NewPCG(r.seed, uint64(1+len(r.taken))))
	kind := "operation"
	if slices.Contains(faults, s) {
		kind = "fault"
		r.watch.beginFault()
	}
	passed := r.phase(s.name, kind, func() {
		if s.possible != nil && !s.possible(r.world) {
			r.fail(harness, "it is not possible now")
		}
		r.settleIfDue()
		s.run(r.world)
		r.prod.awaitHealth()
	})
	if !s.gentle {
		r.steady = r.elapsed()
	}
	if kind == "fault" || r.stopped() {
		return
	}
	passed = r.phase("the check after "+s.name, "check", r.check) && passed
	if !passed {
		r.previous = ""
		return
	}
	r.covered.Add(pairs.Pair{First: r.previous, Second: s.name}, 1)
	r.total.Add(pairs.Pair{First: r.previous, Second: s.name}, 1)
	r.previous = s.name
}

// phase runs a part of the timeline, and reports whether it was free of findings.
func (r *runner) phase(name, kind string, f func()) bool {
	r.mu.Lock()
	r.step = name
	r.mu.Unlock()
	r.script.line("\n# %s %s", r.clock(), name)
	span, before := report.Span{From: r.elapsed(), Label: name, Kind: kind}, r.found()
	passed := attempt(f) && r.found() == before
	span.To = r.elapsed()
	if !passed {
		span.Kind = "failed"
	}
	r.spans = append(r.spans, span)
	fmt.Printf("%s %s: %s, %v\n", r.clock(), name, span.Kind, (span.To - span.From).Round(time.Second))
	return passed
}

// check compares everything with what it must be, while the writers pause.
func (w *world) check() {
	if w.apps.running == nil { // a step has failed, with -keep-going
		w.apps.start(w.prod)
	}
	w.rest(time.Second) // so that there are records from after the operation
	defer w.apps.resume()
	w.settle(w.prod)
	together(w.checkApplications, func() { w.checkCopy(w.standby) }, w.checkRestorePoint, w.tables.checkOrders,
		w.tables.checkItems, w.checkState, w.checkSecrets)
}

// conclude runs the checks of the whole run.
func (r *runner) conclude() string {
	judged := 0
	r.phase("the end", "check", func() {
		judged = r.watch.checkGrowth(r.steady)
		if r.stopped() {
			return
		}
		if r.apps.committed == 0 || r.watch.denials.Load() == 0 || r.watch.churned.Load() == 0 {
			r.report(harness, "a workload has never succeeded, so its check proves nothing")
		}
		for _, n := range r.prod.nodes {
			r.prod.troupe("audit verify %s/secure/audit", n.metadataDir())
		}
	})
	possible := len(r.total)
	return fmt.Sprintf("%d findings in %v and %d steps. %d records were committed, and the intruder was denied %d "+
		"times. %d series were long enough to judge their growth. Of %d possible pairs, this run has covered %d, and "+
		"all runs %d.", r.found(), r.elapsed().Round(time.Second), len(r.taken), r.apps.committed,
		r.watch.denials.Load(), judged, possible, possible-len(r.covered.Missing()), possible-len(r.total.Missing()))
}

func (r *runner) replay() string {
	return fmt.Sprintf("make soak SEED=%d STEPS=%s", r.seed, strings.Join(r.taken, ","))
}

func (r *runner) writeReport(summary string) error {
	r.script.line("\n# To repeat the run: %s", r.replay())
	page := report.Run{
		Title: fmt.Sprint("troupe soak test, seed ", r.seed), Summary: summary, Replay: r.replay(), Length: r.elapsed(),
		Findings: r.findings, Steps: r.spans, Operations: names(operations), Covered: r.covered, Total: r.total,
	}
	if t := r.watch; t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		page.Health = t.checks
		for _, m := range measures {
			chart := report.Chart{Title: m.title, Lines: t.series[m], Logarithmic: m == latency || m == worstLatency}
			page.Charts = append(page.Charts, chart)
		}
	}
	file, err := os.Create(r.path("report.html"))
	if err != nil {
		return err
	}
	return errors.Join(page.Write(file), file.Close(), r.script.file.Close())
}
