package cluster

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/raft"
)

// describeQuorum answers with raft's own figures, whatever the controller is doing.
func (c *Controller) describeQuorum(m *protocol.DescribeQuorum) {
	if c.member == nil {
		refuse(c.ctx, m, actors.RefusedStopped)
		return
	}
	at := c.member.Status()
	out := &protocol.QuorumDescribed{Answer: protocol.Answer{ID: m.ID}, Leader: c.broker.nodeOf(at.Leader), Epoch: int32(at.Term), HighWatermark: int64(at.Commit) + 1}
	for _, member := range at.Members {
		if row := c.quorumMember(&at, member); member.Voter {
			out.Voters = append(out.Voters, row)
		} else {
			out.Learners = append(out.Learners, row)
		}
	}
	c.ctx.Send(m.ReplyTo, out)
}

func (c *Controller) quorumMember(at *raft.Status, m raft.MemberStatus) protocol.QuorumMember {
	out := protocol.QuorumMember{Node: c.broker.nodeOf(m.ID), LogEnd: -1, Silent: -1}
	if m.ID == MemberID(c.cfg.Directory) {
		out.LogEnd = int64(at.LastOwn) + 1
	} else if m.Match > 0 {
		out.LogEnd = int64(m.Match) + 1
	}
	if m.ID == MemberID(c.cfg.Directory) {
		out.Silent = 0
	} else if heard, ok := c.contacts[m.ID]; ok && m.Silent >= 0 {
		out.Silent = c.ctx.Mono() - heard
	}
	return out
}

// recordContact notes the time of the message that raft has just received.
func (c *Controller) recordContact() {
	sender := c.member.Sender()
	if sender == 0 {
		return
	}
	if _, known := c.contacts[sender]; !known {
		maps.DeleteFunc(c.contacts, func(id uint64, _ time.Duration) bool { return c.member.Silent(id) < 0 })
	}
	c.contacts[sender] = c.ctx.Mono()
}
