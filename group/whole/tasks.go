package whole

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/internal/tasks"
)

// stepTasks lets the machine of a streams group decide, which is made for the first who joins. A group of consumers without members becomes one, and keeps its offsets: an
// application that is started again with the other protocol goes on where it was. Source: GroupMetadataManager.getOrCreateStreamsGroup.
func (g *Group) stepTasks(now step.Now, in step.Command, out *step.Out) {
	if g.tasks == nil {
		joins := Founds(in)
		switch {
		case g.Exists() && (!joins || !g.empty() || g.share != nil):
			refuse(in, "Group "+g.id+" is not a streams group.", out)
			return
		case !joins:
			reason := "Group " + g.id + " not found."
			if m, ok := in.(*protocol.HeartbeatStreams); ok && m.MemberEpoch > 0 {
				reason = "Streams group " + g.id + " not found."
			}
			refuse(in, reason, out)
			return
		case g.logged():
			g.replaceBy(in, out)
			return
		}
		g.classic, g.consumer, g.tasks = nil, nil, tasks.New(g.id, g.settings.Tasks(g.id))
		g.tasks.Loaded(now, out)
	}
	g.tasks.Step(now, in, out)
	g.decided(out)
}

// refuse answers a command for a group of another protocol than the group's.
func refuse(in step.Command, reason string, out *step.Out) {
	answer := in.Failed(protocol.GroupIDNotFound)
	switch m := answer.(type) {
	case *protocol.ConsumerHeartbeat:
		m.Reason = reason
	case *protocol.SharesDescribed:
		m.Reason = reason
	case *protocol.SharesAltered:
		m.Reason = reason
	case *protocol.StreamsHeartbeat:
		m.Reason = reason
	case *protocol.DescriptionUpdated:
		m.Reason = reason
	case *protocol.StreamsDescribed:
		m.Reason = reason
	}
	out.Answer(in, answer)
}
