package whole

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/share"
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
		if g.consumer != nil {
			return g.consumer.JoinAdds(m)
		}
		if g.classic == nil {
			return new(classic.Group).Adds(m)
		}
		return g.classic.Adds(m)
	case *protocol.SyncGroup:
		for i := range m.Assignments {
			bytes += len(m.Assignments[i].Assignment)
		}
		return bytes
	case *protocol.HeartbeatConsumer:
		if g.consumer == nil {
			return new(consumer.Group).Adds(m)
		}
		return g.consumer.Adds(m)
	case *protocol.HeartbeatShare:
		if g.share == nil {
			return new(share.Group).Adds(m)
		}
		return g.share.Adds(m)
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
