package ensemble

import (
	"errors"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// role is a task that the group has given to the member, whether an actor works on it or not.
type role struct {
	taskID
	topics
	pid    actors.PID // zero: there is none
	ending bool       // the actor was told to
	rests  bool       // after a failure

	checked               bool // see originChecked
	mismatch              error
	suspected, confirming error // a mismatch before and during the heartbeat that confirms it
}

// topics are those of which a task has a partition.
type topics struct {
	sources    []client.Topic
	changelogs []client.Topic // in the order of the stores
}

// topicsOf is false while some are not known here: they may just have been made.
func (m *member) topicsOf(id taskID) (out topics, ok bool) {
	p := m.topology.Parts[id.part]
	for _, name := range p.Sources {
		t, ok := m.Routes.Topic(name)
		if !ok {
			return out, false
		}
		if id.partition < t.Partitions { // topics that are merged need not have as many as each other
			out.sources = append(out.sources, t)
		}
	}
	for _, s := range p.Stores {
		t, ok := m.Routes.Topic(p.Changelog(s.Name))
		if !ok {
			return out, false
		}
		out.changelogs = append(out.changelogs, t)
	}
	for _, name := range p.Sinks { // a partitioner needs the partition count
		if _, ok := m.Routes.Topic(name); !ok && repartitions(m.topology, name) {
			return out, false
		}
	}
	return out, len(out.sources) > 0
}

// fits reports that the actor of a role has the partitions there are, as far as is known: topics grow, and are made anew.
func (m *member) fits(r *role) bool {
	now, known := m.topicsOf(r.taskID)
	same := func(a, b client.Topic) bool { return a.ID == b.ID }
	return !known || slices.EqualFunc(now.sources, r.sources, same) && slices.EqualFunc(now.changelogs, r.changelogs, same)
}

// locate asks where the group is with the tasks that nobody works on.
func (m *member) locate(ctx *actors.Context) {
	if m.over || m.locating != 0 || m.locateTimer != 0 || m.epoch == 0 {
		return
	}
	if !m.checkLayout(ctx) {
		m.locateLater(ctx)
		return
	}
	ask := &protocol.FetchOffsets{Member: m.who, Generation: m.epoch, RequireStable: !mutation.Is(mutation.TaskOffsetsUnstable)}
	m.wanted, m.wantedAt = nil, m.epoch
	for _, r := range m.roles {
		var known bool
		if !r.idle() {
			continue
		}
		if r.topics, known = m.topicsOf(r.taskID); known {
			m.wanted = append(m.wanted, r)
			ask.Wanted = append(ask.Wanted, r.wanted()...)
		}
	}
	if m.keyed != nil {
		ask.Wanted = append(ask.Wanted, m.wantedForHomes()...)
	}
	if shard, code := m.Routes.Coordinator(m.who.GroupID); code == protocol.None && len(m.wanted) > 0 {
		m.locating = ctx.Request(shard, ask, answerWait)
	} else {
		m.locateLater(ctx)
	}
}

// wanted names the offsets of the role's sources.
func (r *role) wanted() (out []protocol.WantedOffset) {
	for _, t := range r.sources {
		out = append(out, protocol.WantedOffset{Topic: t.Name, TopicID: t.ID, Partition: r.partition})
	}
	return out
}

func undecided(o protocol.CommitOffset) bool { return o.Code != protocol.None }

func (r *role) idle() bool { return r.pid.IsZero() && !r.rests }

func (m *member) locateLater(ctx *actors.Context) {
	if slices.ContainsFunc(m.roles, (*role).idle) {
		m.locateTimer = ctx.After(retryWait, locateDue{})
	}
}

// located starts the tasks all of whose offsets are decided. That the member is none any more it hears by a heartbeat.
func (m *member) located(ctx *actors.Context, a *protocol.OffsetsFetched) {
	m.locating = 0
	if a.Failed() && !client.Retries(a.Code) && !client.Fences(a.Code) && a.Code != protocol.StaleMemberEpoch {
		m.end(ctx, a.Fault)
		return
	}
	if err := m.checkHomes(a.Offsets); err != nil {
		m.end(ctx, refusal(err))
		return
	}
	rows := a.Offsets
	for _, r := range m.wanted {
		if a.Failed() || len(rows) < len(r.sources) {
			break
		}
		its := rows[:len(r.sources)]
		rows = rows[len(r.sources):]
		if slices.Contains(m.roles, r) && !slices.ContainsFunc(its, undecided) {
			ctx.Logger().Debug("starting task", "application", m.topology.Name, "task", r.String(), "epoch", m.wantedAt, "offsets", its)
			t := m.newTask(ctx.Self(), r, its)
			// All that has a weight are reads, one for each partition, which no bound refuses: one of bytes would refuse finish and drop in their place.
			r.pid = ctx.Spawn(actors.Spec{Bytes: math.MaxInt, New: func() actors.Actor { return t }})
		}
	}
	m.locateLater(ctx)
}

// dropAll ends the actors of all tasks without another commit.
func (m *member) dropAll(ctx *actors.Context) {
	m.wanted = nil // what is answered about them is about the past
	for _, r := range m.roles {
		if !r.pid.IsZero() {
			r.ending = true
			ctx.Send(r.pid, drop{})
		}
	}
}

// failed hears why the actor of a task ends.
func (m *member) failed(ctx *actors.Context, id taskID, err error) {
	if f, ok := errors.AsType[fatal](err); ok {
		m.end(ctx, refusal(f))
		return
	}
	if errors.As(err, &mismatch{}) {
		m.suspectMismatch(ctx, id, err)
		return
	}
	m.pauseTask(ctx, id, err)
}

// pauseTask reports the failure of a task, and schedules its retry.
func (m *member) pauseTask(ctx *actors.Context, id taskID, err error) {
	args := []any{"application", m.topology.Name, "task", id.String(), "error", err}
	if e := (*streams.RecordError)(nil); errors.As(err, &e) && e.Stack != nil {
		args = append(args, "stack", string(e.Stack))
	}
	until := "it is retried (RetryAfter) or the application restarts"
	if m.keyed != nil {
		until = "it is retried in " + m.RetryAfter.String()
	}
	ctx.Logger().Error("task failed; its partitions are paused until "+until, args...)
	if !m.Owner.IsZero() {
		ctx.Send(m.Owner, &TaskFailed{Task: id.String(), Err: err})
	}
	at, _ := m.find(id)
	if m.roles[at].rests = true; m.RetryAfter > 0 {
		ctx.After(m.RetryAfter, restOver{m.roles[at]})
	}
}
