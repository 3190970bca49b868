package node

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestVoterWithAFullDiskDoesNotBlockTheOthers(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(2)
	c.world.RunFor(time.Second)
	for _, s := range c.ships {
		s.Process().Kill()
	}
	full := c.ships[2]
	full.Disk.Capacity = 1
	full.boot(3)
	for _, s := range c.ships[:2] { // the full node campaigns first
		s.more = append(s.more, protocol.ConfigEntry{Key: "controller.quorum.election.timeout.ms", Value: "3000"})
		s.boot(3)
	}
	c.ready(c.ships[:2]...)
	full.Disk.Capacity = 0
	c.ready(full)
	c.same()
}

func TestNodeStartsOnAFullDisk(t *testing.T) {
	f := newFleet(t, 1)
	s := f.ships[0]
	for range 5 { // the first start, and one for each file of the reserve
		s.boot(1)
		f.ready(s)
		s.Process().Kill()
		s.Disk.Capacity = s.Disk.Used()
	}
}
