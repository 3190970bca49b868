package verifier

import "math"

// Update is the Total of a counter after the message with a Number. Both should rise by one with each update.
type Update struct{ Number, Total int }

// Counters checks actors that count numbered messages. The zero value is ready for use.
type Counters struct {
	Sum            int // of the latest totals
	Lost, Repeated int

	latest map[string]Update // with the highest Number so far
}

// Read takes the next committed update of a key.
func (c *Counters) Read(key string, u Update) {
	if c.latest == nil {
		c.latest = map[string]Update{}
	}
	before := c.latest[key]
	c.latest[key] = Update{max(u.Number, before.Number), u.Total}
	sent, counted := u.Number-before.Number, u.Total-before.Total
	c.Sum += counted
	switch {
	case sent < 1:
		c.Repeated++
	case counted > sent:
		c.Repeated += counted - sent
	default:
		c.Lost += sent - min(counted, 1)
	}
}

// Rounds returns the highest Number that all of so many keys have reached.
func (c *Counters) Rounds(keys int) int {
	if len(c.latest) < keys {
		return 0
	}
	rounds := math.MaxInt
	for _, u := range c.latest {
		rounds = min(rounds, u.Number)
	}
	return rounds
}
