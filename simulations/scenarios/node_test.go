package scenarios

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// listener is a client that only connects.
type listener struct{}

func (listener) Received([]byte) {}
func (listener) Closed()         {}

// TestNodesFailAlone starts three nodes, each a cluster of its own, and holds that what befalls one is not noticed by the others.
func TestNodesFailAlone(t *testing.T) {
	plan := quietPlan(sim.NewStream(1, "nodes"))
	plan.Nodes = 3
	r := newRun(1, plan, nil)
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	for _, n := range r.nodes {
		n.boot()
	}
	ready := func() bool { return !r.any(func(n *node) bool { return !n.ready() }) }
	if !r.until(setupMax, ready) {
		t.Fatalf("not ready after %v: %v", setupMax, r.world.Failures())
	}
	reached := func() (out []check.Server) {
		for _, address := range r.env.Brokers() {
			if c := r.env.Dial(address, listener{}); c != nil {
				out = append(out, c.Server())
			}
		}
		return out
	}
	expect := func(when string, want ...check.Server) {
		t.Helper()
		got := reached()
		if len(got) != len(want) {
			t.Fatalf("%s: clients reach %v, want %v", when, got, want)
		}
		for i := range got {
			if got[i] != want[i] {
				t.Errorf("%s: clients reach %v, want %v", when, got, want)
			}
		}
	}
	one, two, three := check.Server{Node: 1, Life: 1}, check.Server{Node: 2, Life: 2}, check.Server{Node: 3, Life: 3}
	expect("at first", one, two, three)
	r.nodes[0].host.Split = true
	expect("with a split", two, three)
	r.nodes[0].heal()
	r.nodes[1].crash(true)
	expect("without power", one, three)
	if !r.until(restartMax, ready) {
		t.Fatalf("node 2 is not back after %v: %v", restartMax, r.world.Failures())
	}
	expect("with power again", one, check.Server{Node: 2, Life: 4, Era: 1}, three)
	if faults := r.stage.Rec.History().Faults; len(faults) != 1 || faults[0].Node != 2 {
		t.Errorf("faults: %+v", faults)
	}
	r.world.RunFor(time.Second)
	if found := r.world.Failures(); len(found) > 0 {
		t.Error(found)
	}
}

// TestFaultsFindEveryNode holds that each node of a cluster is struck, and that a single one costs no draw.
func TestFaultsFindEveryNode(t *testing.T) {
	for _, nodes := range []int{1, 5} {
		plan := quietPlan(sim.NewStream(1, "nodes"))
		plan.Nodes = nodes
		r := newRun(1, plan, nil)
		struck, draws := map[*node]int{}, map[uint64]bool{}
		(&nemesis{run: r}).strike("test", time.Second, func(n *node, s *sim.Stream) {
			struck[n]++
			draws[s.Uint64()] = true
		})
		r.world.RunFor(2 * time.Minute)
		if len(struck) != nodes {
			t.Errorf("%d of %d nodes were struck", len(struck), nodes)
		}
		again := r.world.Stream("nemesis/test")
		again.Exp(time.Second)
		if free := draws[again.Uint64()]; free != (nodes == 1) {
			t.Errorf("%d nodes: the first fault drew nothing before: %v", nodes, free)
		}
	}
}
