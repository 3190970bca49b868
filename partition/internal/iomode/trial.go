// Package iomode decides between direct and buffered writes for log.io.mode=auto. It is pure.
//
// Direct writes always take less CPU, but some disks complete them more slowly. That matters only under a load that
// keeps the disk busy with large commits, so those commits are the measurement: a probe would delay the start, and
// compete with the load. A directory begins with direct writes, alternates between the modes for a few samples, and
// then keeps one until the next start.
package iomode

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	// SampleBytes is the usual size of a sample.
	SampleBytes = 32 << 20
	// samples is the number per mode. Their median ignores a stall, or a cold start.
	samples = 5
	// bufferedGain is how much faster buffered writes must be to justify their CPU.
	bufferedGain = 1.15
)

// Trial is the comparison in one log directory.
type Trial struct {
	sampleBytes int64
	// The finished samples, in bytes per second. Invariant: direct has as many as buffered, or one more.
	direct, buffered []float64

	// The current sample. Times are monotonic.
	began, lastEnd time.Duration
	busy           time.Duration // with at least one commit in flight
	bytes          int64
}

// NewTrial begins a trial with samples of so many bytes.
func NewTrial(sampleBytes int64) *Trial { return &Trial{sampleBytes: sampleBytes} }

// Direct returns the mode for the next writes.
func (t *Trial) Direct() bool {
	if !t.Done() {
		return len(t.direct) == len(t.buffered)
	}
	direct, buffered := t.Rates()
	return buffered < bufferedGain*direct
}

// Done reports whether the mode is final.
func (t *Trial) Done() bool { return len(t.buffered) == samples }

// Rates returns the median throughput of both modes in bytes per second, once the trial is Done.
func (t *Trial) Rates() (direct, buffered float64) { return median(t.direct), median(t.buffered) }

func median(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[len(rates)/2] }

// Committed notes a large commit that has just ended. The trial must not be Done.
func (t *Trial) Committed(now, took time.Duration, bytes int64) {
	invariant.Check(!t.Done(), "a commit is added to a finished trial")
	busy := min(took, now-t.lastEnd)
	t.lastEnd = now
	if now-took < t.began { // it was written in the other mode
		return
	}
	t.busy += busy
	t.bytes += bytes
	if t.bytes < t.sampleBytes {
		return
	}
	rate := float64(t.bytes) / max(t.busy, time.Microsecond).Seconds()
	if t.Direct() {
		t.direct = append(t.direct, rate)
	} else {
		t.buffered = append(t.buffered, rate)
	}
	t.began, t.busy, t.bytes = now, 0, 0
}
