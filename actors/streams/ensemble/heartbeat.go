package ensemble

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	leavingEpoch = -1
	// troublesMax bounds what the member remembers to have logged.
	troublesMax = 16
)

// beat sends a heartbeat, unless one is under way. Who is no member joins when it has no tasks any more; in the end it leaves.
func (m *member) beat(ctx *actors.Context) {
	if m.over || m.beating != 0 || m.epoch == 0 && len(m.roles) > 0 {
		return
	}
	ctx.Cancel(m.beatTimer)
	m.beatTimer = 0
	shard, fault := m.Routes.Streams(m.who.GroupID)
	switch {
	case m.gone() && (m.epoch == 0 || fault.Failed()):
		m.end(ctx, protocol.Fault{})
	case fault.Failed():
		m.beatLater(ctx, fault)
	case m.gone():
		m.beating, m.epoch = ctx.Request(shard, m.goodbye(), answerWait), 0
	case m.epoch == 0 && !m.checkLayout(ctx):
		m.beatLater(ctx, protocol.Fault{})
	default:
		m.said, m.confirming = m.holding(), m.refusal != nil
		m.confirmMismatches()
		beat := &protocol.HeartbeatStreams{Member: m.who, MemberEpoch: m.epoch, RebalanceTimeout: -1, Owned: tasksOf(m.said)}
		if m.epoch == 0 {
			beat.Topology = describe(m.topology, m.layout, m.ReplicationFactor)
			beat.Process, beat.RebalanceTimeout = m.who.MemberID, m.revokeWait()
		}
		m.beating = ctx.Request(shard, beat, answerWait)
	}
}

// beatLater tries again. A cluster without streams groups gets them when somebody raises its level; or the node that said so has not heard of that yet.
func (m *member) beatLater(ctx *actors.Context, f protocol.Fault) {
	if f.Code == protocol.UnsupportedVersion {
		m.trouble(ctx, f.Reason)
	}
	m.beatTimer = ctx.After(retryWait, beatDue{})
}

func (m *member) goodbye() *protocol.HeartbeatStreams {
	return &protocol.HeartbeatStreams{Member: m.who, MemberEpoch: leavingEpoch, RebalanceTimeout: -1}
}

func (m *member) holding() (out []taskID) {
	for _, r := range m.roles {
		out = append(out, r.taskID)
	}
	return out
}

// heard takes the coordinator's answer.
func (m *member) heard(ctx *actors.Context, a *protocol.StreamsHeartbeat) {
	m.beating = 0
	switch {
	case a.MemberEpoch < 0 || m.gone() && a.Failed():
		m.end(ctx, protocol.Fault{})
	case client.Retries(a.Code) || a.Code == protocol.UnsupportedVersion:
		m.beatLater(ctx, a.Fault)
	case client.Fences(a.Code) && m.epoch > 0:
		ctx.Logger().Warn("removed from the group; discarding uncommitted work and joining again",
			"application", m.topology.Name, "code", a.Code.Name())
		m.epoch, m.target = 0, nil
		m.dropAll(ctx)
		m.reconcile(ctx)
	case m.grownError(a) != nil:
		m.epoch = a.MemberEpoch
		m.end(ctx, refusal(m.grownError(a)))
	case a.Failed():
		m.end(ctx, a.Fault)
	default:
		m.epoch, m.beatTimer = a.MemberEpoch, ctx.After(a.Interval, beatDue{})
		m.mismatchesConfirmed(ctx)
		if m.over {
			return
		}
		m.heed(ctx, a)
		m.take(a.Tasks)
		m.reconcile(ctx)
	}
}

// heed does what keeps the group from its work, as far as a member can.
func (m *member) heed(ctx *actors.Context, a *protocol.StreamsHeartbeat) {
	for _, s := range a.Statuses {
		if s.Code != protocol.AssignmentDelayed && s.Code != protocol.MissingInternalTopics {
			m.trouble(ctx, s.Detail)
		}
		m.leaving = m.leaving || s.Code == protocol.ShutdownApplication
	}
	m.create(ctx, a.Missing)
}

// made hears of internal topics. The next answer names those that are still missing.
func (m *member) made(ctx *actors.Context, a *protocol.TopicsCreated) {
	m.making = 0
	for _, t := range a.Topics {
		if t.Failed() {
			m.trouble(ctx, "Topic "+t.Name+" could not be created: "+t.Code.Name()+" "+t.Reason)
		}
	}
}

// trouble logs what it has not of late.
func (m *member) trouble(ctx *actors.Context, what string) {
	if !slices.Contains(m.troubles, what) {
		m.troubles = append(m.troubles[max(0, len(m.troubles)+1-troublesMax):], what)
		ctx.Logger().Warn("streams application is waiting", "application", m.topology.Name, "for", what)
	}
}

// take makes a role of each task that the member shall have. Without any the answer means those that the heartbeat named.
func (m *member) take(tasks *protocol.Tasks) {
	switch {
	case m.leaving:
		m.target = nil
	case tasks == nil:
		m.target = m.said
	default:
		m.target = activeOf(tasks, len(m.topology.Parts))
	}
	for _, id := range m.target {
		if at, ok := m.find(id); !ok {
			m.roles = slices.Insert(m.roles, at, &role{taskID: id})
		}
	}
}

func (m *member) find(id taskID) (int, bool) {
	return slices.BinarySearchFunc(m.roles, id, func(r *role, id taskID) int { return r.compare(id) })
}

// reconcile goes from the tasks there are to those that shall be, and tells the coordinator at once what has changed.
func (m *member) reconcile(ctx *actors.Context) {
	m.roles = slices.DeleteFunc(m.roles, func(r *role) bool {
		_, stays := slices.BinarySearchFunc(m.target, r.taskID, taskID.compare)
		if r.pid.IsZero() {
			return !stays
		}
		if !r.ending && (!stays || !m.fits(r)) {
			r.ending = true
			ctx.Send(r.pid, finish{})
		}
		return false
	})
	m.locate(ctx)
	if m.epoch == 0 || m.gone() || !slices.Equal(m.holding(), m.said) {
		m.beat(ctx)
	}
}
