package main

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
)

func TestPublishedPageShowsTheStoredRun(t *testing.T) {
	const dir = "../../docs/side-by-side/"
	raw, err := os.ReadFile(dir + resultsFile)
	if err != nil {
		t.Fatal(err)
	}
	r := newReport(origin{})
	if err := json.Unmarshal(raw, r); err != nil {
		t.Fatal(err)
	}
	actortest.Golden(t, dir+"README.md", r.page())
	actortest.Golden(t, dir+summaryFile, r.summary())
}

func TestTargetsAndTheBaselineAreOnlyPrinted(t *testing.T) {
	r := newReport(origin{Baseline: "release 1"})
	r.add(largeBatches.name, troupeDisk, sample{"CPU s/GB": 1})
	r.add(largeBatches.name, baselineDisk, sample{"CPU s/GB": 777})
	var printed strings.Builder
	if err := r.print(&printed); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"at most", "release 1", "777"} {
		if !strings.Contains(printed.String(), text) {
			t.Errorf("%q is not printed", text)
		}
		if strings.Contains(r.page(), text) {
			t.Errorf("%q is on the page", text)
		}
	}
}

func TestNoRatioAgainstStarvingJVMs(t *testing.T) {
	for _, line := range charted {
		if slices.Contains(threeJVMs, line.workload) {
			t.Errorf("the chart has %s", line.workload)
		}
	}
	for _, c := range slices.Concat(targets()...) {
		if productOf(c.relativeTo) == defaultKafka && slices.Contains(threeJVMs, c.workload) {
			t.Errorf("a target compares %s with Kafka", c.workload)
		}
	}
	r := newReport(origin{})
	for name, want := range map[string]bool{realisticLoad: true, largeBatches.name: false} {
		r.add(name, defaultKafka, sample{"p99 ms": 1})
		if got := strings.Contains(r.section(name), starvedNote); got != want {
			t.Errorf("%s has the caveat: %t", name, got)
		}
	}
}
