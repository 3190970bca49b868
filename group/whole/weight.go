package whole

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/classic"
	"github.com/troupe-broker/troupe/group/step"
	"github.com/troupe-broker/troupe/group/tasks"
)

// Founds reports whether a command makes the group that it names, if there is none.
func Founds(m step.Command) bool {
	switch m := m.(type) {
	case *protocol.JoinGroup, *protocol.CommitOffsets:
		return true
	case *protocol.HeartbeatConsumer:
		return m.MemberEpoch == 0
	case *protocol.HeartbeatShare:
		return m.MemberEpoch == 0
	case *protocol.HeartbeatStreams:
		return m.MemberEpoch == 0
	case *protocol.AlterShares:
		return len(m.Starts) > 0
	}
	return false
}

// Weight is how many bytes the members say, and were given by each other.
func (g *Group) Weight() int {
	if m := g.members(); m != nil {
		return m.Weight()
	}
	return 0
}

// Adds is by how many bytes a command would make that more. What a member said before it may say again.
func (g *Group) Adds(m step.Command) (bytes int) {
	switch m := m.(type) {
	case *protocol.JoinGroup:
		for i := range m.Protocols {
			bytes += len(m.Protocols[i].Name) + len(m.Protocols[i].Metadata)
		}
		return bytes + classic.IDWeight(m) - g.said(m.Member)
	case *protocol.SyncGroup:
		for i := range m.Assignments {
			bytes += len(m.Assignments[i].Assignment)
		}
		return bytes
	case *protocol.HeartbeatConsumer:
		if !m.TopicsSet && !m.RegexSet {
			return 0
		}
		bytes = len(m.Regex) + len(m.Rack)
		for _, name := range m.Topics {
			bytes += len(name)
		}
		return bytes - g.said(m.Member)
	case *protocol.HeartbeatShare:
		if !m.TopicsSet {
			return 0
		}
		bytes = len(m.Rack)
		for _, name := range m.Topics {
			bytes += len(name)
		}
		return bytes - g.said(m.Member)
	case *protocol.HeartbeatStreams:
		if g.tasks == nil {
			return new(tasks.Group).Adds(m)
		}
		return g.tasks.Adds(m)
	case *protocol.UpdateDescription:
		if g.tasks != nil {
			return g.tasks.DescriptionAdds(m)
		}
	}
	return 0
}

// said is how many bytes a member has said so far.
func (g *Group) said(who protocol.Member) int {
	if m := g.members(); m != nil {
		return m.Said(who)
	}
	return 0
}
