package tasks

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// leave is a heartbeat with epoch -1 or -2. Source: GroupMetadataManager.streamsGroupLeave.
func (g *Group) leave(c *protocol.HeartbeatStreams, out *step.Out) {
	m := g.members[c.MemberID]
	switch holder := g.static[c.InstanceID]; {
	case !g.exists:
		refuse(out, c, fault(protocol.GroupIDNotFound, "Group %s not found.", g.id))
		return
	case c.InstanceID != "" && holder == nil:
		refuse(out, c, fault(protocol.UnknownMemberID, "Instance id %s is unknown.", c.InstanceID))
		return
	case c.InstanceID != "" && holder != m:
		refuse(out, c, fencedBy(holder, c))
		return
	case m == nil:
		refuse(out, c, fault(protocol.UnknownMemberID, "Member %s is not a member of group %s.", c.MemberID, g.id))
		return
	}
	if c.Shutdown {
		g.shutdown = c.MemberID
	}
	if c.MemberEpoch == staticLeaveEpoch && m.instanceID != "" {
		// It keeps its place and its tasks until it is back or its session ends; what it had to give up it has given up.
		next := *m
		next.epoch, next.revoking = staticLeaveEpoch, holding{}
		if !next.sameAssignment(m) {
			out.Records = append(out.Records, g.currentRecord(&next))
		}
	} else {
		g.remove([]*member{m}, incident.Left, "left", out)
	}
	out.Answer(c, &protocol.StreamsHeartbeat{Answer: protocol.Answer{ID: c.ID}, MemberID: c.MemberID, MemberEpoch: c.MemberEpoch})
}

// remove takes members out; the others share what they had from the next target on.
func (g *Group) remove(gone []*member, cause, why string, out *step.Out) {
	for _, m := range gone {
		g.tombstones(m, out)
	}
	if g.topology != nil {
		g.look(g.topology, len(g.members)-len(gone), because(cause, gone[0], why), out)
	}
}

// tombstones removes a member. The order matters to Kafka.
func (g *Group) tombstones(m *member, out *step.Out) {
	out.Records = append(out.Records, g.record(kindCurrent, m.id, nil), g.record(kindTargetMember, m.id, nil), g.record(kindMember, m.id, nil))
}

// Tombstone is what removes all of the group from the log. Source: StreamsGroup.createGroupTombstoneRecords.
func (g *Group) Tombstone() []step.Record {
	var out step.Out
	for _, m := range g.order() {
		g.tombstones(m, &out)
	}
	return append(out.Records, g.record(kindTarget, "", nil), g.record(kindTopology, "", nil), g.record(kindGroup, "", nil))
}
