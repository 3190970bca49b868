package peer

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
)

func TestPruneKeepsTheLinkToAConnectedNode(t *testing.T) {
	w, a, b := linked(t)
	b.links.Connect(1, "n1:9")
	w.RunFor(time.Second)
	a.links.Prune(2)
	w.RunFor(time.Second)
	if stats := a.links.Stats(); len(stats) == 0 || !stats[0].Up {
		t.Fatalf("node 2 is connected, but has no link in return: %+v", stats)
	}
	b.Process().Kill()
	w.RunFor(time.Second)
	a.links.Prune(2)
	w.RunFor(time.Second)
	if stats := a.links.Stats(); len(stats) != 0 {
		t.Errorf("node 2 is gone, but is still dialed: %+v", stats)
	}
}

func TestANewLinkWaitsForTheEndOfTheOldOne(t *testing.T) {
	links := &Links{}
	links.routes.Store(&routes{})
	harness := actortest.New(t, &hub{Config: &Config{}, links: links})
	harness.Deliver(connect{node: 2, address: "old:9"})
	old := (*links.routes.Load())[2].lane[Control]
	harness.Deliver(prune{2})
	actortest.Expect(t, harness.Deliver(connect{node: 2, address: "new:9"}))
	harness.Deliver(actors.Terminated{Who: old})
	if r := (*links.routes.Load())[2]; r == nil || r.address != "new:9" {
		t.Errorf("got the route %+v, want one to new:9", r)
	}
}
