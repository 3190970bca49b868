package scenarios

import (
	"io"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// together makes a plan one of a cluster with one topic of so many replicas. Some nodes may have none, so that the controller is not always among them.
func together(p *Plan, s *sim.Stream, replicas int) {
	c := &p.Clients
	p.Nodes, p.Span, p.AdminPace, p.Settle = max(3, replicas+s.IntN(3)), 10*time.Second, time.Second, 2*time.Second
	c.Replicas, c.MinISR, c.Racks, c.Topics, c.Consumers, c.Pace = replicas, 1+s.IntN(2), p.Nodes, 1, 1, 50*time.Millisecond
}

// plotted is the shape of a plot among one of several numbers of replicas.
func plotted(story plot, replicas ...int) func(*Plan, *sim.Stream) {
	return func(p *Plan, s *sim.Stream) {
		together(p, s, replicas[s.IntN(len(replicas))])
		p.plot = story
	}
}

// cached makes a plan one of durability=os in which one node loses its power: that must cost nothing.
func cached(p *Plan, s *sim.Stream) {
	p.Clients.OS, p.Clients.MinISR, p.Unplugged, p.Writeback = 1, 2, protocol.NodeID(1+s.IntN(p.Nodes)), 0
}

// replicated are the directed scenarios of several nodes.
var replicated = []scenario{
	{name: "a1-follower-then-leader", doc: "a follower starts again and its leader dies at once (A1, KIP-101)", shape: plotted(followerThenLeader, 2, 3)},
	{name: "a2-replicas-in-the-dark", doc: "all replicas lose their power with different tails, and any leads next (A2, H1)", shape: plotted(replicasInTheDark, 2, 3)},
	{name: "a3-short-reigns", doc: "leaders die one after the other, each with records of its own (A3, A4, A7, A8, A10, A12, H11; KIP-279)", shape: plotted(shortReigns, 2, 3, 3)},
	{name: "a5-heir-in-doubt", doc: "a replica that lacks records meets a leader that does not know the high watermark (A5, KAFKA-7128)", shape: plotted(heirInDoubt, 4)},
	{name: "a6-zombie-leader", doc: "a leader is cut off and replaced while clients stay with it (A6, B22, H9, H10; KIP-320)", shape: plotted(zombieLeader, 2, 3)},
	{
		name: "a11-left-behind", doc: "a follower comes back when its leader has deleted what it lacks (A11, A14, H7; KAFKA-9491)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(longAbsence, 3)(p, s)
			p.Clients.Trims, p.AdminPace, p.Kills = true, 100*time.Millisecond, 4*time.Second
		},
	},
	{name: "a13-cuts-on-bad-disks", doc: "cuts are refused or broken off while leaders change (A13, KAFKA-16541)", shape: plotted(cutsOnBadDisks, 3)},
	{
		name: "a15-follower-forgets", doc: "a follower loses its page cache, and is back before anything was committed without it (A15, KAFKA-15221)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 2)
			cached(p, s)
			p.PowerLosses, p.SegmentBytes, p.Leisurely = 1500*time.Millisecond, 600, true
		},
	},
	{
		name: "a17-slow-followers", doc: "leaders change while followers are slow to say how far they are, and offsets are asked for (A17, H14, H16; KIP-207)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(slowFollowers, 3)(p, s)
			p.AdminPace, p.Clients.Trims = 30*time.Millisecond, s.Chance(0.5)
		},
	},
	{name: "b1-slow-decisions", doc: "the in-sync set changes while the controller is far away (B1, B2, B4, B5, B8; KIP-497)", shape: plotted(slowDecisions, 3, 4)},
	{
		name: "b6-back-without-a-tail", doc: "a follower loses its page cache and is back while its leader asks for it (B6, B14; KIP-903)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(slowDecisions, 3)(p, s)
			cached(p, s)
			p.Downtime, p.PowerLosses = 5*time.Millisecond, 5*time.Second
		},
	},
	{
		name: "b9-last-replica-standing", doc: "the last replica in sync loses its page cache (B7, B9, B15; KIP-966)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(lastStanding, 2, 3)(p, s)
			cached(p, s)
			p.Leisurely = true
		},
	},
	{
		name: "b10-replicas-on-the-move", doc: "reassignments replace and cancel one another while nodes die (A9, B3, B10, B11, H8, H18; KIP-455)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 2+s.IntN(2))
			p.Nodes, p.AdminPace, p.Kills, p.Pauses, p.Span = 4, 20*time.Millisecond, 3*time.Second, 2*time.Second, 5*time.Second
		},
	},
	{name: "b12-sessions-end-together", doc: "several brokers fall silent in one moment (B12, KAFKA-13173)", shape: plotted(sessionsEndTogether, 3, 4)},
	{
		name: "b13-made-again-meanwhile", doc: "topics are deleted and made again while a node is away, which then needs a snapshot (B13, B18; KAFKA-14616)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(longAbsence, 2)(p, s)
			p.Clients.Deletes, p.Clients.Topics, p.AdminPace = true, 3, 20*time.Millisecond
		},
	},
	{
		name: "b16-rolling-stops", doc: "nodes are stopped in good order, again and again (B16, KAFKA-13858)",
		shape: func(p *Plan, s *sim.Stream) { together(p, s, 3); p.CleanStops = time.Second },
	},
	{name: "b20-zombie-controller", doc: "the controller is cut off, and another one decides (B20, KAFKA-15489)", shape: plotted(zombieController, 3)},
	{
		name: "c4-failing-disks", doc: "disks of leaders and followers fail or are full under transactions (C4, H21, S8, S9; KAFKA-7866)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 3)
			p.Clients.Transactors, p.Clients.Producers = 1, 1
			p.WriteErrors, p.SyncErrors, p.ReadErrors, p.FullDisks, p.Kills = 3*time.Second, 5*time.Second, 5*time.Second, 2*time.Second, 4*time.Second
		},
	},
	{
		name: "c6-compacted-replicas", doc: "compacted logs, the coordinators' too, are copied with their gaps and taken over (C5, C6; KAFKA-9065)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 3)
			p.Coordinators, p.Kills, p.SegmentBytes, p.Span = true, 2*time.Second, s.Between(600, 2500), 6*time.Second
			p.Clients.Compacted, p.Clients.Transactors, p.Clients.Committers, p.Clients.Producers = 1, 1, 1, 1
		},
	},
	{
		name: "c9-buffers-between-nodes", doc: "large answers for several partitions reach followers in pooled buffers (C9)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 3)
			p.Clients.Partitions, p.Clients.PadMax, p.Clients.FetchBytes, p.SegmentBytes, p.Span, p.Kills = 6, 30_000, 1<<20, 256<<10, 2*time.Second, time.Second
		},
	},
	{
		name: "h2-one-cache-and-pauses", doc: "one node loses its page cache while others stand still (H2)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 3)
			cached(p, s)
			p.PowerLosses, p.Pauses = 1500*time.Millisecond, time.Second
		},
	},
	{
		name: "h3-rot-on-one-node", doc: "bits of one node rot: the others have everything (H3)",
		shape: func(p *Plan, s *sim.Stream) { together(p, s, 3); p.Rot, p.Clients.MinISR = 3, 2 },
	},
	{
		name: "h5-churn", doc: "a node joins and another gets a new disk while the network breaks and nodes die (H5)",
		shape: func(p *Plan, s *sim.Stream) {
			together(p, s, 3)
			p.Nodes, p.Late, p.NewDisk, p.Clients.MinISR, p.Wires, p.Kills = 5, 5, protocol.NodeID(1+s.IntN(4)), 2, 2*time.Second, 3*time.Second
		},
	},
	{
		name: "h17-clocks", doc: "the clocks of nodes jump and drift apart (H17)",
		shape: func(p *Plan, s *sim.Stream) { together(p, s, 3); p.ClockJumps, p.Drift = 500*time.Millisecond, 0.02 },
	},
	{
		name: "s3-coordinators-replaced", doc: "leaders and coordinators die with decisions and markers that no follower has (A16, S1, S3, S4, S6)",
		shape: func(p *Plan, s *sim.Stream) {
			plotted(shortReigns, 3)(p, s)
			copying(p)
			p.Clients.Topics, p.Clients.Committers, p.Clients.ModernMembers = 2, 1, 2
		},
	},
}

// Replicated runs the one of these that the seed names.
func Replicated(seed uint64, trace io.Writer) *Result {
	d := replicated[seed%uint64(len(replicated))]
	r := d.run(seed, trace)
	r.Drawn = d.name + ": " + r.Drawn
	return r
}
