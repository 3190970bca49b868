package tasks

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Config is what settings say about one group.
type Config struct {
	SessionTimeout     time.Duration // streams.session.timeout.ms
	HeartbeatInterval  time.Duration // streams.heartbeat.interval.ms: what members are told when nothing changes
	InitialDelay       time.Duration // streams.initial.rebalance.delay.ms
	AssignmentInterval time.Duration // streams.assignment.interval.ms: between two targets
	OffsetInterval     time.Duration // streams.task.offset.interval.ms
	AcceptableLag      int64         // streams.acceptable.recovery.lag
	Standbys           int           // streams.num.standby.replicas
	Warmups            int           // streams.num.warmup.replicas
	MaxSize            int           // group.streams.max.size, members
}

// AssignorName is Kafka's name of the only assignor (group.streams.assignors).
const AssignorName = "sticky"

// Group is the machine of one streams group.
type Group struct {
	id  string
	cfg Config

	// Hard state: changed by Replay only.
	exists      bool // the log holds something of this group
	basis       basis
	epoch       int32 // of the group: grows with every change of what its target depends on
	targetEpoch int32 // of the target. Invariant: not above epoch
	topology    *protocol.Topology
	members     map[string]*member

	// What follows from the hard state.
	static  map[string]*member // by instance id
	holders map[task][]*member // who has it in any role, once for each

	// Soft state.
	img           *image.Image // the newest seen; nil before the first step
	plan          *plan        // of plannedFor, with the topics as they were at planned
	planned       int64
	plannedFor    *protocol.Topology
	description   description
	loaded        bool
	touched       []*member                  // by the records of the step under way
	joiner        *protocol.HeartbeatStreams // whose sender these make a member
	shutdown      string                     // the member that wants the whole application to stop
	endpointEpoch int32                      // grows when somebody with an endpoint has other tasks
	delayEnds     time.Duration
	lastTarget    time.Duration
	lastChange    time.Duration // of anything in the log
	sweepAt       time.Duration // no session or revocation ends before this
	retryAt       time.Duration // not before: the log did not take a step of ours
}

// basis is what the target depends on beside the members. A change is a new epoch of the group.
type basis struct {
	hash      int64 // of the topics
	validated int32 // epoch of the topology if there are all topics that it needs; else notValidated
	standbys  string
}

const notValidated = -1

var _ step.Machine = (*Group)(nil)

const longAgo = time.Duration(math.MinInt64 / 2)

// New is a group that nobody has joined.
func New(groupID string, cfg Config) *Group {
	return &Group{
		id: groupID, cfg: cfg, basis: basis{validated: notValidated}, members: map[string]*member{}, static: map[string]*member{}, holders: map[task][]*member{},
		delayEnds: longAgo, lastTarget: longAgo, lastChange: longAgo, retryAt: longAgo, sweepAt: step.Never,
	}
}

// Reconfigure takes new settings; they hold from the next heartbeat of each member on.
func (g *Group) Reconfigure(cfg Config) { g.cfg = cfg }

// Step decides one command.
func (g *Group) Step(now step.Now, in step.Command, out *step.Out) {
	g.img = now.Image
	switch c := in.(type) {
	case *protocol.HeartbeatStreams:
		g.heartbeat(now, c, out)
	case *protocol.DescribeStreams:
		out.Answer(c, g.describe(c))
	case *protocol.UpdateDescription:
		out.Answer(c, &protocol.DescriptionUpdated{Answer: protocol.Answer{ID: c.ID}, Fault: g.updateDescription(c)})
	case *protocol.JoinGroup:
		out.Answer(in, in.Failed(protocol.InconsistentGroupProtocol))
	case *protocol.SyncGroup, *protocol.HeartbeatGroup, *protocol.LeaveGroup:
		out.Answer(in, in.Failed(protocol.UnknownMemberID))
	default:
		out.Answer(in, in.Failed(protocol.GroupIDNotFound))
	}
}

// planFor is what a topology comes to now; it is worked out again when topics changed.
func (g *Group) planFor(t *protocol.Topology) *plan {
	if g.plan == nil || g.plannedFor != t || g.planned != g.img.TopologyOffset {
		g.plan, g.plannedFor, g.planned = newPlan(t, g.img), t, g.img.TopologyOffset
	}
	return g.plan
}

// basisOf is what the target would depend on now.
func (g *Group) basisOf(t *protocol.Topology) basis {
	p := g.planFor(t)
	b := basis{hash: p.hash, validated: notValidated, standbys: strconv.Itoa(g.cfg.Standbys)}
	if p.trouble == nil {
		b.validated = t.Epoch
	}
	return b
}

// firstEpoch is that of a new group: with the one before members wait for their first tasks.
const firstEpoch = 2

// look writes a new epoch of the group if its target depends on something else than before, or if why says so. It returns the epoch. members is how many
// there are after the step.
func (g *Group) look(t *protocol.Topology, members int, why step.Why, out *step.Out) int32 {
	b := g.basisOf(t)
	if why.Cause == "" {
		if b == g.basis {
			return g.epoch
		}
		why = topicsChanged
	}
	epoch := max(g.epoch+1, firstEpoch)
	out.Records = append(out.Records, g.groupRecord(epoch, b))
	out.Rebalanced = &step.Rebalanced{Protocol: "streams", Epoch: epoch, Members: members, Why: why}
	return epoch
}

// MetadataChanged looks whether topics of the group changed, so that the target is ready when members ask.
func (g *Group) MetadataChanged(now step.Now, out *step.Out) {
	if g.img = now.Image; len(g.members) > 0 && g.topology != nil {
		g.look(g.topology, len(g.members), step.Why{}, out)
	}
}

// assign computes the target of the group's epoch and writes what differs.
func (g *Group) assign(now step.Now, out *step.Out) {
	members := g.order()
	target := make([]holding, len(members))
	if g.topology != nil && g.planFor(g.topology).trouble == nil {
		tasks, stateful := g.plan.tasks(g.topology)
		target = share(members, tasks, stateful, sticky.Rules{Standbys: g.cfg.Standbys, Warmups: g.cfg.Warmups, AcceptableLag: g.cfg.AcceptableLag})
	}
	for i, m := range members {
		if !target[i].same(m.target) {
			out.Records = append(out.Records, g.targetMemberRecord(m.id, target[i]))
		}
	}
	out.Records = append(out.Records, g.targetRecord(g.epoch, now.Wall.UnixMilli()))
	g.lastTarget = now.Mono
}

// order lists the members by id.
func (g *Group) order() []*member {
	out := make([]*member, 0, len(g.members))
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		out = append(out, g.members[id])
	}
	return out
}

// Exists reports that the log holds something of the group.
func (g *Group) Exists() bool { return g.exists }

// Empty reports that the group has no member.
func (g *Group) Empty() bool { return len(g.members) == 0 }

// State is Kafka's name of the state. Source: StreamsGroup.maybeUpdateGroupState.
func (g *Group) State() string {
	switch {
	case !g.exists:
		return "Dead"
	case len(g.members) == 0:
		return "Empty"
	case g.topology == nil || g.basis.validated != g.topology.Epoch:
		return "NotReady"
	case g.epoch > g.targetEpoch:
		return "Assigning"
	}
	for _, m := range g.members { // in no order: one is enough
		if !m.settled(g.targetEpoch) {
			return "Reconciling"
		}
	}
	return "Stable"
}
