package window

import "time"

const (
	// longRoundTrip is the round-trip time from which several requests are outstanding.
	longRoundTrip = time.Millisecond

	// The window is windowGain times the bytes that arrive in a round trip. It doubles in each round trip until
	// something else limits the rate, and then adds about one round trip of queueing. Source: BBR's cwnd_gain.
	windowGain     = 2
	windowBytesMin = 1 << 20
	windowBytesMax = 32 << 20
	// windowDecay is the inverse of the share by which the window can shrink in one round.
	windowDecay = 8

	// samplesMin precise samples make an estimate. A sample is precise if the leader held the request only briefly.
	samplesMin     = 8
	preciseHeldMax = 100 * time.Millisecond
	// periodMin is how long all samples must be longer before the estimate rises.
	periodMin = 2 * time.Second
)

// link estimates the round-trip time of a link without its queues, and the window that keeps the link busy.
type link struct {
	roundTrip     time.Duration // 0: unknown
	samples       int           // precise ones, up to samplesMin
	windowBytes   int
	round, period tally
}

// tally sums up the responses since a point in time.
type tally struct {
	since   time.Duration
	samples int // precise ones
	bytes   int
	fastest time.Duration
}

// observe takes a response that arrived elapsed after its request was sent. The leader measured held, and NTP may run
// each node's clock 0.05 % fast or slow, so the sample is an upper bound that allows for that.
func (l *link) observe(now, elapsed, held time.Duration, bytes int) {
	took := max(elapsed-held+held/1000, 1)
	if l.roundTrip == 0 {
		*l = link{roundTrip: took, windowBytes: windowBytesMin, round: tally{since: now}, period: tally{since: now}}
		return
	}
	l.roundTrip = min(l.roundTrip, took)
	if held <= preciseHeldMax {
		l.samples = min(l.samples+1, samplesMin)
		l.period.samples++
	}
	l.round.add(took, bytes)
	l.period.add(took, bytes)
	if now-l.round.since >= l.roundTrip {
		l.endRound(now)
	}
	if now-l.period.since >= periodMin && l.period.samples >= samplesMin {
		l.endPeriod(now)
	}
}

func (l *link) long() bool { return l.samples == samplesMin && l.roundTrip >= longRoundTrip }

func (l *link) endRound(now time.Duration) {
	wanted := windowGain * l.round.bytesPer(l.roundTrip, now)
	decayed := l.windowBytes - l.windowBytes/windowDecay
	l.windowBytes = min(max(wanted, decayed, windowBytesMin), windowBytesMax)
	l.round = tally{since: now}
}

// endPeriod accepts a longer round trip only if few bytes were in flight. On a saturated link the delay is the window's
// own queue: accepting it would enlarge the window, and so the queue, again and again.
func (l *link) endPeriod(now time.Duration) {
	if l.period.bytesPer(l.period.fastest, now) < windowBytesMin/2 {
		l.roundTrip = l.period.fastest
	}
	l.period = tally{since: now}
}

func (t *tally) add(took time.Duration, bytes int) {
	if t.fastest == 0 || took < t.fastest {
		t.fastest = took
	}
	t.bytes += bytes
}

// bytesPer returns the bytes that arrive within span at the average rate until now.
func (t *tally) bytesPer(span, now time.Duration) int {
	return int(float64(t.bytes) * float64(span) / float64(now-t.since))
}
