package group

import (
	"fmt"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/capacity"
	"github.com/troupe-broker/troupe/cluster/capacity/shared"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/group/whole"
)

// population is what the coordinators of a node use together, by user, so that clients cannot use up its memory and one
// application cannot lock out the others. Any thread.
type population struct {
	counts  [kinds]shared.Account // groups and transactional IDs that exist, or have been admitted
	open    shared.Account        // transactional IDs with an open transaction
	idBytes shared.Account        // memory of all transactional IDs if they were dormant
	said    shared.Account        // bytes that members of groups say and are given: see groupActor.weigh

	shareSessions   shared.Account
	sharePartitions shared.Account // of all share sessions, and the share-partitions: sharePartitionsMax

	watched atomic.Bool // the evictor runs
}

// The settings that bound a population.
const (
	groupsMax        = "group.coordinator.max.groups"
	memberBytesMax   = "group.coordinator.max.member.bytes"
	idsMax           = "transaction.coordinator.max.ids"
	shareSessionsMax = "group.share.max.share.sessions"
)

const (
	// dormantBytes is the memory of a dormant transactional ID, without its name.
	dormantBytes = 256
	// burstBytesMax bounds the IDs beyond idsMax that are too young to be evicted.
	burstBytesMax = 256 << 20
)

// Limits returns the usage of the limits of this broker's coordinators and share sessions. Any thread.
func (d *Directory) Limits() []capacity.Usage {
	p := d.host.Load()
	if p == nil {
		return nil
	}
	all, now := &p.population, d.system.Clock().Mono()
	ids := all.counts[transactions].Usage(capacity.TransactionalIDs, p.limit(transactions), now)
	open := all.open.Usage(capacity.TransactionalIDs, ids.Max, now)
	ids.Evictable = max(0, ids.Used-open.Used)
	if open.Near() { // these are what causes refusals
		ids.Largest, ids.LargestUsed = open.Largest, open.LargestUsed
	}
	return []capacity.Usage{
		ids,
		all.counts[groups].Usage(capacity.Groups, p.limit(groups), now),
		all.said.Usage(capacity.MemberBytes, p.settings().Int(memberBytesMax), now),
		all.shareSessions.Usage(capacity.ShareSessions, p.settings().Int(shareSessionsMax), now),
		all.sharePartitions.Usage(capacity.SharePartitions, sharePartitionsMax, now),
	}
}

func (p *place) limit(k kind) int64 {
	if k == transactions {
		return p.settings().Int(idsMax)
	}
	return p.settings().Int(groupsMax)
}

// userOfID is the user of a transactional ID, or of a group whose creator is not known.
func userOfID(id string) capacity.User { return capacity.OfID(id, capacity.Others) }

// userOfGroup is the user of what the members of a group hold.
func userOfGroup(id string) capacity.User {
	return capacity.OfID(id, capacity.User{Kind: "group", Name: id})
}

// userOfNew is the user of what a command creates.
func userOfNew(id string, m step.Command) capacity.User {
	if client := clientOf(m); client != "" {
		return capacity.OfID(id, capacity.OfClient(client))
	}
	return userOfID(id)
}

// clientOf is the client ID of a command that can create a group or a member; empty for others.
func clientOf(m step.Command) string {
	switch m := m.(type) {
	case *protocol.JoinGroup:
		return m.ClientID
	case *protocol.CommitOffsets:
		return m.ClientID
	case *protocol.HeartbeatConsumer:
		return m.ClientID
	case *protocol.HeartbeatShare:
		return m.ClientID
	case *protocol.HeartbeatStreams:
		return m.ClientID
	}
	return ""
}

// count adds a group or a transactional ID to the accounts, or with -1 takes it off.
func (p *place) count(k kind, id string, user capacity.User, n int64) {
	p.population.counts[k].Add(user, n)
	if k == transactions {
		p.population.idBytes.Add(user, n*int64(dormantBytes+len(id)))
	}
}

// setCounted keeps the accounts in step with a child.
func (s *shard) setCounted(c *child, counted bool) {
	switch {
	case counted && !c.counted:
		s.place.count(s.kind, c.id, c.user, 1)
	case !counted && c.counted:
		s.place.count(s.kind, c.id, c.user, -1)
	}
	c.counted = counted
}

// relist moves a child from one state to another; one that does not exist is in none.
func (s *shard) relist(c *child, to listing) {
	s.place.Metrics.relisted(s.kind, &c.listed, &to)
	if s.kind == transactions && txn.IsOpen(c.listed.state) != txn.IsOpen(to.state) {
		change := int64(-1)
		if txn.IsOpen(to.state) {
			change = 1
		}
		s.place.population.open.Add(c.user, change)
	}
	if c.listed.exists != to.exists {
		s.setCounted(c, to.exists)
	}
	c.listed = to
}

// isCrowded reports whether half of a limit is in use.
func (p *place) isCrowded(k kind) bool { return 2*p.population.counts[k].Total() >= p.limit(k) }

// watch starts the evictor if it is needed.
func (p *place) watch(ctx *actors.Context, k kind) {
	if p.population.watched.Load() || !p.isCrowded(k) {
		return
	}
	first := p.population.watched.CompareAndSwap(false, true)
	if first {
		ctx.Send(p.host, &crowded{})
	}
}

// founds reports whether a command makes the coordinator that it names, if there is none.
func (k kind) founds(m step.Command) bool {
	if k == transactions {
		return txn.Founds(m)
	}
	return whole.Founds(m)
}

// admit tells whether a user may create a group or a transactional ID. Clients do not retry GroupMaxSizeReached and
// PolicyViolation. Idle transactional IDs are no reason for those, because the evictor removes them.
func (p *place) admit(ctx *actors.Context, k kind, id string, user capacity.User, m step.Command) protocol.Code {
	all, limit := &p.population, p.limit(k)
	r := refusal{account: &all.counts[k], limit: capacity.TransactionalIDs, most: limit, user: user, id: id}
	code := protocol.None
	if resumes(m) && p.isCrowded(k) {
		return protocol.ProducerFenced // the ID may have been evicted after a newer instance took it over
	}
	switch {
	case k == groups && !all.counts[k].Admits(user, 1, limit):
		r.limit, r.client = capacity.Groups, clientOf(m)
		code = protocol.GroupMaxSizeReached
	case k == groups || all.counts[k].Total() < limit:
	case !all.open.Admits(user, 1, limit):
		code = protocol.PolicyViolation
	case !all.idBytes.Admits(user, int64(dormantBytes+len(id)), limit*dormantBytes+burstBytesMax):
		code = protocol.CoordinatorLoadInProgress // there is room once they are old enough
	}
	if code != protocol.None {
		p.refused(ctx, r)
	}
	return code
}

// resumes reports whether a producer that has been running asks for its next epoch.
func resumes(m step.Command) bool {
	c, ok := m.(*protocol.InitTransactions)
	return ok && c.ProducerID != protocol.NoProducerID
}

// refusal is a request that a limit has stopped.
type refusal struct {
	account    *shared.Account
	limit      capacity.Limit
	most       int64
	user       capacity.User
	id, client string // the client is empty if it is not known
}

// refused counts a refusal, from which the log and health learn of it, and notes it for `troupe why`.
func (c *Config) refused(ctx *actors.Context, r refusal) {
	r.account.Refused(r.most, ctx.Mono())
	if c.Metrics != nil {
		c.Metrics.Refused.Add(1)
	}
	if c.Incidents == nil {
		return
	}
	about := incident.Case{
		Kind: incident.Refused, Of: protocol.ACLGroup, Name: r.id, Client: r.client, What: string(r.limit),
		Why: capacity.Reached,
	}
	if r.limit == capacity.TransactionalIDs {
		about.Of = protocol.ACLTransaction
	}
	detail := fmt.Sprintf("node %d has a limit of %d %s, and the request counts for %s", c.Node, r.most,
		r.limit.Unit(), r.user)
	c.Incidents(incident.Incident{Case: about, Detail: detail, Last: ctx.Now()})
}

// weigh keeps the node's account of what the members of this group say and are given.
func (g *groupActor) weigh() {
	g.account(g.Weight())
}

func (g *groupActor) account(weight int) {
	if weight != g.weight {
		g.place.population.said.Add(userOfGroup(g.self.id), int64(weight-g.weight))
		g.weight = weight
	}
}

// hasRoom reports whether the members of a group may say so many bytes more.
func (p *place) hasRoom(ctx *actors.Context, id, client string, more int) bool {
	if more <= 0 {
		return true
	}
	said, user, limit := &p.population.said, userOfGroup(id), p.settings().Int(memberBytesMax)
	if said.Admits(user, int64(more), limit) {
		return true
	}
	r := refusal{account: said, limit: capacity.MemberBytes, most: limit, user: user, id: id, client: client}
	p.refused(ctx, r)
	return false
}
