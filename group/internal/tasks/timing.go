package tasks

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// retryWait is how long the machine waits after the log refused what it wanted of itself.
const retryWait = 100 * time.Millisecond

// assignAt is when the next target is to be computed.
func (g *Group) assignAt() time.Duration {
	if g.epoch <= g.targetEpoch || len(g.members) == 0 {
		return step.Never
	}
	return max(g.delayEnds, g.lastTarget+g.cfg.AssignmentInterval)
}

// Deadline is when Tick is wanted.
func (g *Group) Deadline() time.Duration {
	if len(g.members) == 0 {
		return step.Never
	}
	return max(min(g.assignAt(), g.sweepAt), g.retryAt)
}

// Tick removes members whose time is up, or computes the target.
func (g *Group) Tick(now step.Now, out *step.Out) {
	g.img = now.Image
	if mutation.Is(mutation.SilentMemberStays) {
		g.sweepAt = step.Never
	}
	if now.Mono >= g.sweepAt {
		if gone := g.sweep(now.Mono); len(gone) > 0 {
			cause, why := incident.Silent, "sent no heartbeat within its session timeout"
			if gone[0].revokeEnds <= now.Mono {
				cause, why = incident.Unrevoked, "did not revoke its tasks in time"
			}
			g.remove(gone, cause, why, out)
			return
		}
	}
	if now.Mono >= g.assignAt() {
		g.assign(now, out)
	}
}

// sweep lists the members whose session or time to revoke is over, and sets when the next can be.
func (g *Group) sweep(now time.Duration) (gone []*member) {
	g.sweepAt = step.Never
	for _, m := range g.order() {
		ends := min(m.sessionEnds, m.revokeEnds)
		if ends <= now {
			gone = append(gone, m)
		}
		g.sweepAt = min(g.sweepAt, ends)
	}
	return gone
}

// begin sets the deadlines of a member as its records say.
func (g *Group) begin(now time.Duration, m *member) {
	if m.sessionEnds == 0 {
		m.sessionEnds = now + g.cfg.SessionTimeout
	}
	m.revokeEnds = step.Never
	if m.state == unrevoked && m.epoch != staticLeaveEpoch && m.rebalanceTimeout >= 0 {
		m.revokeEnds = now + time.Duration(m.rebalanceTimeout)*time.Millisecond
	}
	g.sweepAt = min(g.sweepAt, m.sessionEnds, m.revokeEnds)
}

// Loaded begins the sessions of the members found in the log.
func (g *Group) Loaded(now step.Now, out *step.Out) {
	g.loaded = true
	g.endpointEpoch = int32(now.Rand() >> 34) // not one that a member has from the coordinator before
	for _, m := range g.members {             // in no order: each for itself
		g.begin(now.Mono, m)
	}
	g.MetadataChanged(now, out)
}

// Appended goes on after the records of the last step are in the log.
func (g *Group) Appended(now step.Now, _ *step.Out) {
	for _, m := range g.touched {
		if g.members[m.id] == m {
			g.begin(now.Mono, m)
		}
	}
	if c := g.joiner; c != nil && g.members[c.MemberID] != nil { // the target may be computed before it speaks again
		g.members[c.MemberID].hear(c)
	}
	g.touched, g.joiner, g.lastChange = nil, nil, now.Mono
}

// NotAppended tries again after a while.
func (g *Group) NotAppended(now step.Now, _ protocol.Code, _ *step.Out) {
	g.retryAt, g.lastTarget, g.joiner = now.Mono+retryWait, longAgo, nil
}
