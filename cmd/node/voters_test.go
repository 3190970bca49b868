package node

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Node 1 is not a voter: it neither counts towards the bootstrap nor blocks it with its low ID.
func TestOnlyAllVotersBootstrap(t *testing.T) {
	for last := 1; last < 4; last++ {
		f := newFleet(t, 4)
		for i, s := range f.ships {
			s.more = []protocol.ConfigEntry{{Key: "controller.quorum.voters", Value: "2@n2:9,3@n3:9,4@n4:9"}}
			if i != last {
				s.boot(min(i, 1) * 3)
			}
		}
		built := func() bool { return slices.ContainsFunc(f.ships, func(s *ship) bool { return s.node != nil }) }
		if f.world.RunUntil(10*time.Second, built) {
			t.Fatalf("a cluster formed without node %d", last+1)
		}
		f.ships[last].boot(3)
		f.ready(f.ships...)
		f.one(f.ships...)
	}
}

func TestDrainedVotersAreReplacedBeforeTheyStop(t *testing.T) {
	for _, c := range []struct{ nodes, leaving int }{{5, 2}, {6, 3}, {2, 1}} {
		f, founders := newFleet(t, c.nodes), min(3, c.nodes)
		for _, s := range f.ships[:founders] { // node 1 becomes the controller
			s.boot(founders)
		}
		f.ready(f.ships[:founders]...)
		for _, s := range f.ships[founders:] {
			s.boot(0)
		}
		f.ready(f.ships...)
		stays, drain := f.ships[c.nodes-1], &protocol.AlterConfigs{}
		for _, s := range f.ships[:c.leaving] {
			drain.Resources = append(drain.Resources, protocol.AlterResource{
				Type: protocol.ResourceBroker, Name: strconv.Itoa(s.id), Ops: []protocol.AlterOp{{
					Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: "cordoned.log.dirs", Value: "*"},
				}},
			})
		}
		stays.node.System().Ask(stays.node.controller(), drain, 0, func(any, error) {})
		f.world.RunFor(3 * time.Second)
		for _, s := range f.ships[:c.leaving] {
			s.Process().Kill()
		}
		f.until("fenced", func() bool { return len(stays.node.Images().Load().LiveNodes()) == c.nodes-c.leaving })
	}
}
