package cli

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/bench"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestBenchesMeasureAndTidyUp(t *testing.T) {
	t.Parallel()
	eachBroker(t, benches)
}

func benches(t *testing.T, addr string) {
	for line, records := range map[string]int64{
		"bench produce -n 500 --warmup 0s":                                500,
		"bench produce -n 100":                                            100,
		"bench e2e -n 100":                                                100,
		"bench produce t -n 300 --warmup 0s --size 10 --acks leader":      300,
		"bench e2e -n 200 --rate 1000 --warmup 0s -z zstd":                200,
		"bench e2e t --duration 300ms --rate 500 --warmup 100ms --acks 1": 150,
	} {
		var r bench.BenchResult
		errs, code := runJSON(t, addr, line, &r)
		if code != 0 || r.Records != records || r.Failed != 0 || r.Latency == nil || r.Latency.P50 <= 0 || r.Latency.Max < r.Latency.P999 {
			t.Errorf("%s: exit %d: %+v %s", line, code, r, errs)
		}
		var sum int64
		for _, b := range r.Histogram {
			sum += b.Records
		}
		if sum != records || r.RecordsPS <= 0 || r.BytesPS <= 0 {
			t.Errorf("%s: %d records in the histogram: %+v", line, sum, r)
		}
	}
	var r bench.BenchResult
	if errs, code := runJSON(t, addr, "bench consume t", &r); code != 0 || r.Records < 450 || r.Latency != nil {
		t.Errorf("exit %d: %+v %s", code, r, errs)
	}
	if errs, code := runJSON(t, addr, "bench consume t -n 7", &r); code != 0 || r.Records != 7 {
		t.Errorf("exit %d: %+v %s", code, r, errs)
	}
	if out, _, _ := execute(t, addr, "topic list 'troupe-bench.*' -o jsonl"); out != "" {
		t.Errorf("left behind: %s", out)
	}
	if out, errs, code := execute(t, addr, "bench produce -n 50 --warmup 0s"); code != 0 || !strings.Contains(out, "p99.9") || !strings.Contains(out, "█") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	for line, exit := range map[string]int{"bench e2e --rate 0": shell.ExitUsage, "bench e2e --size 3": shell.ExitUsage, "bench produce --duration 0s": shell.ExitUsage, "bench e2e --linger -1s": shell.ExitUsage, "bench produce nosuch": shell.ExitNotFound, "bench consume nosuch": shell.ExitNotFound} {
		if _, errs, code := execute(t, addr, line); code != exit {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}
}

func TestAnInterruptedBenchDeletesItsTopic(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	ctx, interrupt := context.WithCancel(t.Context())
	seen := newScreen()
	done := make(chan int)
	var out bytes.Buffer
	go func() {
		done <- run(ctx, shell.Terminal{In: strings.NewReader(""), Out: &out, Err: seen, ErrTTY: true, Getenv: func(string) string { return "" }}, splitWords("bench e2e --duration 1h --warmup 0s -b "+addr))
	}()
	seen.waitFor(t, "of 3600 s")
	interrupt()
	if code := <-done; code != shell.ExitInterrupted || !strings.Contains(out.String(), "records/s") {
		t.Errorf("exit %d: %s%s", code, out.String(), seen)
	}
	if out, _, _ := execute(t, addr, "topic list 'troupe-bench.*' -o jsonl"); out != "" {
		t.Errorf("left behind: %s", out)
	}
}

// TestABrokerThatStallsDoesNotHide guards against coordinated omission: records that were due while the broker stood still are as late as
// they are.
func TestABrokerThatStallsDoesNotHide(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	c := clitest.FakeCluster(t, addr, "stall", kfake.SeedTopics(1, "b"))
	var produced atomic.Int64
	c.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if produced.Add(1) == 1 { // the number of requests depends on the load of the machine
			time.Sleep(500 * time.Millisecond) // the stall
		}
		return nil, nil, false
	})
	for _, measure := range []string{"produce", "e2e"} {
		produced.Store(0)
		var r bench.BenchResult
		errs, code := runJSON(t, addr, "bench "+measure+" b --rate 200 --duration 1s --warmup 0s", &r)
		if code != 0 || r.Records != 200 || r.Latency.P90 < 200 || r.Latency.Max < 400 {
			t.Errorf("%s: exit %d: %+v %+v %s", measure, code, r, r.Latency, errs)
		}
	}
}
