package scenarios

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const agentActor = "backup-agent"

// slowDownActors has one kind of actor on one node lag at a time. That spreads the marks of a restore point, and the
// markers of a transaction, over so much time that other transactions fit in between.
func (b *backupRun) slowDownActors(m *nemesis) {
	var victim *node
	var name string
	var mean time.Duration
	draw := b.world.Stream("lag")
	for _, n := range b.nodes {
		n.host.Lag = new(func(actor string) time.Duration {
			if n == b.held && actor == agentActor && b.heldUntil > b.world.Now() {
				return b.heldUntil - b.world.Now()
			}
			if n != victim || actor != name || m.stopped {
				return 0
			}
			return draw.Exp(mean)
		})
	}
	if b.draw.Chance(0.2) {
		return
	}
	m.every("lag", 300*time.Millisecond, func(s *sim.Stream) {
		victim, mean = b.nodes[s.IntN(len(b.nodes))], s.Duration(5*time.Millisecond, 60*time.Millisecond)
		names := []string{agentActor, agentActor, "backup-coordinator", "backup-collector", "backup-auditor",
			"partition-router"}
		name = names[s.IntN(len(names))]
		if victim.ready() && s.Chance(0.3) {
			t := b.modelled[s.IntN(2)]
			if h := victim.life.broker.Table().Get(t.logs[s.IntN(len(t.logs))].key); h != nil {
				name = h.PID.ID()
			}
		}
	})
}

// holdAgent sees the backup agent of a node receive a request.
func (b *backupRun) holdAgent(n *node, m *protocol.BackupStep) {
	var step struct {
		Mark                    int
		Settle, Flush, ListKeys bool
	}
	b.must(json.Unmarshal(m.Body, &step))
	switch {
	case b.stopping || b.heldUntil >= b.world.Now() || step.Flush || step.ListKeys:
	case step.Mark >= 0:
		b.spreadMark(n, step.Mark)
	case !step.Settle && b.focus == onCompaction && b.draw.Chance(0.7):
		// The attempt has ended. Uploads in the background begin so late that the next one interrupts them.
		b.held, b.heldUntil = n, b.world.Now()+b.draw.Duration(0, b.interval)
	}
}

// spreadMark may have another node take a mark much later, while the producers write. The third mark is where a point
// begins, so that one is chosen most often.
func (b *backupRun) spreadMark(n *node, mark int) {
	chance := 0.04
	if b.focus == onPipelines && mark == 2 {
		chance = 0.8
	}
	if other := b.nodes[b.draw.IntN(len(b.nodes))]; (other != n || len(b.nodes) == 1) && b.draw.Chance(chance) {
		b.count("marks held up")
		b.held, b.heldUntil = other, b.world.Now()+b.draw.Duration(5*time.Millisecond, 100*time.Millisecond)
		b.holds++
		for _, s := range b.scripts {
			s.notify()
		}
	}
}

// loseRecords makes the lossy topic lose acknowledged records: by a power loss, or by an unclean election.
func (s *script) loseRecords(m *nemesis) {
	for s.pause(s.plan.Span / 3); !m.stopped && s.active(); s.pause(s.plan.Span / 2) {
		switch leader, follower := s.replicasOf(s.lossy.logs[0]); {
		case leader == nil:
		case follower == nil:
			leader.crash(true)
		default:
			s.keepDown(follower, 2*s.interval+s.rng.Duration(100*time.Millisecond, 400*time.Millisecond))
			s.keepDown(leader, s.rng.Duration(time.Second, 2*time.Second))
		}
	}
}

// outlastTombstones keeps a follower of the compacted topic down for longer than delete.retention.ms, and then has it
// lead.
func (s *script) outlastTombstones() {
	s.wait(s.rng.Duration(100*time.Millisecond, s.plan.Span/3), nil)
	t := s.modelled[tableTopic]
	if leader, follower := s.replicasOf(t.logs[0]); follower != nil {
		s.count("replicas down for longer than delete.retention.ms")
		s.keepDown(follower, t.deleteRetention+500*time.Millisecond)
		s.wait(400*time.Millisecond, nil)
		if s.alive() {
			leader.stopCleanly()
		}
	}
}

// replicasOf returns the leader of a partition and one follower. Each may be nil.
func (s *script) replicasOf(l *modelLog) (leader, follower *node) {
	_, p := s.metadata().Find(l.key)
	if p == nil || p.Leader == protocol.NoNode {
		return nil, nil
	}
	if i := slices.IndexFunc(p.Replicas, func(id protocol.NodeID) bool { return id != p.Leader }); i >= 0 {
		follower = s.nodes[p.Replicas[i]-1]
	}
	return s.nodes[p.Leader-1], follower
}

// keepDown kills a node that is running, and returns when it is about to start again.
func (s *script) keepDown(n *node, d time.Duration) {
	if n.restarting || !s.alive() {
		return
	}
	n.restarting = true
	n.crash(false)
	s.wait(d, nil)
	n.bootLater()
}
