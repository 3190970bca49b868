package group

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/whole"
)

const (
	// commitsMax bounds the offset commits of one group under way.
	commitsMax = 1000
	// commitSizeMax bounds the records of one offset commit, in bytes: more than the largest request, whose names of groups and topics
	// they repeat for every partition.
	commitSizeMax = 128 << 20
	// resumeMax bounds the held commands that one message decides: as many as one turn takes from a mailbox.
	resumeMax = actors.TurnMessages
)

// resumed is the timer by which a group goes on with what it holds. A message to itself would come in the same turn.
type resumed struct{}

// groupActor is one group. Commands are taken in order; while records of its machine are under way all of them wait but those about
// offsets, on which nothing is decided that could change meanwhile.
type groupActor struct {
	*whole.Group
	core
	weight   int  // bytes of members, as the node's population counts them
	resuming bool // resumed is to come

	// What the machine is told of topics as soon as nothing of it is under way.
	topicsDeleted []offsets.Topic
	topicsChanged bool
	topicsGrown   bool // partitions may have been added
}

func newGroupActor(state *whole.Group, c core) *groupActor {
	g := &groupActor{Group: state, core: c}
	g.owner, g.unweighed = g, func() int { return g.Weight() - g.weight }
	return g
}

// Receive implements actors.Actor.
func (g *groupActor) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.CommitOffsets:
		g.seen++
		g.commit(ctx, m)
	case *protocol.OpenShare, *protocol.SaveShare:
		g.seen++
		g.beside(ctx, m.(step.Command))
	case *settled:
		g.settle(ctx, m)
		g.resume(ctx)
	case *protocol.FetchOffsets:
		g.seen++
		ctx.Send(m.ReplyTo, g.Fetch(g.now(ctx), m))
	case step.Command:
		g.seen++
		g.command(ctx, m)
	case *recount:
		g.seen = m.sent
	case resumed:
		g.resuming = false
		g.resume(ctx)
	case wake:
		if g.resuming { // heartbeats that came in time are yet to be decided; resume sets the timer again
			g.due = step.Never
			break
		}
		g.woken(ctx)
		g.weigh()
	case actors.Started:
		g.weigh()
		g.Loaded(g.now(ctx), &g.out)
		g.finish(ctx)
		g.topicsGrown = true
		g.lookAtTopics(ctx)
	case actors.Stopping:
		g.end(ctx, protocol.NotCoordinator)
		g.account(0)
	default:
		g.notice(ctx, msg)
	}
	if g.idle() {
		if g.Forget(); !g.Exists() {
			ctx.Send(g.shard, &retire{from: g.self, seen: g.seen})
		}
	}
}

// notice takes what the shard says to many groups.
func (g *groupActor) notice(ctx *actors.Context, msg any) {
	g.seen++
	switch m := msg.(type) {
	case *offsetsEnded:
		g.EndTxn(m.producer, m.commit)
		g.describe(ctx)
	case *sweep:
		if !g.busy && len(g.held) == 0 {
			g.Sweep(g.now(ctx), &g.out)
			g.finish(ctx)
		}
		g.topicsGrown = true // an earlier attempt may have failed
		g.lookAtTopics(ctx)
	case *topicsDeleted:
		g.topicsDeleted = append(g.topicsDeleted, m.topics...)
		g.lookAtTopics(ctx)
	case *topicsChanged:
		g.topicsChanged, g.topicsGrown = true, true
		g.lookAtTopics(ctx)
	case *settingsChanged:
		g.Reconfigure()
	}
}

// Failed implements actors.FailureHandler.
func (g *groupActor) Failed(ctx *actors.Context, _ error) {
	g.end(ctx, protocol.CoordinatorNotAvailable)
	g.account(0)
}

// command decides a command, or keeps it until its turn comes.
func (g *groupActor) command(ctx *actors.Context, m step.Command) {
	if g.busy || len(g.held) > 0 || g.mustWait(m) {
		g.hold(ctx, m)
		return
	}
	g.decide(ctx, m)
}

// mustWait reports that the command needs all commits to be in the log: it removes what they are about. Others then wait behind it, commits too.
func (g *groupActor) mustWait(m step.Command) bool { return isDeletion(m) && g.Commits() > 0 }

func isDeletion(m step.Command) bool {
	switch m.(type) {
	case *protocol.DeleteGroup, *protocol.AlterShares:
		return true
	}
	return false
}

// resume takes up what was held back.
func (g *groupActor) resume(ctx *actors.Context) {
	for n := 0; !g.busy && !g.resuming && len(g.held) > 0 && !g.mustWait(g.held[0]); n++ {
		if g.resuming = n == resumeMax; g.resuming {
			ctx.After(0, resumed{})
			break
		}
		m := g.held[0]
		if g.held = g.held[1:]; len(g.held) == 0 {
			g.held = nil
		}
		g.decide(ctx, m)
	}
	g.lookAtTopics(ctx)
	g.arm(ctx)
}

// decide takes one command; nothing of the machine is under way.
func (g *groupActor) decide(ctx *actors.Context, m step.Command) {
	switch m := m.(type) {
	case *protocol.CommitOffsets:
		g.commit(ctx, m)
		return
	case *protocol.OpenShare, *protocol.SaveShare:
		g.beside(ctx, m.(step.Command))
		return
	}
	if !g.place.hasRoom(ctx, g.self.id, clientOf(m), g.Adds(m)) {
		fail(ctx, m, protocol.GroupMaxSizeReached)
		return
	}
	g.step(ctx, m)
	switch m := m.(type) {
	case *protocol.JoinGroup, *protocol.SyncGroup, *protocol.LeaveGroup, *protocol.UpdateDescription: // others add nothing before their records are in the log
		g.weigh()
	case *protocol.HeartbeatConsumer: // but for what expressions match: it is far more than their requests
		if g.busy {
			g.weigh()
		}
	case *protocol.HeartbeatStreams: // and for offsets, which are not in the log
		if m.Offsets != nil || m.EndOffsets != nil {
			g.weigh()
		}
	}
}

// commit has offsets stored beside whatever else is under way.
func (g *groupActor) commit(ctx *actors.Context, m *protocol.CommitOffsets) {
	switch {
	case len(g.held) > 0 && isDeletion(g.held[0]):
		g.hold(ctx, m)
	case g.Commits() >= commitsMax:
		fail(ctx, m, protocol.CoordinatorLoadInProgress)
	default:
		g.Commit(g.now(ctx), m, &g.out)
		g.emit(ctx, m)
	}
}

// beside has the state of a share-partition opened or stored, many of them at a time; but while the machine removes something it waits.
func (g *groupActor) beside(ctx *actors.Context, m step.Command) {
	switch {
	case g.busy || len(g.held) > 0 && isDeletion(g.held[0]):
		g.hold(ctx, m)
	case g.Commits() >= commitsMax:
		fail(ctx, m, protocol.CoordinatorLoadInProgress)
	default:
		g.Beside(g.now(ctx), m, &g.out)
		g.emit(ctx, m)
	}
}

// lookAtTopics tells the machine what has become of topics, unless something of it is under way.
func (g *groupActor) lookAtTopics(ctx *actors.Context) {
	if !g.busy && len(g.topicsDeleted) > 0 {
		g.TopicsDeleted(g.topicsDeleted, &g.out)
		g.topicsDeleted = nil
		g.finish(ctx)
	}
	if !g.busy && g.topicsGrown {
		g.topicsGrown = !g.StartAddedPartitions(g.now(ctx), &g.out)
		if len(g.out.Records) > 0 {
			g.finish(ctx)
		}
	}
	if !g.busy && g.topicsChanged {
		g.topicsChanged = false
		g.TopicsChanged(g.now(ctx), &g.out)
		g.finish(ctx)
	}
}

// appended implements owner.
func (g *groupActor) appended(f *handed) {
	if f.beside != nil {
		g.Committed(f.beside)
	} else {
		g.weigh()
	}
}

// carryOut implements owner: a group wants nothing but records and answers.
func (g *groupActor) carryOut(*actors.Context) {}

// listing implements owner.
func (g *groupActor) listing() listing {
	row, ok := g.Listed()
	return listing{exists: ok, state: row.State, group: row, offsets: g.Offsets(), vacant: g.Vacant()}
}
