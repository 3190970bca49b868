package group

import (
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/step"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/group/whole"
)

// population is what the coordinators of a node come to together, so that clients, who name groups as they like, cannot use up its memory.
// What was let in is never taken back for it: a lowered limit, or a log with more in it, only lets nobody else in. Any thread.
type population struct {
	count  [kinds]atomic.Int64 // of those that exist
	said   atomic.Int64        // bytes that members of groups say and are given: see groupActor.weigh
	logged atomic.Int64        // when a refusal was logged last, on the monotonic clock
}

// refusalPause is how long after one refusal was logged others are not.
const refusalPause = 10 * time.Second

// The settings that bound a population.
const (
	groupsMax      = "group.coordinator.max.groups"
	memberBytesMax = "group.coordinator.max.member.bytes"
	idsMax         = "transaction.coordinator.max.ids"
)

// relisted moves a coordinator from one state to another; one that does not exist is in none.
func (p *place) relisted(k kind, from, to *listing) {
	p.Metrics.relisted(k, from, to)
	if from.exists {
		p.population.count[k].Add(-1)
	}
	if to.exists {
		p.population.count[k].Add(1)
	}
}

// founds reports whether a command makes the coordinator that it names, if there is none.
func (k kind) founds(m step.Command) bool {
	if k == transactions {
		return txn.Founds(m)
	}
	return whole.Founds(m)
}

// admit tells whether a new coordinator may be founded: GroupMaxSizeReached or PolicyViolation, which clients do not take up again, if
// there are as many as there may be.
func (p *place) admit(ctx *actors.Context, k kind) protocol.Code {
	setting, code := groupsMax, protocol.GroupMaxSizeReached
	if k == transactions {
		setting, code = idsMax, protocol.PolicyViolation
	}
	if p.population.count[k].Load() < p.settings().Int(setting) {
		return protocol.None
	}
	p.refused(ctx, setting)
	return code
}

// refused counts a refusal, and logs one now and then: it says what to raise.
func (p *place) refused(ctx *actors.Context, setting string) {
	if p.Metrics != nil {
		p.Metrics.Refused.Add(1)
	}
	now, last := int64(ctx.Mono()), p.population.logged.Load()
	if (last == 0 || now-last > int64(refusalPause)) && p.population.logged.CompareAndSwap(last, now) {
		ctx.Logger().Warn("rejected a request because "+setting+" is reached", "limit", p.settings().Int(setting), "groups", p.population.count[groups].Load(),
			"transactional ids", p.population.count[transactions].Load(), "member bytes", p.population.said.Load())
	}
}

// weigh keeps the node's account of what the members of this group say and are given.
func (g *groupActor) weigh() {
	g.account(g.Weight())
}

func (g *groupActor) account(weight int) {
	if weight != g.weight {
		g.place.population.said.Add(int64(weight - g.weight))
		g.weight = weight
	}
}

// hasRoom reports whether members of this node's groups may say so many bytes more.
func (p *place) hasRoom(ctx *actors.Context, more int) bool {
	if more <= 0 || p.population.said.Load()+int64(more) <= p.settings().Int(memberBytesMax) {
		return true
	}
	p.refused(ctx, memberBytesMax)
	return false
}
