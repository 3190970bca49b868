package whole

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/share"
)

// stepShare lets the machine of a share group decide, which is made for the first who joins or says where it begins. A group of another protocol stays one, also without
// members. Source: GroupMetadataManager.getOrMaybeCreateShareGroup.
func (g *Group) stepShare(now step.Now, in step.Command, out *step.Out) {
	if g.share == nil {
		if reason := g.notShared(in); reason != "" {
			refuse(in, reason, out)
			return
		}
		g.classic, g.share = nil, share.New(g.id, g.settings.Share(g.id))
	}
	g.share.Step(now, in, out)
	g.decided(out)
}

// notShared says why a command finds no share group; empty if it makes one.
func (g *Group) notShared(in step.Command) string {
	switch {
	case g.Exists():
		return "Group " + g.id + " is not a share group."
	case !Founds(in):
		return "Group " + g.id + " not found."
	}
	return ""
}

// Beside opens or saves the state of a share-partition while other such commands are under way, but nothing of the machine. If it leaves records, Committed must be
// called with the same m once their fate is known.
func (g *Group) Beside(now step.Now, m step.Command, out *step.Out) {
	if g.share == nil {
		out.Answer(m, m.Failed(protocol.GroupIDNotFound))
		return
	}
	if g.share.Beside(now, m, out); len(out.Records) > 0 {
		g.commits++
	}
}
