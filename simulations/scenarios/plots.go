package scenarios

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// plot is faults that aim at roles and wait for their moment: most rules of replication matter only after three or four of them in a certain order, which
// faults that are drawn one by one hardly ever have. It lists its acts; the network is mended after the last.
type plot func(*scene) []act

// act does something, or is tried again and again until it reports that its moment has come, for actMax at most.
type act func() bool

const (
	actMax   = 5 * time.Second
	actEvery = 500 * time.Microsecond
)

// scene is one partition, and who has which role there when a plot begins.
type scene struct {
	*nemesis
	chance    *sim.Stream
	key       protocol.TopicPartition
	leader    *node
	followers []*node // in sync, one at least, in an order that is drawn
}

// play plays the plot of the plan until the nemesis stops.
func (m *nemesis) play(s *sim.Stream) {
	m.world.After(s.Duration(100*time.Millisecond, time.Second), func() {
		if sc := m.cast(s); sc != nil {
			sc.perform(m.plan.plot(sc), m.world.Now())
		} else if !m.stopped {
			m.play(s)
		}
	})
}

// cast draws a partition; nil if that has no leader with followers now.
func (m *nemesis) cast(s *sim.Stream) *scene {
	topics := m.stage.Topics()
	if len(topics) == 0 {
		return nil
	}
	t := topics[s.IntN(len(topics))]
	sc := &scene{nemesis: m, chance: s, key: protocol.TopicPartition{Topic: t.ID, Partition: s.Int32N(t.Partitions)}}
	p := m.decided(sc.key)
	if p == nil || p.Leader == protocol.NoNode || len(p.ISR) < 2 {
		return nil
	}
	sc.leader = m.nodes[p.Leader-1]
	for _, i := range s.Perm(len(p.ISR)) {
		if id := p.ISR[i]; id != p.Leader {
			sc.followers = append(sc.followers, m.nodes[id-1])
		}
	}
	return sc
}

// perform goes on with the acts that are left, the first of which was due since a time.
func (sc *scene) perform(acts []act, since time.Duration) {
	for ; !sc.stopped && len(acts) > 0 && acts[0](); acts = acts[1:] {
		since = sc.world.Now()
	}
	switch {
	case sc.stopped:
		return
	case len(acts) == 0:
		sc.count(plotPlayed)
	case sc.world.Now()-since < actMax:
		sc.world.After(actEvery, func() { sc.perform(acts, since) })
		return
	}
	sc.mend()
	sc.play(sc.chance)
}

// plotPlayed counts the plots whose moments all came.
const plotPlayed = "plots played to their end"

func do(f func()) act { return func() bool { f(); return true } }

// wait lets a time pass that is drawn up to most.
func (sc *scene) wait(most time.Duration) act {
	left := sc.chance.Duration(0, most)
	return func() bool { left -= actEvery; return left < 0 }
}

// when waits for a decision of the controller.
func (sc *scene) when(is func(*image.Partition) bool) act {
	return func() bool { p := sc.decided(sc.key); return p != nil && p.Leader != protocol.NoNode && is(p) }
}

// succession waits until another node leads, which is the leader of the scene from then on.
func (sc *scene) succession() act {
	return sc.when(func(p *image.Partition) bool {
		before := sc.leader
		sc.leader = sc.nodes[p.Leader-1]
		return sc.leader != before
	})
}

// dropped waits until none of some nodes is in sync.
func (sc *scene) dropped(some ...*node) act {
	return sc.when(func(p *image.Partition) bool {
		return !slices.ContainsFunc(some, func(n *node) bool { return slices.Contains(p.ISR, n.id) })
	})
}

// part cuts the wires between a node and others, both ways.
func (sc *scene) part(n *node, others ...*node) {
	for _, o := range others {
		sc.world.Wire(n.host, o.host).Cut, sc.world.Wire(o.host, n.host).Cut = true, true
	}
}

// delay makes what a node tells another late, by up to most.
func (sc *scene) delay(from, to *node, most time.Duration) {
	sc.world.Wire(from.host, to.host).Min = sc.chance.Duration(most/4, most)
}

// replicas are the nodes that have the partition now.
func (sc *scene) replicas() (out []*node) {
	if p := sc.decided(sc.key); p != nil {
		for _, id := range p.Replicas {
			out = append(out, sc.nodes[id-1])
		}
	}
	return out
}

// controller is the node that decided last.
func (sc *scene) controller() *node { return sc.nodes[max(sc.newest.ControllerID, 1)-1] }

// followerThenLeader: a follower starts again, and its leader dies when it is hardly back.
func followerThenLeader(sc *scene) []act {
	f := sc.followers[0]
	return []act{
		do(func() { f.crash(sc.chance.Chance(0.3)) }), f.ready, sc.wait(30 * time.Millisecond),
		do(func() { sc.leader.crash(false) }), sc.succession(),
	}
}

// replicasInTheDark: all replicas lose their power while they have different tails, and come back in any order.
func replicasInTheDark(sc *scene) []act {
	return []act{do(func() { sc.part(sc.leader, sc.followers[1:]...) }), sc.wait(100 * time.Millisecond), do(func() {
		for _, n := range sc.replicas() {
			n.crash(true)
		}
	}), do(sc.mend), sc.leader.ready, sc.wait(3 * time.Second)}
}

// shortReigns: one leader after the other takes records that no follower gets, and dies.
func shortReigns(sc *scene) (acts []act) {
	for range 2 + sc.chance.IntN(3) {
		acts = append(acts, do(func() { sc.part(sc.leader, sc.replicas()...) }), sc.wait(300*time.Millisecond),
			do(func() { sc.leader.crash(false); sc.mend() }), sc.succession())
	}
	return acts
}

// zombieLeader: a leader is cut off from all nodes, and goes on with the clients that it has while another one leads.
func zombieLeader(sc *scene) []act {
	return []act{do(func() { sc.part(sc.leader, sc.nodes...) }), sc.succession(), sc.wait(2 * time.Second)}
}

// cutsOnBadDisks is shortReigns where disks are full just when a tail is to be cut off, or nodes die in the middle of that.
func cutsOnBadDisks(sc *scene) []act {
	return append([]act{do(func() {
		for _, n := range sc.replicas() {
			effect := []sim.Effect{sim.ENOSPC, sim.ENOSPC, sim.CrashBefore, sim.CrashAfter}[sc.chance.IntN(4)]
			n.host.Disk.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "lowered-position*", Times: 2, Effect: effect})
		}
	})}, shortReigns(sc)...)
}

// slowFollowers: what followers say takes long, so that it meets other leaders and epochs than it was meant for.
func slowFollowers(sc *scene) []act {
	return []act{do(func() {
		for _, to := range sc.replicas() {
			sc.delay(sc.followers[0], to, 400*time.Millisecond)
		}
	}), sc.wait(time.Second), do(func() { sc.leader.crash(false) }), sc.succession(), sc.wait(time.Second)}
}

// heirInDoubt: a follower leaves the in-sync set, and the leader dies right behind the first commit without it: the heir has not heard of that, and does
// not hear from the others, and the disk of who comes back is slow.
func heirInDoubt(sc *scene) []act {
	away := sc.followers[0]
	return []act{do(func() { sc.part(sc.leader, away) }), sc.dropped(away), sc.wait(3 * time.Millisecond), do(func() {
		sc.leader.crash(false)
		away.host.Timing.Work = 100 * time.Millisecond
		for _, f := range sc.followers[1:] {
			sc.part(f, sc.followers[1:]...)
		}
	}), sc.wait(2 * time.Second), do(func() { away.host.Timing = sc.plan.Timing })}
}

// slowDecisions: a follower leaves and joins the in-sync set while questions and answers are long on their way, and falls behind or dies meanwhile.
func slowDecisions(sc *scene) []act {
	f := sc.followers[0]
	caughtUp := func() bool { v := f.view(sc.key); return v != nil && v.LogEndOffset >= sc.committed[sc.key].end }
	slow := do(func() {
		sc.delay(sc.leader, sc.controller(), 800*time.Millisecond)
		sc.delay(sc.controller(), sc.leader, 400*time.Millisecond)
	})
	return []act{slow, do(func() { sc.part(sc.leader, f) }), sc.dropped(f), sc.wait(time.Second), do(sc.mend), slow, caughtUp, sc.wait(100 * time.Millisecond), do(func() {
		switch sc.part(sc.leader, f); sc.chance.IntN(3) {
		case 0:
			f.crash(true)
		case 1:
			sc.followers[len(sc.followers)-1].crash(false)
		}
	}), sc.wait(2 * time.Second)}
}

// lastStanding: the in-sync set shrinks to the leader, which then loses its power.
func lastStanding(sc *scene) []act {
	if sc.nodes[sc.plan.Unplugged-1].powerLosses == 0 { // any one node may be that
		sc.plan.Unplugged = sc.leader.id
	}
	return []act{
		do(func() { sc.part(sc.leader, sc.followers...) }), sc.dropped(sc.followers...), sc.wait(300 * time.Millisecond),
		do(func() { sc.leader.crash(true) }), sc.wait(3 * time.Second),
	}
}

// longAbsence: a follower is cut off until others have deleted what it lacks, or the whole topic.
func longAbsence(sc *scene) []act {
	return []act{do(func() { sc.part(sc.followers[0], sc.nodes...) }), sc.wait(4 * time.Second), sc.wait(4 * time.Second), do(func() {
		if sc.chance.Chance(0.5) {
			sc.followers[0].crash(true)
		}
	})}
}

// sessionsEndTogether: a leader and a follower fall silent in the same moment.
func sessionsEndTogether(sc *scene) []act {
	return []act{do(func() { sc.part(sc.leader, sc.nodes...); sc.part(sc.followers[0], sc.nodes...) }), sc.succession()}
}

// zombieController: the controller is cut off from all nodes, and another one must decide.
func zombieController(sc *scene) []act {
	old := sc.controller()
	return []act{do(func() { sc.part(old, sc.nodes...) }), func() bool { return sc.controller() != old }, sc.wait(2 * time.Second)}
}
