package consumer

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

const (
	// assignInterval and assignPause bound how often a target is computed when members come or go one after the other: the first change
	// at once, what follows within assignInterval when it has been still for assignPause. Each target costs a record of every member, and
	// a partition that moves twice costs its members two rounds. Kafka: group.consumer.assignment.interval.ms, 1 s, without the pause.
	assignInterval = time.Second
	assignPause    = 50 * time.Millisecond

	// retryPause is how long the machine waits after the log refused what it wanted of itself.
	retryPause = 100 * time.Millisecond
)

// interval is what a member is told to wait until its next heartbeat. changed says that this very step changes the group.
func (g *Group) interval(now step.Now, m *member, changed bool) time.Duration {
	quiet := now.Mono - g.lastChange
	if changed {
		quiet = 0
	}
	return step.Interval(len(g.order), changed || g.epoch > g.targetEpoch || !m.settled(g.targetEpoch), quiet, g.cfg.HeartbeatInterval)
}

func (g *Group) sessionTimeout(m *member) time.Duration {
	if m.classic != nil {
		return time.Duration(m.classic.sessionTimeout) * time.Millisecond
	}
	return g.cfg.SessionTimeout
}

// Deadline is when Tick is wanted.
func (g *Group) Deadline() time.Duration {
	at := min(g.assignAt, g.sweepAt)
	if len(g.searches) > 0 {
		at = min(at, g.searchAt)
	}
	if at == step.Never || len(g.order) == 0 {
		return step.Never
	}
	return max(at, g.retryAt)
}

// Tick removes members whose time is up, computes the target, or goes on matching topics.
func (g *Group) Tick(now step.Now, out *step.Out) {
	g.img = now.Image
	if now.Mono < g.retryAt {
		return
	}
	if now.Mono >= g.sweepAt {
		if gone := g.sweep(now.Mono); len(gone) > 0 {
			cause, why := incident.Silent, "sent no heartbeat within its session timeout"
			if gone[0].revokeEnds <= now.Mono {
				cause, why = incident.Unrevoked, "did not revoke its partitions in time"
			}
			g.fence(now, gone, cause, why, out)
			return
		}
	}
	if now.Mono >= g.assignAt {
		g.assignAt = step.Never
		if g.epoch > g.targetEpoch && len(g.order) > 0 {
			g.assign(now, g.epoch, &change{}, out)
			return
		}
	}
	if len(g.searches) > 0 && now.Mono >= g.searchAt {
		g.look(now, &change{}, out)
	}
}

// sweep lists the members whose session or time to revoke is over, and sets when the next can be. A member that is heard of only moves
// its own end, so a sweep comes about once a session timeout and group, not once a heartbeat.
func (g *Group) sweep(now time.Duration) (gone []*member) {
	g.sweepAt = step.Never
	for _, m := range g.order {
		ends := min(m.sessionEnds, m.revokeEnds)
		if ends <= now {
			gone = append(gone, m)
		}
		g.sweepAt = min(g.sweepAt, ends)
	}
	return gone
}

// leads reports whether a target may be computed at once.
func (g *Group) leads(now step.Now) bool {
	return len(g.order) == 0 || g.targetEpoch == 0 || now.Mono-g.lastTarget >= assignInterval
}

func (g *Group) schedule(now step.Now) {
	switch {
	case g.epoch <= g.targetEpoch || len(g.order) == 0:
		g.assignAt = step.Never
	case g.leads(now):
		g.assignAt = now.Mono
	default:
		g.assignAt = min(now.Mono+assignPause, g.lastTarget+assignInterval)
	}
}

// begin sets the deadlines of a member as its records say.
func (g *Group) begin(now time.Duration, m *member) {
	if m.sessionEnds == 0 {
		m.sessionEnds = now + g.sessionTimeout(m)
	}
	if m.revokeEnds = step.Never; m.classic != nil {
		if g.loaded { // by a record of its join: it must sync
			m.revokeEnds = now + time.Duration(max(m.rebalanceTimeout, 0))*time.Millisecond
		}
	} else if m.state == unrevoked && m.epoch != staticLeaveEpoch && m.rebalanceTimeout >= 0 {
		m.revokeEnds = now + time.Duration(m.rebalanceTimeout)*time.Millisecond
	}
	g.sweepAt = min(g.sweepAt, m.sessionEnds, m.revokeEnds)
}

// Loaded begins the sessions of the members found in the log.
func (g *Group) Loaded(now step.Now, out *step.Out) {
	g.img = now.Image
	g.assigned, g.progressed = false, false
	for _, m := range g.order {
		g.begin(now.Mono, m)
	}
	g.loaded = true
	if len(g.order) > 0 {
		g.lastChange = now.Mono
	}
	g.schedule(now)
}

// Appended goes on after the records of the last step are in the log.
func (g *Group) Appended(now step.Now, out *step.Out) {
	g.downgrade = g.left
	g.left, g.finding = false, 0
	for _, m := range g.touched {
		if g.members[m.id] == m {
			g.begin(now.Mono, m)
		}
	}
	if g.assigned {
		g.lastTarget = now.Mono
	}
	if g.assigned || g.progressed {
		g.lastChange = now.Mono
	}
	g.touched, g.assigned, g.progressed = g.touched[:0], false, false
	clear(g.touched[:cap(g.touched)])
	g.schedule(now)
}

// NotAppended goes on after they are not. What the step saw of the topics is forgotten, so that the next one looks again.
func (g *Group) NotAppended(now step.Now, code protocol.Code, out *step.Out) {
	g.lookAnew()
	g.retryAt = now.Mono + retryPause
	if g.schedule(now); g.assignAt != step.Never {
		g.assignAt = max(g.assignAt, g.retryAt)
	}
}

// unsettled lists members that are not where they should be, for tests and for people.
func (g *Group) unsettled() (out []string) {
	for _, m := range g.order {
		if !m.settled(g.targetEpoch) {
			out = append(out, m.id)
		}
	}
	return slices.Clip(out)
}
