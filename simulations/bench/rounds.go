package main

import (
	"fmt"
	"strings"
	"time"
)

// leadIn is how long a load runs before each measurement, to open connections and fill its pipeline.
const leadIn = 500 * time.Millisecond

// turn is one subject's part in a round.
type turn struct {
	label   string
	measure func() (sample, error)
	rounds  int // at most; 0 means all
}

// interleave gives each subject one turn in each round, in rotating order, so that a change in the machine's speed
// affects them alike. derive, unless nil, adds metrics that compare the samples of one round.
func (r *run) interleave(workload string, turns []turn, derive func(round map[string]sample)) error {
	for round := range r.rounds {
		samples := map[string]sample{}
		for i := range turns {
			t := turns[(i+round)%len(turns)]
			if t.rounds > 0 && round >= t.rounds {
				continue
			}
			began := time.Now()
			s, err := t.measure()
			if err != nil {
				return fmt.Errorf("%s, %s: %w", workload, t.label, err)
			}
			samples[t.label] = s
			r.progress("%s, %s, round %d (%.1f s): %s", workload, t.label, round+1, time.Since(began).Seconds(), s)
		}
		if derive != nil {
			derive(samples)
		}
		for label, s := range samples {
			r.report.add(workload, label, s)
		}
	}
	return nil
}

func (s sample) String() string {
	var parts []string
	for _, metric := range metricsOf(map[string][]sample{"": {s}}) {
		parts = append(parts, metric+" "+figure(s[metric]))
	}
	return strings.Join(parts, ", ")
}

// shareOf derives the metric share: a subject's metric divided by that of the reference in the same round.
func shareOf(reference, metric, share string) func(round map[string]sample) {
	return func(round map[string]sample) {
		whole := round[reference][metric]
		for label, s := range round {
			if label != reference && whole > 0 {
				s[share] = s[metric] / whole
			}
		}
	}
}
