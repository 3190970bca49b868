package node

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// A consumer that has read on from the next leader and is sent back to the one before, which is cut off and has not heard of it, must not take the end of that log
// for the end of the records.
func TestAReplacedLeaderDoesNotSayWhereTheNextOnesEpochEnds(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(5)
	c.world.RunFor(3 * time.Second) // until all three vote
	old, next, third := c.roles(0)
	for _, s := range []*ship{next, third} {
		c.world.Wire(old.Host, s.Host).Cut, c.world.Wire(s.Host, old.Host).Cut = true, true
	}
	epoch := func(s *ship) protocol.LeaderEpoch {
		topic, _ := s.node.Images().Load().TopicByID(c.topic)
		p, _ := topic.Partition(0)
		return p.LeaderEpoch
	}
	c.until("another leader", func() bool { return epoch(next) > epoch(old) })
	v := old.node.Table().Get(c.at(0)).View()
	if code := v.Check(protocol.NoLeaderEpoch); code != protocol.None {
		t.Fatalf("it has heard of it: %s", code.Name())
	}
	if code := v.CheckAsked(epoch(old)); code != protocol.None {
		t.Errorf("asked for its own epoch: %s", code.Name())
	}
	if code := v.CheckAsked(epoch(next)); code != protocol.UnknownLeaderEpoch {
		t.Errorf("asked for the next epoch: %s", code.Name())
	}
}
