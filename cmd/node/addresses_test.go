package node

import (
	"testing"
	"time"
)

func TestAllNodesReturnAtNewAddresses(t *testing.T) {
	for _, join := range []string{"n1:10,n2:10,n3:10", "n1:10", "n3:10"} {
		t.Run(join, func(t *testing.T) {
			c := newCopies(t, "logs")
			c.produce(1)
			c.world.RunFor(2 * time.Second) // all three vote
			for _, s := range c.ships {
				s.Process().Kill()
			}
			for _, s := range c.ships {
				s.more = append(s.more, pairs("peer.listeners", s.Name+":10", "peer.join", join)...)
				s.boot(3)
			}
			c.ready(c.ships...)
			c.whole()
			c.world.RunFor(time.Second) // all nodes know the leaders
			c.produce(1)
			c.same()
		})
	}
}
