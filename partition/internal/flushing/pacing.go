package flushing

import (
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	// A paced journal starts a frame every pacedFactor write latencies, and at least every pacedIntervalMax.
	pacedFactor      = 4
	pacedIntervalMax = 4 * time.Millisecond
	// pacedFrameMax is the mean frame size up to which the fixed cost of a write dominates, in bytes.
	pacedFrameMax = 128 << 10

	// A sample covers at least this time and this many frames.
	sampleTime   = 40 * time.Millisecond
	sampleFrames = 16
	briefFrames  = 2

	// idleAfter is the time without frames that ends pacing.
	idleAfter = time.Second

	// Pacing begins if it keeps keptToBegin of the throughput, and ends if it keeps less than keptToGoOn.
	keptToBegin = 0.9
	keptToGoOn  = 0.85
	// The pause between two trials doubles within these bounds while they confirm the current mode.
	trialPauseMin = 200 * time.Millisecond
	trialPauseMax = 3200 * time.Millisecond
)

// pacing decides whether the journal pauses between frames. Writing small frames back to back spends IOPS and CPU on
// groups that a short pause would merge. Producers that send at their own rate lose no throughput by the pause, but
// those that wait for each response do. So it now and then runs one sample in the other mode, and compares the two.
type pacing struct {
	paced   bool // the mode outside trials
	trial   bool // the current sample runs in the other mode
	doubted bool // the last trial was against pacing; one alone may be noise

	brief bool // the short bursts of a simulation count as samples of a saturated journal

	latency    time.Duration // moving average of a frame's write
	wroteAt    time.Duration // monotonic: the end of the last frame
	current    sample
	before     sample        // the one before the trial
	trialAt    time.Duration // monotonic: no trial begins earlier
	trialPause time.Duration
}

// sample sums up consecutive frames.
type sample struct {
	began, ended time.Duration // monotonic
	writing      time.Duration
	bytes        int64
	frames       int
	queued       int // frames at whose end other flushes were waiting
}

func (s *sample) rate() float64 { return float64(s.bytes) / (s.ended - s.began).Seconds() }

// small reports whether pacing could merge the frames.
func (s *sample) small() bool { return s.bytes < int64(s.frames)*pacedFrameMax }

// saturated reports whether concurrent producers kept the journal busy with small frames.
func (s *sample) saturated() bool {
	return s.small() && 2*s.writing > s.ended-s.began && 3*s.queued > s.frames
}

// interval is the least time from the start of a frame to the start of the next.
func (p *pacing) interval() time.Duration {
	if p.paced == p.trial {
		return 0
	}
	return min(time.Duration(pacedFactor)*p.latency, pacedIntervalMax)
}

// wrote notes a frame that has just ended, and whether flushes are waiting for the next one.
func (p *pacing) wrote(now, took time.Duration, bytes int64, queued bool) {
	// One stall must not lengthen the following pauses much.
	p.latency += (min(took, 2*p.latency+100*time.Microsecond) - p.latency) / 8
	s := &p.current
	if now-took-p.wroteAt > sampleTime { // an idle period or a stall elsewhere says nothing about either mode
		*s, p.trial = sample{began: now - took}, false
		p.paced = p.paced && now-took-p.wroteAt < idleAfter
	}
	p.wroteAt = now
	s.ended, s.writing, s.bytes, s.frames = now, s.writing+took, s.bytes+bytes, s.frames+1
	if queued {
		s.queued++
	}
	if !p.sampled() {
		return
	}
	switch {
	case p.trial:
		p.endTrial(now)
	case p.paced && !s.small():
		p.paced = false
	case now >= p.trialAt && (p.paced || p.worthTrial(s)):
		p.trial, p.before = true, *s
	}
	p.current = sample{began: now}
}

// worthTrial reports whether pacing might improve on an unpaced sample.
func (p *pacing) worthTrial(s *sample) bool { return s.saturated() || p.brief && s.small() }

// sampled reports whether the current sample is complete.
func (p *pacing) sampled() bool {
	s := &p.current
	if p.brief {
		return s.frames >= briefFrames && s.ended > s.began
	}
	return s.frames >= sampleFrames && s.ended-s.began >= sampleTime
}

func (p *pacing) endTrial(now time.Duration) {
	paced, unpaced, kept := &p.current, &p.before, keptToBegin
	if p.paced {
		paced, unpaced, kept = unpaced, paced, keptToGoOn
	}
	better := p.worthTrial(unpaced) && paced.rate() >= kept*unpaced.rate()
	p.trialPause = min(max(2*p.trialPause, trialPauseMin), trialPauseMax)
	if better != p.paced {
		p.trialPause = trialPauseMin
	}
	p.doubted = p.paced && !better && !p.doubted
	if !p.doubted {
		p.paced = better
	}
	invariant.Sometimes("flushing: the journal is paced", p.paced)
	p.trial, p.trialAt = false, now+p.trialPause
}
