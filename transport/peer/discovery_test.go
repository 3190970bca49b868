package peer

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// serviceNet resolves every name to a list that the test changes.
type serviceNet struct {
	env.Net
	addresses []string
}

func (n *serviceNet) Resolve(_ string, _ time.Duration, done func([]string)) { done(n.addresses) }

func (n *node) lanesUp() (count int) {
	for _, s := range n.links.Stats() {
		if s.Up {
			count++
		}
	}
	return count
}

func TestSeekFollowsAllAddressesOfAName(t *testing.T) {
	w, service := sim.NewWorld(1, nil), &serviceNet{}
	a := start(t, w, 1, func(c *Config) { service.Net, c.Net = c.Net, service })
	start(t, w, 2, nil)
	start(t, w, 3, nil)
	a.links.Seek("n1:9")
	for others, addresses := range [][]string{nil, {"n1:9", "n2:9"}, {"n1:9", "n3:9"}} {
		service.addresses = addresses
		w.RunFor(2 * lookupPauseMax)
		if a.lanesUp() != others*int(lanes) {
			t.Errorf("with %v: %d lanes are up", addresses, a.lanesUp())
		}
	}
}
