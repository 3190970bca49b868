package dispatch

import (
	"slices"
	"time"
)

// The default strategy of protoactor stops an actor at its eleventh panic within ten seconds. The backoff of each
// chain cannot prevent that, because many chains share the actor.
const (
	panicWindow = 10*time.Second + 100*time.Millisecond
	panicsMax   = 9
	panicPause  = 10 * time.Millisecond // doubles with each panic in the window
)

// pace slows deliveries to handlers that the application supervises, while they panic.
type pace struct {
	concurrency      int
	limit            int     // of running deliveries: 1 after a panic, and one more with each success
	panics           []crash // within panicWindow, oldest first
	firstAt, retryAt time.Duration
}

type crash struct {
	at    time.Duration
	actor string
	first bool // during a first delivery
}

// SetConcurrency bounds the deliveries whose handler has not returned.
func (m *Machine) SetConcurrency(n int) {
	if n != m.pace.concurrency {
		m.pace.concurrency, m.pace.limit = n, n
	}
}

// Panicked counts a panic of an actor against its restart limit. Call it before Crashed.
func (m *Machine) Panicked(now time.Duration, actor string) {
	retries := m.matching(func(d *Delivery) bool { return d.Count > 1 })
	p := &m.pace
	p.panics = slices.DeleteFunc(p.panics, func(c crash) bool { return c.at+panicWindow <= now })
	p.panics = append(p.panics, crash{at: now, actor: actor, first: len(retries) == 0})
	all, first := 0, 0
	for _, c := range slices.Backward(p.panics) {
		if c.actor != actor {
			continue
		}
		all++
		if c.first {
			first++
		}
		if all == panicsMax {
			p.firstAt = max(p.firstAt, c.at+panicWindow)
			break
		}
	}
	p.limit = min(1, p.concurrency)
	p.firstAt = max(p.firstAt, now+panicPause<<first)
	p.retryAt = max(p.retryAt, p.firstAt, now+panicPause<<all)
}

func (p *pace) succeeded() {
	if p.limit < p.concurrency {
		p.limit++
	}
}

// allowed returns when the next delivery may be sent. Retries wait longer, so that they leave restarts for the rest.
func (p *pace) allowed(retry bool) time.Duration {
	if retry {
		return p.retryAt
	}
	return p.firstAt
}
