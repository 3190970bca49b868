package replica

import "time"

const (
	// paceAhead is how much of what was not used yet may go at once, paceBehind how much of what went too much is remembered: more than that many seconds
	// of the rate are forgotten. Kafka measures over eleven seconds.
	paceAhead  = 1.0
	paceBehind = 10.0
)

// Pace holds what goes from or to a node to a rate in bytes a second, which may change at any time. What goes is not split: one piece may be too much, and
// the next waits for that. Times are on the monotonic clock. The zero value has had nothing to do. Source: KIP-73; ReplicationQuotaManager.
type Pace struct {
	at   time.Duration // of left
	left float64       // bytes that may go now; negative: so many went too much
}

// Count takes note of bytes that went.
func (p *Pace) Count(now time.Duration, rate int64, bytes int) {
	p.turn(now, rate)
	p.left = max(p.left-float64(bytes), -paceBehind*float64(rate))
}

// Exceeded reports whether nothing more may go now.
func (p *Pace) Exceeded(now time.Duration, rate int64) bool {
	p.turn(now, rate)
	return p.left <= 0
}

func (p *Pace) turn(now time.Duration, rate int64) {
	p.left = min(p.left+float64(rate)*(now-p.at).Seconds(), paceAhead*float64(rate))
	p.at = now
}
