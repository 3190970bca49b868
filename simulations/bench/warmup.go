package main

import (
	"fmt"
	"slices"
	"time"
)

const (
	warmUpStep   = 1500 * time.Millisecond
	warmUpWindow = 3    // steps whose median rate is compared with that of the steps before
	warmUpRise   = 1.03 // a smaller ratio between two windows is noise
	// compilerCoresMax is the CPU that the JIT compilers of a warm deployment may still use. While they saturate the
	// machine, the rate can be flat long before it is final.
	compilerCoresMax = 0.1
)

// warmUpResult says how long a JVM was warmed up, and whether the time limit ended that.
type warmUpResult struct {
	Seconds float64 `json:"seconds"`
	Capped  bool    `json:"capped"`
}

// warm runs a load in steps, each of which returns its rate; at a fixed offered rate, that is records per CPU-second.
// troupe gets one step. Kafka runs until its rate stops rising, or for the given time or -warm-up, whichever is less.
func (r *run) warm(workload string, c *contender, limit time.Duration, step func() (float64, error)) error {
	began := time.Now()
	var rates []float64
	for {
		stepBegan, compiled := time.Now(), compilerCPUOf(c.brokers)
		rate, err := step()
		if err != nil {
			return fmt.Errorf("%s, warming up %s: %w", workload, c.label, err)
		}
		if !c.jvm {
			return nil
		}
		rates = append(rates, rate)
		compiling := (compilerCPUOf(c.brokers) - compiled).Seconds() / time.Since(stepBegan).Seconds()
		warm := stoppedRising(rates) && compiling < compilerCoresMax
		if took := time.Since(began); warm || took >= min(limit, r.warmUpMax) {
			result := warmUpResult{Seconds: took.Round(time.Second).Seconds(), Capped: !warm}
			r.report.addWarmUp(workload, c.label, result)
			r.progress("%s, %s: warm-up of %.0f s, capped %t, JIT %.2f cores, rates %.0f",
				workload, c.label, took.Seconds(), !warm, compiling, rates)
			return nil
		}
	}
}

// stoppedRising reports whether the last window of rates is no better than the one before it.
func stoppedRising(rates []float64) bool {
	n := len(rates)
	if n < 2*warmUpWindow {
		return false
	}
	middle := func(window []float64) float64 { return quantile(slices.Clone(window), 0.5) }
	return middle(rates[n-warmUpWindow:]) <= warmUpRise*middle(rates[n-2*warmUpWindow:n-warmUpWindow])
}
