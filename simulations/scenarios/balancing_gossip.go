package scenarios

import (
	"context"
	"log/slog"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/cluster/placement"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// gossipFault is what happens to the reports from one node to another.
type gossipFault int

const (
	accurate gossipFault = iota
	delayed              // and reordered
	lossy
	missing // the receiver forgets the sender
	frozen  // the receiver keeps the last report
	stale   // the same values with new sequence numbers
	wrong   // the same errors in every report
	erratic // other errors in every report
)

func (f gossipFault) String() string {
	return [...]string{"accurate", "delayed", "lossy", "missing", "frozen", "stale", "wrong", "erratic"}[f]
}

// gossip carries the load reports of a simulated cluster.
type gossip struct {
	run   *run
	draw  *sim.Stream
	views []gossipView // by receiver
	// small has the capacity of some disks as a multiple of a node's even share of the data. Reported capacities grow
	// with the data, so that a steady load means a steady usage. A node sees its own disk as unlimited.
	small map[protocol.NodeID]float64
	sizes map[placement.Key]int64
}

// gossipView is what one node knows, by sender.
type gossipView []gossipLink

type gossipLink struct {
	fault gossipFault
	seed  uint64 // of the errors
	last  *placement.Report
}

// Members implements membership.Hints.
func (v gossipView) Members() (members []membership.Member) {
	for i, link := range v {
		if link.last != nil {
			load := membership.NewLoad(0, *link.last)
			members = append(members, membership.Member{Node: protocol.NodeID(i + 1), Load: load})
		}
	}
	return members
}

func newGossip(r *run) *gossip {
	g := &gossip{run: r, draw: r.world.Stream("gossip"), sizes: map[placement.Key]int64{}}
	for range r.nodes {
		g.views = append(g.views, make(gossipView, len(r.nodes)))
	}
	return g
}

// configure connects a starting process to the gossip, and counts the moves that it logs.
func (g *gossip) configure(n *node, c *broker.Config) {
	c.Hints = func(func()) membership.Hints { return g.views[n.id-1] }
	c.Publish = func(load membership.Load) {
		if report, ok := load.Report(); ok {
			g.publish(n.id, report)
		}
	}
	c.Logger = slog.New(moveCounter{c.Logger.Handler(), g.run})
}

func (g *gossip) drawDisks() {
	g.small = map[protocol.NodeID]float64{}
	for range g.draw.IntN(3) {
		g.small[protocol.NodeID(1+g.draw.IntN(len(g.views)))] = 0.5 + 1.5*g.draw.Float64()
	}
}

// disturb gives some or all links the fault, and heals the others.
func (g *gossip) disturb(fault gossipFault) {
	share := []float64{0.3, 1}[g.draw.IntN(2)]
	g.run.world.Trace.Printf("gossip: %v on a share of %v of the links", fault, share)
	for _, view := range g.views {
		for i := range view {
			view[i].fault = accurate
			if g.draw.Chance(share) {
				view[i].fault, view[i].seed = fault, g.draw.Uint64()
			}
		}
	}
}

func (g *gossip) publish(from protocol.NodeID, report placement.Report) {
	for _, m := range report.Largest {
		g.sizes[m.Key] = max(g.sizes[m.Key], m.Value)
	}
	if multiple, ok := g.small[from]; ok {
		var total int64
		for _, size := range g.sizes {
			total += size * int64(g.run.plan.Clients.Replicas)
		}
		report.Capacity = int64(multiple * float64(total) / float64(len(g.views)))
		report.Free = max(0, report.Capacity-report.Stored)
	}
	g.run.world.Trace.Printf("gossip: node %d reports %v", from, report)
	for _, view := range g.views {
		g.deliver(&view[from-1], report)
	}
}

func (g *gossip) deliver(link *gossipLink, report placement.Report) {
	switch link.fault {
	case delayed:
		g.run.world.After(g.draw.Exp(5*balanceInterval), func() { link.last = &report })
		return
	case lossy, frozen:
		if link.fault == frozen || g.draw.Chance(0.5) {
			return
		}
	case missing:
		link.last = nil
		return
	case stale:
		if link.last != nil {
			report = *link.last
			report.Sequence++
		}
	case wrong:
		falsify(&report, sim.NewStream(link.seed, "errors"))
	case erratic:
		falsify(&report, g.draw)
		report.Sequence = uint32(g.draw.Uint64())
	}
	link.last = &report
}

// falsify scales some values of a report, replaces some by extremes and attributes some to other partitions.
func falsify(r *placement.Report, s *sim.Stream) {
	change := func(value *int64) {
		switch s.IntN(6) {
		case 0:
			*value = []int64{math.MinInt64, -1, 0, 1, 1 << 40, math.MaxInt64}[s.IntN(6)]
		case 1, 2:
			*value = *value * s.Between(1, 16) / 4
		}
	}
	for _, value := range []*int64{&r.Capacity, &r.Free, &r.Stored, &r.BytesIn, &r.BytesOut} {
		change(value)
	}
	r.Busiest, r.Largest = slices.Clone(r.Busiest), slices.Clone(r.Largest)
	if s.Chance(0.2) {
		r.Busiest, r.Largest = r.Largest, r.Busiest
	}
	for _, list := range [][]placement.Measurement{r.Busiest, r.Largest} {
		for i := range list {
			change(&list[i].Value)
			if s.Chance(0.1) {
				list[i].Key = list[0].Key + placement.Key(s.IntN(2))
			}
		}
	}
}

// moveCounter is a log handler that counts the balancer's moves by reason.
type moveCounter struct {
	slog.Handler
	run *run
}

// Enabled implements slog.Handler.
func (c moveCounter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || c.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (c moveCounter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return moveCounter{c.Handler.WithAttrs(attrs), c.run}
}

// Handle implements slog.Handler.
func (c moveCounter) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == "moving a partition" {
		kind, reason := "replica", ""
		for attr := range r.Attrs {
			if attr.Key == "reason" {
				reason = attr.Value.String()
			} else if attr.Equal(slog.Bool("leaderOnly", true)) {
				kind = "leader"
			}
		}
		c.run.count(kind + " moves: " + reason)
	}
	return c.Handler.Handle(ctx, r)
}
