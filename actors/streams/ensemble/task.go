package ensemble

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// task is the actor of one streams.Task. Messages only record what has happened; EndTurn acts on it.
type task struct {
	*Config
	id                       taskID
	part                     *streams.Part
	member, producer, runner actors.PID
	who                      protocol.Member
	epoch                    int32 // of the member, when it was given the task or later
	tables                   *tables

	running  *run  // nil: none
	deferred []any // the messages that came meanwhile: at most one per read in flight, and the alarm

	reader   client.Reader
	lanes    []*lane
	logs     []*changelog
	consumed consumed // as the task began
	restored bool
	backend  state.Backend
	machine  *streams.Task // nil until the stores are restored, and after an abort
	waiting  time.Time     // for streams.Turn
	stalled  bool          // the next record waits for a lane that should have more
	skips    streams.SkipLog
	calls    calls  // of a Keyed application
	origin   origin // likewise, as restored
	mark     mark   // likewise

	work                  // since the last commit
	most    int           // records of the next one: fewer after an abort, whose reason may be its size
	rest    time.Duration // nothing is processed before
	commits time.Duration // and what keeps up is not committed before
	purges  time.Duration
	missing string // the topic that the log has heard to be waited for

	alarm   actors.TimerID
	alarmAt time.Duration

	finishing, dropped, over bool
}

// Private messages.
type (
	// finish tells a task to commit and to end; drop to end as soon as it has no transaction under way.
	finish struct{}
	drop   struct{}
	// failed tells the member why a task ends.
	failed struct {
		task taskID
		err  error
	}
	alarmRings struct{}
)

// fatal is an error of a task that ends the whole instance.
type fatal struct{ error }

// newTask begins at the offsets that the group has for the sources of a role.
func (m *member) newTask(self actors.PID, r *role, offsets []protocol.CommitOffset) *task {
	t := &task{
		Config: m.Config, id: r.taskID, part: m.topology.Parts[r.part], tables: m.tables,
		member: self, producer: m.producer, runner: m.runner, who: m.who, epoch: m.wantedAt,
		reader: m.reader(), backend: state.NewMemory(), most: m.CommitRecords,
	}
	if m.keyed != nil {
		t.backend, t.mark = newPacked(), markOf(offsets[0].Metadata)
	}
	for i, topic := range r.sources {
		t.lanes = append(t.lanes, newLane(topic, r.partition, offsets[i]))
	}
	for i, topic := range r.changelogs {
		store, open := t.part.Stores[i], newChangelog
		if t.part.SourceAsChangelog(store.Name) {
			open = newSourceChangelog
		}
		t.logs = append(t.logs, open(topic, r.partition, store, offsets))
	}
	if len(t.logs) > 0 {
		t.consumed = newConsumed(r.wanted(), offsets)
	}
	return t
}

// Receive implements actors.Actor.
func (t *task) Receive(ctx *actors.Context, msg any) {
	if t.over {
		return
	}
	switch m := msg.(type) {
	case finish:
		t.finishing = true
	case drop:
		t.dropped = true
	case actors.Stopping:
		t.over = true
		t.logSkipped(ctx, true)
	case runEnded:
		deferred := t.deferred
		t.running, t.deferred = nil, nil
		if t.keyed != nil {
			t.rest = t.calls.schedule(ctx.Mono(), t.keyed.Retry)
		}
		t.check(ctx, m.err)
		for _, msg := range deferred {
			t.handle(ctx, msg)
		}
	default:
		if t.running != nil {
			t.deferred = append(t.deferred, msg)
		} else {
			t.handle(ctx, msg)
		}
	}
	if t.running != nil && (t.finishing || t.dropped || t.over) {
		t.running.yield.Store(true)
	}
}

// handle takes the messages that change what a run may use.
func (t *task) handle(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		t.consumed.read(ctx, &t.reader)
		ctx.Send(ctx.Self(), alarmRings{}) // for a turn
	case alarmRings:
		t.alarm = 0
	case *client.Written:
		t.check(ctx, t.written(ctx, m))
	case *protocol.Transacted:
		t.check(ctx, t.transacted(ctx, m.Fault))
	default:
		if at, records, fault := t.reader.Receive(ctx, msg); at != nil {
			t.check(ctx, t.fetched(ctx, at, records, fault))
		}
	}
}

func (t *task) fetched(ctx *actors.Context, at *client.Cursor, records []protocol.Record, fault protocol.Fault) error {
	if fault.Failed() {
		topic, _ := t.Routes.TopicByID(at.Partition.Topic)
		return fmt.Errorf("reading partition %d of %s: %w: %s", at.Partition.Partition, topic.Name, fault.Code, fault.Reason)
	}
	for _, l := range t.lanes {
		if at != &l.Cursor {
			continue
		}
		t.stalled = false
		if l.add(records); at.Deleted > 0 {
			loss := client.DataLoss{Topic: l.topic, Partition: at.Partition.Partition, To: at.Next}
			loss.From = at.Next - at.Deleted
			return t.lost(ctx, loss)
		}
	}
	for _, l := range t.logs {
		switch at {
		case &l.Cursor:
			return t.restoreFetched(ctx, l, records)
		case l.probe:
			return l.probed()
		}
	}
	return nil
}

// check ends the task if there is an error.
func (t *task) check(ctx *actors.Context, err error) {
	if err != nil && !t.dropped {
		t.dropped = true
		ctx.Send(t.member, failed{t.id, err})
	}
}

// EndTurn implements actors.TurnEnder.
func (t *task) EndTurn(ctx *actors.Context) {
	if !t.over && t.running == nil && !t.restored && !t.finishing && !t.dropped {
		t.check(ctx, t.restore(ctx))
	}
	if t.over || t.running != nil {
		return
	}
	t.commitOffsets(ctx)
	if !t.committing && !t.dropped {
		t.check(ctx, t.resumeTruncated(ctx))
	}
	flush := false
	if !t.committing && !t.dropped && t.machine != nil && t.commitDue(ctx) {
		if flush = t.machine.Cached(); !flush {
			t.check(ctx, t.commit(ctx))
		}
	}
	t.logSkipped(ctx, false)
	ending := t.finishing || t.dropped
	if t.restored && !ending {
		t.read(ctx)
	}
	switch { // last, since a run takes the task's state
	case t.committing:
	case flush:
		t.start(ctx, t.flush)
	case ending:
		t.logSkipped(ctx, true)
		t.over = true
		ctx.StopSelf()
	case !t.restored:
	case ctx.Mono() < t.rest:
		t.wake(ctx, t.rest)
	case t.hasWork(ctx):
		t.start(ctx, t.process)
	}
}

// start begins a run. No transaction is in flight during one, so that none waits for the application.
func (t *task) start(ctx *actors.Context, do func(*run) error) {
	t.running = &run{task: ctx.Self(), do: do}
	ctx.Send(t.runner, t.running)
}

// read asks for more where little waits. Only a read that finds nothing tells that a partition need not be waited for: beside others it comes back at once.
func (t *task) read(ctx *actors.Context) {
	for _, l := range t.lanes {
		if l.bytes-l.used < int(t.FetchBytes) && l.Truncated == 0 {
			t.reader.Read(ctx, &l.Cursor, l.Dry || len(t.lanes) == 1)
		}
	}
}

// logSkipped writes the lines about skipped records that are due; with final, all of them.
func (t *task) logSkipped(ctx *actors.Context, final bool) {
	t.skips.Write(time.Unix(0, int64(ctx.Mono())), final, func(msg string, args ...any) {
		ctx.Logger().Warn(msg, append([]any{"application", t.who.GroupID, "task", t.id.String()}, args...)...)
	})
	if t.skips.Waiting() {
		t.wake(ctx, ctx.Mono()+clockLook)
	}
}

// wake has a turn begin at a time of the monotonic clock, or before.
func (t *task) wake(ctx *actors.Context, at time.Duration) {
	if t.alarm == 0 || at < t.alarmAt {
		ctx.Cancel(t.alarm)
		t.alarm, t.alarmAt = ctx.After(at-ctx.Mono(), alarmRings{}), at
	}
}
