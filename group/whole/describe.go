package whole

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// describe answers for a group of the protocol that was asked for. Source: GroupMetadataManager.describeGroups,
// consumerGroupDescribe, shareGroupDescribe.
func (g *Group) describe(now step.Now, m *protocol.DescribeGroup, out *step.Out) {
	reason := ""
	switch {
	case !g.Exists():
		reason = "Group " + g.id + " not found."
	case m.Share && g.share == nil:
		reason = "Group " + g.id + " is not a share group."
	case m.Classic && (g.consumer != nil || g.share != nil || g.tasks != nil):
		reason = "Group " + g.id + " is not a classic group."
	case !m.Classic && !m.Share && g.consumer == nil:
		reason = "Group " + g.id + " is not a consumer group."
	case g.members() != nil:
		g.members().Step(now, m, out)
		return
	}
	answer := &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}, GroupID: g.id, State: "Empty"}
	if reason != "" {
		answer.State, answer.Fault = "", protocol.Fault{Code: protocol.GroupIDNotFound, Reason: reason}
	}
	out.Answer(m, answer)
}

// Listed is the group as ListGroups shows it; ok is false if there is no such group.
func (g *Group) Listed() (row protocol.ListedGroup, ok bool) {
	switch {
	case !g.Exists():
		return protocol.ListedGroup{}, false
	case g.members() != nil:
		return g.members().Listed(), true
	}
	return protocol.ListedGroup{GroupID: g.id, State: "Empty", Type: "classic"}, true
}
