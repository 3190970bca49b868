package demotion

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// cluster applies each verdict at once, as a controller would.
type cluster struct {
	Observation
	machine Machine
	verdict Verdict
	changes int
}

// newCluster has one healthy node for each rack name.
func newCluster(racks ...string) *cluster {
	c := &cluster{Observation: Observation{Controller: 1, Settings: Settings{
		Enabled: true, Stall: 4 * time.Second, SlowDisk: 10 * time.Millisecond, Recovery: 15 * time.Second,
	}}}
	for i, rack := range racks {
		id := protocol.NodeID(i + 1)
		c.Nodes = append(c.Nodes, Node{ID: id, Rack: rack, Live: true, Vitals: &protocol.Vitals{
			Node: id, Dirs: []protocol.DirVitals{{Path: "/data", Logs: true, Metadata: true, Probe: time.Millisecond}},
		}})
	}
	return c
}

func (c *cluster) vitals(node int) *protocol.Vitals  { return c.Nodes[node-1].Vitals }
func (c *cluster) disk(node int) *protocol.DirVitals { return &c.vitals(node).Dirs[0] }

func (c *cluster) stallLink(from, to int, age time.Duration) {
	v := c.vitals(from)
	v.Links = append(v.Links, protocol.LinkVitals{Peer: protocol.NodeID(to), Stalled: age})
}

func (c *cluster) slowLink(from, to int, best time.Duration, rate int64) {
	v := c.vitals(from)
	v.Links = append(v.Links, protocol.LinkVitals{
		Peer: protocol.NodeID(to), RoundTrip: 400 * time.Millisecond, Best: best, Rate: rate,
	})
}

func (c *cluster) lossyLink(from, to int, perThousand int64) {
	v := c.vitals(from)
	v.Links = append(v.Links, protocol.LinkVitals{Peer: protocol.NodeID(to), Loss: perThousand})
}

func (c *cluster) run(d time.Duration) *cluster {
	for range d / Interval {
		c.verdict = c.machine.Observe(&c.Observation)
		if !slices.Equal(c.Demoted, c.verdict.Demotions) {
			c.changes++
		}
		c.Demoted = c.verdict.Demotions
	}
	return c
}

// demoted returns a text such as "2 3:leader".
func (c *cluster) demoted() string {
	var out []string
	for _, d := range c.Demoted {
		out = append(out, fmt.Sprint(int(d.Node))+map[bool]string{false: ":leader"}[d.LeavesISR])
	}
	return strings.Join(out, " ")
}

func (c *cluster) symptoms() string {
	var out []string
	for _, s := range c.verdict.Symptoms {
		out = append(out, fmt.Sprintf("%d:%s", s.Node, s.Kind))
	}
	return strings.Join(out, " ")
}

func TestWhoIsDemoted(t *testing.T) {
	const hung, slow, busy = 5 * time.Second, 20 * time.Millisecond, 100 << 20
	three, five := make([]string, 3), make([]string, 5)
	for _, tc := range []struct {
		name              string
		racks             []string
		sicken            func(c *cluster)
		demoted, symptoms string
	}{
		{"a healthy cluster", three, func(*cluster) {}, "", ""},
		{"a hung disk", three, func(c *cluster) { c.disk(3).OldestIO = hung }, "3", "3:disk_stalled"},
		{"the only node's disk", []string{""}, func(c *cluster) { c.disk(1).OldestIO = hung }, "", "1:disk_stalled"},
		{"shared storage begins to hang", three, func(c *cluster) {
			c.disk(1).OldestIO, c.disk(2).OldestIO = hung, 3*time.Second
		}, "", "1:disk_stalled"},
		{"hung disks in two domains", five, func(c *cluster) {
			c.disk(2).OldestIO, c.disk(4).OldestIO = hung, hung
		}, "2 4:leader", "2:disk_stalled 4:disk_stalled"},
		{"hung disks in one rack", []string{"a", "a", "b", "b", "c", "c"}, func(c *cluster) {
			c.disk(3).OldestIO, c.disk(4).OldestIO = hung, hung
		}, "3 4", "3:disk_stalled 4:disk_stalled"},
		{"one rack is no failure domain", []string{"a", "a", "a", "a", "a"}, func(c *cluster) {
			c.disk(1).OldestIO, c.disk(2).OldestIO = hung, hung
		}, "1 2:leader", "1:disk_stalled 2:disk_stalled"},
		{"a disk 20 times slower", three, func(c *cluster) { c.disk(2).Probe = slow }, "2", "2:disk_slow"},
		{"only its commits are slow", three, func(c *cluster) {
			c.disk(1).Flush, c.disk(2).Flush, c.disk(3).Flush = time.Millisecond, slow, time.Millisecond
		}, "2", "2:disk_slow"},
		{"slower, but below the floor", three, func(c *cluster) { c.disk(2).Probe = 9 * time.Millisecond }, "", ""},
		{"slower, but busier", three, func(c *cluster) { c.disk(2).Probe, c.disk(2).Rate = slow, busy }, "", ""},
		{"slower at the same load", three, func(c *cluster) {
			c.disk(2).Probe, c.disk(2).Rate, c.disk(3).Rate = slow, busy, busy
		}, "2", "2:disk_slow"},
		{"slow while it recovers its logs", three, func(c *cluster) {
			c.disk(2).Probe, c.Nodes[1].Live = slow, false
		}, "", ""},
		{"most disks are slow", three, func(c *cluster) {
			c.disk(1).Probe, c.disk(2).Probe = time.Second, time.Second
		}, "", "1:disk_slow 2:disk_slow"},
		{"slow disks in two domains", five, func(c *cluster) {
			c.disk(1).Probe, c.disk(2).Probe = slow, slow
		}, "", "1:disk_slow 2:disk_slow"},
		{"a failing disk", three, func(c *cluster) { c.disk(1).Error = "read-only" }, "", "1:disk_failing"},
		{"a starved node", three, func(c *cluster) { c.vitals(1).Delay = 80 * time.Millisecond }, "1", "1:starved"},
		{"nothing arrives from one node", three, func(c *cluster) {
			c.stallLink(2, 1, hung)
			c.stallLink(3, 1, time.Second)
		}, "1", "1:link_stalled"},
		{"one link to the controller", three, func(c *cluster) {
			c.Controller = 3
			c.stallLink(2, 3, hung)
		}, "2", "2:link_stalled"},
		{"the links to a fenced node", three, func(c *cluster) {
			c.Nodes[0].Live = false
			c.stallLink(2, 1, hung)
		}, "", ""},
		{"all links", three, func(c *cluster) {
			c.stallLink(1, 2, hung)
			c.stallLink(2, 3, hung)
			c.stallLink(3, 1, hung)
		}, "", "2:link_stalled 3:link_stalled"},
		{"a slow link", three, func(c *cluster) { c.slowLink(1, 3, time.Millisecond, 0) }, "3", "3:link_slow"},
		{"a distant node", three, func(c *cluster) { c.slowLink(1, 3, 300*time.Millisecond, 0) }, "", ""},
		{"a full link", three, func(c *cluster) { c.slowLink(1, 3, time.Millisecond, busy) }, "", ""},
		{"a link that is slow where others keep up", three, func(c *cluster) {
			c.slowLink(1, 3, time.Millisecond, busy)
			c.vitals(2).FastLinkRate = busy
		}, "3", "3:link_slow"},
		{"a node loses packets, on one link just below the threshold", three, func(c *cluster) {
			c.lossyLink(1, 2, 25)
			c.lossyLink(1, 3, 15)
		}, "1", "1:link_slow"},
		{"the whole network loses packets", three, func(c *cluster) {
			c.lossyLink(1, 2, 10)
			c.lossyLink(2, 3, 25)
			c.lossyLink(3, 1, 10)
		}, "", "3:link_slow"},
		{"the controller loses packets, and one of its links stalls", three, func(c *cluster) {
			c.lossyLink(1, 3, 300)
			c.lossyLink(1, 2, 300)
			c.stallLink(2, 1, hung)
		}, "1", "1:link_stalled 1:link_slow"},
		{"little packet loss", three, func(c *cluster) { c.lossyLink(1, 2, 10) }, "", ""},
		{"turned off", three, func(c *cluster) {
			c.Settings.Enabled, c.disk(3).OldestIO = false, hung
		}, "", "3:disk_stalled"},
	} {
		c := newCluster(tc.racks...)
		tc.sicken(c)
		c.run(time.Minute)
		if c.demoted() != tc.demoted || c.symptoms() != tc.symptoms || c.changes > 1 {
			t.Errorf("%s: demoted %q in %d changes, symptoms %q; want %q and %q",
				tc.name, c.demoted(), c.changes, c.symptoms(), tc.demoted, tc.symptoms)
		}
	}
}

// timeUntil returns how long it takes until the demotions are as wanted.
func (c *cluster) timeUntil(want string) (d time.Duration) {
	for ; c.demoted() != want && d < time.Hour; d += Interval {
		c.run(Interval)
	}
	return d
}

func TestRecoveryTakesLongerAfterEachRelapse(t *testing.T) {
	c := newCluster("", "", "")
	episode := func() time.Duration {
		c.disk(3).OldestIO = 5 * time.Second
		c.run(time.Second)
		c.disk(3).OldestIO = 0
		return c.timeUntil("")
	}
	for _, seconds := range []time.Duration{15, 30, 60, 120, 240, 480, 480} {
		if got := episode(); got != seconds*time.Second {
			t.Errorf("restored after %v, want %d s", got, seconds)
		}
		c.run(time.Second)
	}
	c.run(relapseWindow)
	if got := episode(); got != 15*time.Second {
		t.Errorf("after a long healthy time, restored after %v", got)
	}
}

func TestADemotedNodeMustDoBetterThanTheThreshold(t *testing.T) {
	c := newCluster("", "", "")
	c.disk(3).Probe = 12 * time.Millisecond
	if got := c.timeUntil("3"); got != confirmTime {
		t.Errorf("demoted after %v", got)
	}
	c.disk(3).Probe, c.disk(3).Rate = 8*time.Millisecond, 100<<20
	if c.run(10*time.Minute).demoted() != "3" || c.changes != 1 {
		t.Errorf("demoted %q after %d changes", c.demoted(), c.changes)
	}
	c.disk(3).Probe = time.Millisecond
	if got := c.timeUntil(""); got < c.Settings.Recovery || got > c.Settings.Recovery+confirmTime {
		t.Errorf("restored after %v", got)
	}
}

func TestAStallTakesThePlaceOfSlownessInAnotherDomain(t *testing.T) {
	c := newCluster("", "", "", "", "")
	c.disk(1).Probe = time.Second
	c.timeUntil("1")
	c.disk(2).Probe = time.Second
	if c.run(time.Minute).demoted() != "1" {
		t.Errorf("a second slow node: demoted %q", c.demoted())
	}
	c.disk(4).OldestIO = 5 * time.Second
	if c.run(Interval).demoted() != "4" {
		t.Errorf("a stall: demoted %q", c.demoted())
	}
}

// Observe asserts the invariants. Here the nodes also come, go and change their racks.
func TestRandomReportsKeepTheInvariants(t *testing.T) {
	for seed := range testkit.Runs(uint64(200)) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := newCluster("a", "a", "b", "b", "c", "c", "")
		latency := func() time.Duration {
			return []time.Duration{0, 0, 0, time.Millisecond, time.Second, time.Minute}[r.IntN(6)]
		}
		for range 60 {
			node := 1 + r.IntN(len(c.Nodes))
			c.disk(node).Probe, c.disk(node).OldestIO, c.vitals(node).Delay = latency(), latency(), latency()
			c.Nodes[node-1].Live, c.vitals(node).Links = r.IntN(5) > 0, nil
			c.stallLink(node, 1+r.IntN(9), latency())
			c.Nodes[node-1].Rack = []string{"a", "b", "c", ""}[r.IntN(4)]
			c.run(time.Duration(r.IntN(20)) * time.Second)
		}
		c.Nodes = newCluster("", "", "").Nodes
		if c.run(10*time.Minute).demoted()+c.symptoms() != "" {
			t.Fatalf("seed %d: a healthy cluster has demoted %q, symptoms %q", seed, c.demoted(), c.symptoms())
		}
	}
}

func TestRecordsFlowOverASlowLinkButNotPastAStall(t *testing.T) {
	c := newCluster("", "", "", "", "")
	c.slowLink(2, 1, time.Millisecond, 100<<10)
	c.vitals(2).Links[0].Stalled = 2 * Interval
	c.stallLink(3, 1, Interval)
	c.disk(4).OldestIO = 2 * Interval
	c.Nodes[4].Vitals = nil
	for to := protocol.NodeID(2); to <= 5; to++ {
		if c.Flows(1, to) != (to == 2) {
			t.Errorf("to node %d: %v", to, c.Flows(1, to))
		}
	}
}
