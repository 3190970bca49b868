package whole

import (
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
)

// Settings are the broker's, as far as they are about groups. They are asked for at every use, as they may change.
type Settings interface {
	Classic() classic.Config
	Consumer(groupID string) consumer.Config
	Share(groupID string) share.Config
	Tasks(groupID string) tasks.Config
	Offsets() offsets.Config
	OffsetsRetention() time.Duration // offsets.retention.minutes
	// Upgrades and Downgrades say whether groups with members may change their protocol (group.consumer.migration.policy).
	Upgrades() bool
	Downgrades() bool
}

// Group is the machine of one group.
type Group struct {
	id       string
	settings Settings
	classic  *classic.Group  // nil, as are
	consumer *consumer.Group // the others: a group that only has offsets has none of them
	share    *share.Group
	tasks    *tasks.Group
	offsets  *offsets.State

	added          addedPartitions
	membersWritten time.Time // of the latest record that is not about an offset

	writing *writing // nil if nothing is under way but commits
	commits int      // under way
}

// writing is what the group goes on with after the append that is under way.
type writing struct {
	members  bool         // their machine decided it, and is told
	migrates bool         // the group has the other protocol after it
	again    []step.Reply // to those who wait for the old one
	then     step.Command // was put off; nil if there is none
}

// members is the machine of any protocol.
type members interface {
	step.Machine
	CheckCommit(*protocol.CommitOffsets) protocol.Code
	CheckFetch(*protocol.FetchOffsets) protocol.Code
	CheckDelete() protocol.Code
	CheckDeleteOffsets() protocol.Code
	Subscribed(topic string) bool
	Expiry() (since time.Time, subscribed func(topic string) bool, ok bool)
	Empty() bool
	Listed() protocol.ListedGroup
	Tombstone() []step.Record
	Weight() int
}

// New is a group of which nothing is known.
func New(groupID string, settings Settings) *Group {
	return &Group{id: groupID, settings: settings, offsets: offsets.New(groupID)}
}

// members is the machine of the group's protocol; nil if it has none.
func (g *Group) members() members {
	switch {
	case g.consumer != nil:
		return g.consumer
	case g.classic != nil:
		return g.classic
	case g.share != nil:
		return g.share
	case g.tasks != nil:
		return g.tasks
	}
	return nil
}

// logged reports that the log holds something about members.
func (g *Group) logged() bool {
	return g.classic != nil && g.classic.Logged() || g.consumer != nil && g.consumer.Exists() || g.share != nil && g.share.Exists() || g.tasks != nil && g.tasks.Exists()
}

// empty reports that the group has no members.
func (g *Group) empty() bool { return g.members() == nil || g.members().Empty() }

// joined reports that the group has members, or waits for somebody to come back with the id it was given.
func (g *Group) joined() bool {
	return g.classic != nil && !g.classic.Idle() || g.consumer != nil && !g.consumer.Empty() || g.share != nil && !g.share.Empty() || g.tasks != nil && !g.tasks.Empty()
}

// Gone reports that there is nothing of the group in the log.
func (g *Group) Gone() bool { return !g.logged() && g.offsets.Empty() }

// Exists reports whether there is such a group.
func (g *Group) Exists() bool { return g.joined() || !g.Gone() }

// Forget drops what is known of members if that is nothing. Nobody may wait for an answer.
func (g *Group) Forget() {
	if g.writing == nil && !g.joined() && !g.logged() {
		g.classic, g.consumer, g.share, g.tasks = nil, nil, nil, nil
	}
}

// Reconfigure takes new settings of this very group.
func (g *Group) Reconfigure() {
	if g.share != nil {
		g.share.Reconfigure(g.settings.Share(g.id))
	}
	if g.tasks != nil {
		g.tasks.Reconfigure(g.settings.Tasks(g.id))
	}
	if g.consumer != nil {
		g.consumer.Reconfigure(g.settings.Consumer(g.id))
	}
}

// Step decides one command; not those that go beside it, see Commit, Fetch and Beside. DeleteGroup and AlterShares must wait until none is under way.
func (g *Group) Step(now step.Now, in step.Command, out *step.Out) {
	if g.writing != nil {
		invariant.Check(false, "group %q is stepped while its records are under way", g.id)
	}
	switch m := in.(type) {
	case *protocol.DescribeGroup:
		g.describe(now, m, out)
	case *protocol.DeleteGroup:
		g.delete(m, out)
	case *protocol.DeleteOffsets:
		g.deleteOffsets(m, out)
	case *protocol.HeartbeatShare, *protocol.AlterShares, *protocol.DescribeShares:
		g.stepShare(now, in, out)
	case *protocol.HeartbeatStreams, *protocol.DescribeStreams, *protocol.UpdateDescription:
		g.stepTasks(now, in, out)
	default:
		g.stepMembers(now, in, out)
	}
}

// decided remembers that the machine of the members wants to know what becomes of its records.
func (g *Group) decided(out *step.Out) {
	if len(out.Records) > 0 {
		g.writing = &writing{members: true}
	}
}

// Deadline is when Tick is wanted.
func (g *Group) Deadline() time.Duration {
	if m := g.members(); m != nil {
		return m.Deadline()
	}
	return step.Never
}

// Tick does what time asks for among the members.
func (g *Group) Tick(now step.Now, out *step.Out) {
	if m := g.members(); m != nil {
		m.Tick(now, out)
		g.decided(out)
	}
}

// TopicsChanged lets a group that the broker assigns something see that topics changed, so that the assignment is ready when members ask. Nothing of the
// machine may be under way.
func (g *Group) TopicsChanged(now step.Now, out *step.Out) {
	if m, ok := g.members().(interface {
		MetadataChanged(step.Now, *step.Out)
	}); ok {
		m.MetadataChanged(now, out)
		g.decided(out)
	}
}

// Loaded begins the sessions of the members found in the log.
func (g *Group) Loaded(now step.Now, out *step.Out) {
	g.noteGrowth(now.Image, true)
	if m := g.members(); m != nil {
		m.Loaded(now, out)
		g.decided(out)
	}
}

// Appended goes on after the records of the last step are in the log and replayed.
func (g *Group) Appended(now step.Now, out *step.Out) {
	w := g.writing
	g.writing = nil
	g.retainSubscribed()
	switch {
	case w.members:
		g.members().Appended(now, out)
		if g.decided(out); g.writing == nil {
			g.downgrade(now, out)
		}
	case w.migrates:
		g.migrated(now, w, out)
	}
	out.Then = w.then
}

// NotAppended goes on after they are not.
func (g *Group) NotAppended(now step.Now, code protocol.Code, out *step.Out) {
	w := g.writing
	g.writing = nil
	if w.then != nil {
		out.Answer(w.then, w.then.Failed(code))
	}
	if w.members {
		g.members().NotAppended(now, code, out)
		g.decided(out)
	}
}
