package isolation

import "time"

const (
	// Lease is how long a reservation lasts if its broker neither renews nor cancels it.
	Lease = 5 * time.Second
	// Timeout is how long another broker may take to respond.
	Timeout = 2 * time.Second
	// retryMin and retryMax bound the pause between two rounds of requests. retryMax also paces renewals.
	retryMin = 2 * time.Millisecond
	retryMax = 500 * time.Millisecond
)

// claim is this broker's attempt to have the member to itself. It asks the other brokers in rounds.
type claim struct {
	active  bool
	round   uint64 // counts on across claims, so that a late response is ignored
	rounds  int    // of this claim that have ended
	pending int    // responses of this round
	highest Load   // among its responses so far
	began   time.Duration
	next    time.Duration // when the next round is due

	elsewhere Load          // the result of the last round
	until     time.Duration // the leases of the last round last at least until then
}

func (c *claim) confirmed(now time.Duration) bool { return c.elsewhere < Busy && now < c.until }

// Step is what the actor must do for a claim.
type Step int8

const (
	// Wait means nothing is to be sent.
	Wait Step = iota
	// Ask means to send a reservation to the other brokers, and to call Asked.
	Ask
	// Cancel means to cancel the reservations.
	Cancel
)

// Claim begins, continues or ends the claim. due says that the member is fetching from a partition in which a last
// delivery is next.
func (m *Member) Claim(now time.Duration, due bool) Step {
	c := &m.claim
	switch wanted := m.onLast(now) || due && !m.Reserved(now) && m.Load(now) < Busy; {
	case !wanted && c.active:
		*c = claim{round: c.round + 1}
		return Cancel
	case wanted && c.pending == 0 && c.next <= now:
		c.active = true
		return Ask
	}
	return Wait
}

// Asked begins a round of requests to so many brokers, and returns its number.
func (m *Member) Asked(now time.Duration, brokers int) (round uint64) {
	c := &m.claim
	c.round++
	c.pending, c.highest, c.began = brokers, Idle, now
	if brokers == 0 {
		c.end(now)
	}
	return c.round
}

// Answered takes the response of one broker, and reports whether that ends the round.
func (m *Member) Answered(now time.Duration, round uint64, load Load) bool {
	c := &m.claim
	if round != c.round {
		return false
	}
	c.highest = max(c.highest, load)
	c.pending--
	if c.pending == 0 {
		c.end(now)
	}
	return c.pending == 0
}

func (c *claim) end(now time.Duration) {
	c.elsewhere, c.until, c.next = c.highest, c.began+Lease-Timeout, now+retryMax
	if c.elsewhere >= Busy {
		c.next = now + min(retryMin<<min(c.rounds, 10), retryMax)
	}
	c.rounds++
}

// Undecided reports whether the first round of a claim is in flight. A fetch waits for that.
func (m *Member) Undecided() bool { return m.claim.active && m.claim.rounds == 0 }

// Deadline is when Claim must be called again. If there is none, other brokers need nothing of this Member.
func (m *Member) Deadline(now time.Duration) (at time.Duration, ok bool) {
	switch c := &m.claim; {
	case c.active && c.pending == 0:
		return c.next, true
	case c.active || m.Reserved(now):
		return now + retryMax, true
	case now < m.leftUntil:
		return m.leftUntil, true
	}
	return 0, false
}
