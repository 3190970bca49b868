package node

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// With durability=os a power loss takes records that a group has read, and not its offset. Whether the log has grown beyond that again or not, the group
// reads what was written in their place, and nothing twice.
func TestANativeConsumerReadsWhatTookThePlaceOfLostRecords(t *testing.T) {
	for _, anew := range []int{0, 1, 5} {
		c := &copies{fleet: newFleet(t, 1)}
		s := c.ships[0]
		var got []int64
		boot := func() {
			s.boot(1)
			c.ready(s)
			c.world.RunFor(time.Second)
		}
		consume := func() {
			got = nil
			system := s.node.System()
			reader := system.Edge("application", func(msg any) {
				if m, ok := msg.(*protocol.Delivered); ok {
					for _, r := range m.Records {
						got = append(got, r.Offset)
					}
					system.Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
				}
			})
			if _, err := system.Spawn(client.Consume(client.Consumption{Routes: s.node.Client(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{reader}})); err != nil {
				t.Fatal(err)
			}
			c.world.RunFor(5 * time.Second)
		}
		boot()
		c.topic = s.create("t", 3, protocol.ConfigEntry{Key: "durability", Value: "os"}).ID
		c.world.RunFor(time.Second)
		c.produce(2)
		c.stop(s)
		boot()
		c.produce(3)
		if consume(); len(got) != 15 {
			t.Fatalf("before: %v", got)
		}
		s.Process().PowerLoss(sim.Crash{})
		boot()
		c.world.RunFor(time.Minute) // the member before is given up
		var want []int64
		for i := range c.acked {
			end := s.node.Table().Get(c.at(i)).View().LogEndOffset
			if end == 5 && i == 0 {
				t.Fatal("nothing was lost")
			}
			for k := range int64(anew) {
				want = append(want, end+k)
			}
		}
		c.produce(anew)
		consume()
		slices.Sort(want)
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%d records anew: read %v, want %v", anew, got, want)
		}
	}
}

// What a consumer has read may not have reached a replica yet, and what a replica has not committed it may still cut.
func TestOnlyAReplicaThatKnowsSendsAConsumerBack(t *testing.T) {
	c := &copies{fleet: newFleet(t, 1)}
	s := c.ships[0]
	for i := range 2 { // two records of epoch 0, and two of the next
		s.boot(1)
		if c.ready(s); i == 0 {
			c.topic = s.create("t", 3).ID
		}
		c.world.RunFor(time.Second)
		if c.produce(2); i == 0 {
			c.stop(s)
		}
	}
	leader := *s.node.Table().Get(c.at(0)).View()
	follower := leader
	follower.Leader, follower.InSync = false, true
	unsure := follower
	unsure.HighWatermark, unsure.LastStableOffset = 2, 2
	for name, x := range map[string]struct {
		v            *partition.View
		epoch        protocol.LeaderEpoch
		offset, want int64
	}{
		"at the end of its epoch":      {&leader, 0, 2, -1},
		"beyond the end of its epoch":  {&leader, 0, 3, 2},
		"beyond the end of the log":    {&leader, leader.LeaderEpoch, 5, 4},
		"an epoch that is not known":   {&leader, leader.LeaderEpoch + 1, 3, -1},
		"committed on a follower":      {&follower, 0, 3, 2},
		"beyond the end of a follower": {&follower, leader.LeaderEpoch, 5, -1},
		"not committed":                {&unsure, 0, 3, -1},
	} {
		got := int64(-1)
		if m, _ := partition.Read(x.v, &protocol.FetchRecords{Offset: x.offset, LastEpoch: &x.epoch, Follower: true}); m.DivergingEnd != nil {
			got = *m.DivergingEnd
		}
		if got != x.want {
			t.Errorf("%s: sent back to %d, want %d", name, got, x.want)
		}
	}
}
