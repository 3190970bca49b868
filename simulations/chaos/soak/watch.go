package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/report"
)

const (
	canaryPartitions = 6
	// stallMax is how long a producer may wait while health passes: the brokers' 5 s until writes count as stalled,
	// and the canary's own timeouts and retries.
	stallMax = 12 * time.Second
)

// watch observes production all the time, also while the applications pause. Any goroutine may use it.
type watch struct {
	w         *world
	clientLog io.Writer
	healthLog io.Writer
	denials   atomic.Int64 // of the intruder
	churned   atomic.Int64 // rounds that came to their end
	rollbacks atomic.Int64 // of migrations

	mu sync.Mutex
	// waiting has the time of each canary's unacknowledged record, or zero.
	waiting     [canaryPartitions]time.Time
	latencies   []time.Duration // since the last sample
	checks      []report.Span   // of health
	lastFailure time.Time       // of health
	lastFault   time.Time       // when one began
	series      map[measure]map[string][]growth.Point
	stopCanary  func()
}

// startCanary writes to each partition of its topic, one record at a time, and a planted secret now and then.
func (t *watch) startCanary() {
	ctx, cancel := context.WithCancel(t.w.ctx)
	client := t.w.prod.client(probeUser, "canary", t.w.logged("canary"),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	var done sync.WaitGroup
	for p := range int32(canaryPartitions) {
		done.Go(func() { every(ctx, time.Second, func() { t.probe(ctx, client, p) }) })
	}
	done.Go(func() {
		every(ctx, 2*time.Second, func() {
			client.ProduceSync(ctx, &kgo.Record{Topic: cards, Value: []byte(t.w.planted.get("card"))})
		})
	})
	t.stopCanary = func() {
		cancel()
		client.Close()
		done.Wait()
		t.mu.Lock()
		defer t.mu.Unlock()
		clear(t.waiting[:])
	}
}

func (t *watch) probe(ctx context.Context, client *kgo.Client, p int32) {
	t.mu.Lock()
	if t.waiting[p].IsZero() {
		t.waiting[p] = time.Now()
	}
	t.mu.Unlock()
	// The record is large, so that it is lost on a link with a wrong MTU.
	err := client.ProduceSync(ctx, &kgo.Record{Topic: canary, Partition: p, Value: make([]byte, 2000)}).FirstErr()
	if err != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latencies = append(t.latencies, time.Since(t.waiting[p]))
	t.waiting[p] = time.Time{}
}

// healthCheck is a row of the output of `troupe cluster health`.
type healthCheck struct{ Check, Status, Detail, Condition string }

// failing returns the rows that make health fail. An error of the command is such a row too.
func failing(r result) (rows []healthCheck) {
	if r.code == 0 {
		return nil
	}
	if json.Unmarshal([]byte(r.stdout), &rows) != nil {
		return []healthCheck{{Check: "command", Detail: strings.TrimSpace(r.stderr)}}
	}
	return slices.DeleteFunc(rows, func(row healthCheck) bool {
		if row.Status == "warn" && row.Condition == "" {
			return true // a note on a skipped check or on abridged advice, which does not count for the exit code
		}
		known := condition.Named(row.Condition)
		return row.Status == "ok" || known != nil && known.Severity == condition.Advice
	})
}

// checkHealth runs the command once. It must not pass from its start to its end while a canary has long been waiting.
func (t *watch) checkHealth() {
	began := time.Now()
	span := report.Span{From: t.w.elapsed(), Kind: "passed", Label: "healthy"}
	r := t.w.prod.query("cluster health -o json")
	span.To = t.w.elapsed()

	t.mu.Lock()
	defer t.mu.Unlock()
	if r.code != 0 {
		t.lastFailure = time.Now()
		span.Kind, span.Label = "failed", fmt.Sprint(failing(r))
		_, _ = fmt.Fprintln(t.healthLog, t.w.clock(), span.Label)
	}
	if last := len(t.checks) - 1; last >= 0 {
		t.checks[last].To = span.From
	}
	t.checks = append(t.checks, span)
	for p, since := range t.waiting {
		// A client may need stallMax to notice that the cluster has recovered, too.
		if r.code == 0 && !since.IsZero() && began.Sub(since) > stallMax && began.Sub(t.lastFailure) > stallMax {
			t.waiting[p] = began
			t.w.fail(health, "health passes, but %s-%d has acknowledged nothing for %v", canary, p,
				began.Sub(since).Round(time.Second))
		}
	}
}

// failedSince reports whether health has failed after a time.
func (t *watch) failedSince(since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lastFailure.After(since)
}

func (t *watch) beginFault() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastFault = time.Now()
}

// followsFault reports whether a client may still be waiting for a request that it has sent during a fault.
func (t *watch) followsFault() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.lastFault) < time.Minute
}

// falseAlarms are messages that no step justifies. An operator who follows their advice can lose data.
var falseAlarms = regexp.MustCompile(`"kind":"(foreign|set_aside)"|of which this one is a copy|` +
	`the log has lost records|this is a bug`)

// floodLines of one message in one second show a loop without a pause. A message for each partition stays far below.
const floodLines = 500

// secondAndMessage matches a line of troupe's log.
var secondAndMessage = regexp.MustCompile(`^\{"time":"([^".Z]+)[^"]*","level":"\w+","msg":"([^"]*)"`)

// checkAlarms takes the new lines of a log. The last release has such alarms while a node is cut off.
func (w *world) checkAlarms(file string, text []byte) {
	if w.prod.old || w.step == "the check after "+upgrade {
		return
	}
	repeats := map[string]int{}
	for line := range bytes.Lines(text) {
		if m := secondAndMessage.FindSubmatch(line); m != nil {
			key := string(m[1]) + string(m[2])
			repeats[key]++
			if repeats[key] == floodLines {
				w.fail(health, "%s has this message %d times in a second: %s", file, floodLines, line)
			}
		}
		if falseAlarms.Match(line) {
			w.fail(health, "%s has a false alarm: %s", file, line)
		}
	}
}
