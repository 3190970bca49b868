package main

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSearchFindsTheHighestPassingRung(t *testing.T) {
	for _, capacity := range []int{0, 249, 250, 1999, 2000, 47_000, math.MaxInt} {
		want := 0
		for rung := range ladderRungs {
			if rateOfRung(rung) <= capacity {
				want = rateOfRung(rung)
			}
		}
		for _, guess := range []int{1, 2000, want, 10_000_000} {
			trials := 0
			got, err := highestRate(guess, 1, func(rate int) (bool, error) { trials++; return rate <= capacity, nil })
			if err != nil || got != want || guess == want && trials > 2 {
				t.Errorf("from %d: got %d in %d trials, %v; want %d", guess, got, trials, err, want)
			}
		}
	}
}

func TestWarmUpEndsOnlyAtAPlateau(t *testing.T) {
	for _, c := range []struct {
		rates []float64
		want  bool
	}{
		{[]float64{100, 100, 100, 100, 100}, false},
		{[]float64{10, 20, 30, 40, 50, 60}, false},
		{[]float64{10, 20, 30, 40, 50, 5}, false}, // one slow step is no plateau
		{[]float64{10, 50, 99, 101, 100, 102, 98, 140}, true},
	} {
		if got := stoppedRising(c.rates); got != c.want {
			t.Errorf("%v: got %t", c.rates, got)
		}
	}
}

func TestRoundsRotateAndCompareWithinARound(t *testing.T) {
	r := &run{options: options{rounds: 2}, report: newReport(origin{})}
	var order []string
	measuring := func(label string) turn {
		return turn{label: label, measure: func() (sample, error) {
			order = append(order, label)
			return sample{"MB/s": float64(len(order))}, nil
		}}
	}
	err := r.interleave("load", []turn{measuring("a"), measuring("b")}, shareOf("b", "MB/s", "share"))
	if err != nil || !slices.Equal(order, []string{"a", "b", "b", "a"}) {
		t.Fatalf("order %v, %v", order, err)
	}
	if a := r.report.Rows["load"]["a"]; a[0]["share"] != 0.5 || a[1]["share"] != 1.333 {
		t.Errorf("shares: %v", a)
	}
}

func TestTargetsAreJudgedFromMedians(t *testing.T) {
	r := newReport(origin{Baseline: "release 1"})
	for _, cpu := range []float64{1, 1.2, 9} {
		r.add(largeBatches.name, troupeDisk, sample{"CPU s/GB": cpu})
		r.add(deepPipeline.name, troupeDisk, sample{"of fio": 0.84})
		r.add(largeBatches.name, baselineDisk, sample{"CPU s/GB": 2.4})
	}
	r.add(replicatedBatches.name, troupeOS, sample{"M records/s": 1.5})
	r.add(replicatedBatches.name, baselineOS, sample{"M records/s": 1})
	r.add(realisticLoad, troupeDisk, sample{"highest records/s": 0})
	r.add(realisticLoad, baselineDisk, sample{"highest records/s": 0})
	r.add(lowRate.name, troupeDisk, sample{"p99 ms": 1})
	r.add(lowRate.name, defaultKafka, sample{"p99 ms": 4})
	r.addWarmUp(lowRate.name, defaultKafka, warmUpResult{Seconds: 25, Capped: true})
	bothZero := target{{cellOf{realisticLoad, troupeDisk, "highest records/s"}, baselineDisk, atLeast, 2}}
	replicated := cellOf{replicatedBatches.name, troupeOS, "M records/s"}
	either := target{{replicated, "", atLeast, 2.5}, {replicated, baselineOS, atLeast, 1.4}}
	var verdicts string
	for _, goal := range append(targets(), bothZero, either) {
		v := r.judge(goal)
		verdicts += "| " + strings.Join([]string{v.measurement, v.target, v.result, v.met}, " | ") + " |\n"
	}
	for _, want := range []string{
		"| produce 256 KiB, troupe disk: CPU s/GB | at most 0.6 x release 1 disk | 0.5 x (1.2 against 2.4) | yes |",
		"| at least 0.85 | 0.84 | **no** |",
		"| at least 2.5, or at least 1.4 x release 1 os | 1.5; 1.5 x (1.5 against 1) | yes |",
		"| at least 2 x release 1 disk | 0 against 0 | **no** |",
		"| 0.25 x (1 against 4) | yes, but Kafka's warm-up hit its time limit |",
		"| at most 1.3 |  | not measured |",
	} {
		if !strings.Contains(verdicts, want) {
			t.Errorf("no %q in\n%s", want, verdicts)
		}
	}
}

func TestAPageHoldsOneRun(t *testing.T) {
	dir, here := t.TempDir(), origin{Commit: "a", Fingerprint: "boot"}
	stale := filepath.Join(dir, "stale.svg")
	if err := os.WriteFile(stale, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	first := newReport(here)
	first.add("kept", troupeDisk, sample{"MB/s": 1, "CPU s/GB": math.Inf(1)})
	first.add("repeated", troupeDisk, sample{"MB/s": 1})
	first.add("repeated", defaultKafka, sample{"MB/s": 1})
	if err := first.write(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(stale); err == nil {
		t.Error("a stale chart stays")
	}
	for _, other := range []origin{{Commit: "b", Fingerprint: "boot"}, {Commit: "a", Fingerprint: "reboot"}} {
		if newReport(other).resume(dir) == nil {
			t.Errorf("%+v was merged", other)
		}
	}
	again := newReport(here)
	if err := again.resume(dir); err != nil {
		t.Fatal(err)
	}
	again.add("repeated", troupeDisk, sample{"MB/s": 2})
	repeated := again.Rows["repeated"]
	if len(again.Order) != 2 || again.Rows["kept"] == nil || len(repeated) != 1 || len(repeated[troupeDisk]) != 1 {
		t.Errorf("order %v, results %v", again.Order, again.Rows)
	}
}

func TestEventsAreJSONThatCompressesRealistically(t *testing.T) {
	var batch []byte
	for i, event := range newEvents(javaBatchBytes / eventBytes) {
		event = stamped(event, int64(i), time.Second)
		if sequence, due, err := stampOf(event); !json.Valid(event) || sequence != int64(i) || due != time.Second {
			t.Fatalf("%s: sequence %d, due %v, %v", event, sequence, due, err)
		}
		batch = append(batch, event...)
	}
	zstd, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	if err != nil {
		t.Fatal(err)
	}
	for _, compressor := range []kgo.Compressor{&javaLZ4{}, zstd} {
		compressed, codec := compressor.Compress(new(bytes.Buffer), batch)
		ratio := float64(len(batch)) / float64(len(compressed))
		t.Logf("codec %d: %.2f", codec, ratio)
		if ratio < 2 || ratio > 4.5 {
			t.Errorf("codec %d compresses %.1f times", codec, ratio)
		}
	}
}

func TestAGroupRejectsDuplicatesAndUnknownRecords(t *testing.T) {
	g, event := receipts{seen: make([]bool, 1)}, newEvents(1)[0]
	for _, c := range []struct {
		sequence int64
		accepted bool
	}{{0, true}, {0, false}, {1, false}} {
		if err := g.receive(stamped(event, c.sequence, 0), 0); (err == nil) != c.accepted {
			t.Errorf("record %d: %v", c.sequence, err)
		}
	}
}
