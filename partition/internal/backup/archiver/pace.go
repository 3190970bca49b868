package archiver

import "time"

// Uploads that start together take every CPU until they end, and produce requests queue behind them. So a round starts
// its objects one by one, at the rate that clears the backlog in a quarter of the interval, or in paceSpanMax. Under a
// steady load that is about the producers' rate, and a large backlog is not slowed down.
const (
	paceSpanMax = 5 * time.Second
	paceMin     = 64 << 20 // bytes per second
)

// paceOf returns the rate for a backlog, in bytes per second.
func paceOf(backlog int64, interval time.Duration) int64 {
	span := min(interval/4, paceSpanMax)
	return max(paceMin, int64(float64(backlog)/span.Seconds()))
}

// paced calls start when it is an object's turn.
func (a *agent) paced(p *plan, o *object, start func()) {
	rate := paceOf(a.pending.Load(), a.config.Interval)
	if s := p.session; s != nil { // its rounds do not slow down as the backlog shrinks
		s.pace = max(s.pace, rate)
		rate = s.pace
	}
	a.root.After(a.pacer.Reserve(a.ctx.Mono(), o.bytes, rate), start)
}
