package share

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

const (
	joinEpoch  = 0
	leaveEpoch = -1
)

func refuse(out *step.Out, c *protocol.HeartbeatShare, code protocol.Code, format string, args ...any) {
	answer := c.Failed(code).(*protocol.ConsumerHeartbeat)
	answer.Reason = fmt.Sprintf(format, args...)
	out.Answer(c, answer)
}

// heartbeat does the one request of the protocol. Source: GroupMetadataManager.shareGroupHeartbeat, shareGroupLeave.
func (g *Group) heartbeat(now step.Now, c *protocol.HeartbeatShare, out *step.Out) {
	m := g.members[c.MemberID]
	switch {
	case longestName(c) > protocol.StringMax:
		refuse(out, c, protocol.InvalidRequest, "ids and names must not exceed %d bytes", protocol.StringMax)
		return
	case m == nil && c.MemberEpoch != joinEpoch:
		refuse(out, c, protocol.UnknownMemberID, "Member %s is not a member of group %s.", c.MemberID, g.id)
		return
	case c.MemberEpoch == leaveEpoch:
		g.remove(now, []string{c.MemberID}, incident.Left, "left", out)
		out.Answer(c, &protocol.ConsumerHeartbeat{Answer: protocol.Answer{ID: c.ID}, MemberID: c.MemberID, MemberEpoch: leaveEpoch})
		return
	case c.MemberEpoch > g.epoch || c.MemberEpoch < leaveEpoch:
		refuse(out, c, protocol.FencedMemberEpoch, "The share group member epoch %d is greater than the group epoch %d.", c.MemberEpoch, g.epoch)
		return
	case m == nil && !c.TopicsSet:
		refuse(out, c, protocol.InvalidRequest, "SubscribedTopicNames must be set in first request.")
		return
	case m == nil && len(g.members) >= g.cfg.MaxSize:
		refuse(out, c, protocol.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", g.cfg.MaxSize)
		return
	}
	g.accept(now, c, m, out)
}

// longestName is the length of the longest string in a heartbeat, all of which go into a record.
func longestName(c *protocol.HeartbeatShare) int {
	n := max(len(c.MemberID), len(c.Rack), len(c.ClientID), len(c.ClientHost))
	for _, name := range c.Topics {
		n = max(n, len(name))
	}
	return n
}

// described is the member as it is after a heartbeat; m is nil if it was none before.
func described(c *protocol.HeartbeatShare, m *member) *member {
	next := &member{id: c.MemberID, rack: c.Rack, clientID: c.ClientID, clientHost: c.ClientHost}
	if m != nil {
		if next.topics = m.topics; c.Rack == "" {
			next.rack = m.rack
		}
	}
	if c.TopicsSet {
		next.topics = slices.Compact(slices.Sorted(slices.Values(c.Topics)))
	}
	return next
}

// accept answers who is or becomes a member with what it shall have, if it does not know that.
func (g *Group) accept(now step.Now, c *protocol.HeartbeatShare, m *member, out *step.Out) {
	next := described(c, m)
	if m != nil {
		m.sessionEnds = now.Mono + g.cfg.SessionTimeout
	}
	epoch, members := g.epoch, g.members
	if m == nil || !next.same(m) {
		out.Records = append(out.Records, g.memberRecord(next))
	}
	if m == nil || !slices.Equal(next.topics, m.topics) {
		members = maps.Clone(g.members)
		members[c.MemberID] = next
		why := because(incident.Subscribed, next, "changed its subscription")
		if m == nil {
			why = because(incident.Joined, next, "joined")
		}
		g.bump(now, members, why, out)
		epoch++
	} else if g.MetadataChanged(now, out); out.Rebalanced != nil {
		epoch++
	}
	answer := &protocol.ConsumerHeartbeat{Answer: protocol.Answer{ID: c.ID}, MemberID: c.MemberID, MemberEpoch: epoch, Interval: g.cfg.HeartbeatInterval}
	if c.TopicsSet || c.MemberEpoch != epoch {
		var all subscribers
		if members[c.MemberID] == m {
			all = g.subscribers()
		} else {
			all = subscribersOf(members)
		}
		answer.Assignment, answer.AssignmentSet = all.assign(members[c.MemberID], now.Image), true
	}
	if m != nil {
		m.epoch = epoch
	}
	out.Answer(c, answer)
}

func (m *member) same(o *member) bool {
	return m.rack == o.rack && m.clientID == o.clientID && m.clientHost == o.clientHost && slices.Equal(m.topics, o.topics)
}
