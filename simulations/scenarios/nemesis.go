package scenarios

import (
	"time"

	"github.com/troupe-broker/troupe/simulations/sim"
)

// nemesis breaks things, each class of faults by its own stream of chance, until it is told to stop. What a fault does to a node stands
// with the node.
type nemesis struct {
	*run
	stopped bool
}

// unleash starts every class of faults of the plan.
func (r *run) unleash() *nemesis {
	m, p := &nemesis{run: r}, &r.plan
	r.net.Link = p.Link
	if p.distance > 0 {
		m.mend()
	}
	for i, n := range r.nodes {
		n.host.Disk.Writeback, n.host.Timing = p.Writeback, p.Timing
		n.host.SetDrift([]float64{p.Drift, -p.Drift}[i%2]) // apart from its neighbours
	}
	m.strike("kill", p.Kills, func(n *node, _ *sim.Stream) { n.crash(false) })
	m.strike("power", p.PowerLosses, func(n *node, _ *sim.Stream) { n.crash(true) })
	m.strike("stop", p.CleanStops, func(n *node, _ *sim.Stream) { n.stopCleanly() })
	m.strike("point", p.CrashPoints, func(n *node, s *sim.Stream) { n.crashPoint(s, 60) })
	m.strike("pause", p.Pauses, (*node).pause)
	m.strike("clock", p.ClockJumps, (*node).jump)
	m.strike("write-error", p.WriteErrors, func(n *node, s *sim.Stream) {
		n.inject(s, sim.OpWrite, []sim.Effect{sim.EIO, sim.Short, sim.ENOSPC}[s.IntN(3)])
	})
	m.strike("sync-error", p.SyncErrors, func(n *node, s *sim.Stream) {
		n.inject(s, []sim.Op{sim.OpSync, sim.OpSyncAll, sim.OpSyncDir}[s.IntN(3)], sim.EIO)
	})
	m.strike("read-error", p.ReadErrors, func(n *node, s *sim.Stream) { n.inject(s, sim.OpRead, sim.EIO) })
	m.strike("full", p.FullDisks, (*node).fillDisk)
	m.strike("descriptors", p.Descriptors, (*node).descriptors)
	m.strike("split", p.Splits, (*node).split)
	m.strike("log-dirs", p.LogMoves, (*node).moveLog)
	m.strike("sickness", p.Sicknesses, (*node).sicken)
	m.every("wires", p.Wires, m.rewire)
	m.every("strikes", p.Strikes, m.strikeProgram)
	m.every("blackout", p.Blackouts, func(*sim.Stream) {
		m.count("blackouts")
		for _, n := range m.nodes {
			n.crash(true)
		}
	})
	m.every("operator", time.Second, func(*sim.Stream) {
		for _, n := range m.nodes {
			n.operate()
		}
	})
	if p.NewDisk > 0 {
		m.world.After(m.world.Stream("nemesis/disk").Duration(0, p.Span), r.nodes[p.NewDisk-1].replaceDisk)
	}
	if p.Rot > 0 {
		m.every("rot", p.Span/time.Duration(p.Rot+1), r.nodes[0].rot)
	}
	if r.bucket != nil {
		m.breakBucket()
	}
	if p.plot != nil {
		m.play(m.world.Stream("nemesis/plot"))
	}
	return m
}

// every calls f again and again, with mean between. Each class draws from a stream of its own.
func (m *nemesis) every(name string, mean time.Duration, f func(*sim.Stream)) {
	s := m.world.Stream("nemesis/" + name)
	var next func()
	next = func() {
		m.world.After(s.Exp(mean), func() {
			if m.stopped {
				return
			}
			f(s)
			next()
		})
	}
	if mean > 0 {
		next()
	}
}

// strike is every for faults that hit one node, drawn each time. Where there is only one nothing is drawn.
func (m *nemesis) strike(name string, mean time.Duration, f func(*node, *sim.Stream)) {
	m.every(name, mean, func(s *sim.Stream) {
		victim := 0
		if len(m.nodes) > 1 {
			victim = s.IntN(len(m.nodes))
		}
		f(m.nodes[victim], s)
	})
}

// rewire draws anew how each direction between two nodes is broken. Mostly it is not; or some of the nodes are cut off from the others.
func (m *nemesis) rewire(s *sim.Stream) {
	m.count("networks rewired")
	away := 0 // so many of the nodes, from the one drawn on
	if s.Chance(0.3) {
		away = 1 + s.IntN(len(m.nodes)/2)
	}
	first := s.IntN(len(m.nodes))
	parted := func(i int) bool { return (i-first+len(m.nodes))%len(m.nodes) < away }
	for i, from := range m.nodes {
		for j, to := range m.nodes {
			wire := m.world.Wire(from.host, to.host)
			*wire = m.plan.healthyWire()
			if away > 0 {
				wire.Cut = parted(i) != parted(j)
				continue
			}
			switch s.IntN(12) {
			case 0:
				wire.Reset = 0.05
			case 1:
				wire.HalfOpen, wire.Hang = 0.05, 0.01
			case 2:
				wire.Stall, wire.StallMean, wire.Bandwidth = 0.1, 100*time.Millisecond, 4<<20
			case 3:
				wire.Cut = true
			}
		}
	}
}

// operate restarts a node with something offline that its disk made fail; it is the cure the broker asks for.
func (n *node) operate() {
	if l := n.life; n.ready() && !l.leaving && n.host.Disk.Injected > l.injected && l.wounded() {
		n.run.count("restarts by the operator")
		if n.down.Chance(0.5) {
			n.crash(false)
		} else {
			n.stopCleanly()
		}
	}
}

// heal ends all faults: no new ones, the network is quiet, the nodes are well.
func (m *nemesis) heal() {
	m.stopped = true
	m.net.Link = sim.DefaultLink
	m.healPrograms()
	if m.bucket != nil {
		m.bucket.Heal()
	}
	for _, n := range m.nodes {
		n.heal()
	}
	m.mend()
	if m.storeMover != nil {
		m.storeMover.finish()
	}
}

// mend makes the network between the nodes whole.
func (m *nemesis) mend() {
	for _, n := range m.nodes {
		for _, other := range m.nodes {
			*m.world.Wire(n.host, other.host) = m.plan.healthyWire()
		}
	}
}
