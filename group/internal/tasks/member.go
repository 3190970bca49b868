package tasks

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Member epochs with a meaning of their own. Source: StreamsGroupHeartbeatRequest.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2

	waitingEpoch = 1 // of members that wait for the first target
)

// memberState is where a member stands on its way to its target; the values are those of the log. Source: MemberState.
type memberState int8

const (
	stable     memberState = 0 // has all of the target of its epoch
	unrevoked  memberState = 1 // must first give up the tasks in revoking
	unreleased memberState = 2 // waits for tasks that others still have
)

// says is what a member says of itself.
type says struct {
	instanceID, rack, clientID, clientHost string
	process                                string // of the machine: threads of one process share its disk
	rebalanceTimeout                       int32  // ms, to give up tasks
	topologyEpoch                          int32
	endpoint                               protocol.Endpoint // without a host: none
}

// member is one member of the group. What the log says of it is changed by Replay only; steps work on copies.
type member struct {
	id string
	says
	tags []protocol.ConfigEntry // in order of keys

	epoch, previousEpoch int32
	state                memberState
	assigned             holding // what it may have
	revoking             holding // what it has and must give up
	target               holding

	// Soft state.
	sessionEnds         time.Duration // 0 is not begun
	revokeEnds          time.Duration // step.Never if it has nothing to revoke
	offsets, endOffsets []protocol.TaskOffset
}

// settled reports that the member needs nothing more to be at epoch.
func (m *member) settled(epoch int32) bool { return m.state == stable && m.epoch == epoch }

// moveTo sets the epoch and remembers the one before: a member that did not get the answer comes with that one again.
func (m *member) moveTo(epoch int32) {
	if m.epoch != epoch {
		m.previousEpoch, m.epoch = m.epoch, epoch
	}
}

func (m *member) sameMetadata(o *member) bool {
	return m.says == o.says && slices.Equal(m.tags, o.tags)
}

func (m *member) sameAssignment(o *member) bool {
	return m.epoch == o.epoch && m.previousEpoch == o.previousEpoch && m.state == o.state && m.assigned.equal(o.assigned) && m.revoking.equal(o.revoking)
}

// sharesAlike reports that the target does not depend on what differs. Source: GroupMetadataManager.hasEpochRelevantMemberConfigChanged.
func (m *member) sharesAlike(o *member) bool {
	return m.topologyEpoch == o.topologyEpoch && m.rack == o.rack && m.process == o.process && slices.Equal(m.tags, o.tags)
}

// weight is the size of what the member says, in bytes.
func (m *member) weight() int {
	bytes := step.MemberWeight(m.id, m.instanceID, m.clientID, m.clientHost, m.rack, m.process, m.endpoint.Host) + weightOf(m.tags)
	for _, rows := range [][]protocol.TaskOffset{m.offsets, m.endOffsets} {
		for i := range rows {
			bytes += rowSize + len(rows[i].Subtopology)
		}
	}
	return bytes
}

// rowSize is about what one offset, tag, setting or join takes, in bytes, if it is empty.
const rowSize = 32

func weightOf(entries []protocol.ConfigEntry) (bytes int) {
	for i := range entries {
		bytes += rowSize + len(entries[i].Key) + len(entries[i].Value)
	}
	return bytes
}

// Weight is the size of all that the members say, in bytes, their topology and its description included.
func (g *Group) Weight() (bytes int) {
	for _, m := range g.members { // in no order: a sum
		bytes += m.weight()
	}
	return bytes + sizeOf(g.topology) + g.description.size
}

// Adds is by how many bytes a heartbeat makes more of what all say. That of a group that is not there yet is asked of an empty Group.
func (g *Group) Adds(c *protocol.HeartbeatStreams) (bytes int) {
	b := beat{c: c}
	switch m := g.sender(c.Member); {
	case c.MemberEpoch < joinEpoch, m == nil && c.MemberEpoch != joinEpoch: // it leaves, or is told that it is no member
		return 0
	case m != nil:
		b.next, bytes = *m, -m.weight()
	}
	if b.next.id = c.MemberID; c.Topology != nil {
		bytes += sizeOf(c.Topology) - sizeOf(g.topology)
	}
	b.describe()
	b.next.hear(c)
	return bytes + b.next.weight()
}

// sizeOf is the size of a topology in bytes.
func sizeOf(t *protocol.Topology) (bytes int) {
	if t == nil {
		return 0
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, names := range [][]string{{s.ID}, s.Sources, s.Sinks} {
			for _, name := range names {
				bytes += len(name)
			}
		}
		for _, own := range slices.Concat(s.Repartitions, s.Changelogs) {
			bytes += len(own.Name) + weightOf(own.Configs)
		}
		for _, c := range s.Copartitioned {
			bytes += rowSize + 2*(len(c.Sources)+len(c.Repartitions))
		}
	}
	return bytes
}

// sender is the member that somebody is, or whose place it takes; nil if there is neither.
func (g *Group) sender(who protocol.Member) *member {
	if m := g.members[who.MemberID]; m != nil {
		return m
	}
	return g.static[who.InstanceID]
}
