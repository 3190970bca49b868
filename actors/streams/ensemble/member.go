package ensemble

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// bufferBytes bounds the records of one transaction.
	bufferBytes = 64 << 20
	// askersMax bounds those who wait for the end; others are answered at once that it is on its way.
	askersMax = 100
	// recordWait is how long a rebalance waits for a record that is being processed. Source: max.poll.interval.ms.
	recordWait = 5 * time.Minute
)

// member is an instance: one member of the application's group, and the parent of its other actors.
type member struct {
	*Config
	topology *streams.Topology
	who      protocol.Member
	producer actors.PID
	runner   actors.PID
	globals  actors.PID // zero: there are no global tables
	tables   *tables
	roles    []*role // in the order of their tasks
	askers   []*protocol.StopConsuming
	leaving  bool
	over     bool

	// Membership.
	epoch     int32    // 0: not a member
	target    []taskID // Invariant: each has a role
	said      []taskID // by the last heartbeat
	beating   uint64   // the heartbeat under way; 0: none
	beatTimer actors.TimerID
	troubles  []string

	// Topics.
	counts     map[string]int32 // the partition counts of the inputs, as last seen
	layout     map[string]int32 // for counts; nil if the application cannot run on them
	checking   bool             // a creationCheck is running
	refusal    *creationChecked // not yet confirmed by a heartbeat
	confirming bool             // the last heartbeat was sent after refusal came
	making     uint64           // CreateTopics in flight

	// Offsets.
	locating    uint64 // FetchOffsets under way
	wanted      []*role
	wantedAt    int32 // the epoch that it names
	locateTimer actors.TimerID
}

// Private messages: timers.
type (
	beatDue   struct{}
	locateDue struct{}
	restOver  struct{ r *role }
)

// Receive implements actors.Actor.
func (m *member) Receive(ctx *actors.Context, msg any) {
	if stop, ok := msg.(*protocol.StopConsuming); ok && (m.over || len(m.askers) == askersMax) {
		why := actors.RefusedOverload
		if m.over {
			why = actors.RefusedStopped
		}
		ctx.Send(stop.Refused(why))
		return
	}
	if m.over {
		return
	}
	switch msg := msg.(type) {
	case actors.Started:
		m.start(ctx)
	case tablesRead:
		m.beat(ctx)
	case beatDue:
		m.beatTimer = 0
		m.beat(ctx)
	case *protocol.StreamsHeartbeat:
		m.heard(ctx, msg)
	case *creationChecked:
		m.creationChecked(ctx, msg)
	case *protocol.TopicsCreated:
		m.made(ctx, msg)
	case locateDue:
		m.locateTimer = 0
		m.locate(ctx)
	case *protocol.OffsetsFetched:
		m.located(ctx, msg)
	case failed:
		m.failed(ctx, msg.task, msg.err)
	case originChecked:
		m.originChecked(ctx, msg.task, nil)
	case restOver:
		msg.r.rests = false
		m.locate(ctx)
	case tablesFailed:
		m.end(ctx, msg.Fault)
	case *protocol.ProducerEnded:
		m.producerEnded(ctx, msg.Fault)
	case actors.Terminated:
		m.terminated(ctx, msg)
	case actors.RequestTimedOut:
		m.timedOut(ctx, msg.ID)
	case *protocol.StopConsuming:
		m.askers, m.leaving, m.target = append(m.askers, msg), true, nil
		m.reconcile(ctx)
	case actors.Stopping:
		m.end(ctx, protocol.Fault{})
	}
}

func (m *member) start(ctx *actors.Context) {
	m.who = protocol.Member{GroupID: m.topology.Name, MemberID: client.NewMemberID(ctx), ClientHost: "/127.0.0.1"}
	m.who.ClientID = cmp.Or(m.ClientID, ctx.Self().ID())
	if m.topology.HasPatterns() {
		m.end(ctx, refusal(errPatterns))
		return
	}
	m.produce(ctx)
	m.runner = ctx.Spawn(actors.Spec{New: func() actors.Actor { return &runner{} }})
	if len(m.topology.Globals) == 0 {
		m.beat(ctx)
		return
	}
	g := &globals{
		Config: m.Config, reader: m.reader(), topics: m.topology.Globals, member: ctx.Self(), tables: m.tables,
	}
	m.globals = ctx.Spawn(actors.Spec{New: func() actors.Actor { return g }})
}

// produce makes the producer. It gives up what the broker has aborted by then.
func (m *member) produce(ctx *actors.Context) {
	m.producer = ctx.Spawn(client.Produce(client.Production{
		Routes: m.Routes, TransactionalID: m.topology.Name + "-" + m.who.MemberID, Owner: ctx.Self(), BufferBytes: bufferBytes,
		TransactionTimeout: m.TransactionTimeout, RequestTimeout: m.TransactionTimeout, DeliveryTimeout: m.TransactionTimeout,
	}))
}

// producerEnded begins anew with another producer if the broker has lost track of this one. Nobody knows what became of its last transaction, so the tasks do, too.
func (m *member) producerEnded(ctx *actors.Context, f protocol.Fault) {
	if f.Code != protocol.ProducerFenced && f.Code != protocol.InvalidProducerEpoch && f.Code != protocol.InvalidProducerIDMapping {
		m.end(ctx, f)
		return
	}
	m.dropAll(ctx)
	ctx.Stop(m.producer)
	m.produce(ctx)
}

func (m *member) terminated(ctx *actors.Context, t actors.Terminated) {
	i := slices.IndexFunc(m.roles, func(r *role) bool { return r.pid.Equal(t.Who) })
	switch {
	case i >= 0:
		if t.Cause != nil {
			m.failed(ctx, m.roles[i].taskID, t.Cause)
		}
		m.roles[i].pid, m.roles[i].ending = actors.PID{}, false
		m.reconcile(ctx)
	case t.Cause != nil:
		m.end(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: t.Cause.Error()})
	}
}

func (m *member) timedOut(ctx *actors.Context, request uint64) {
	switch request {
	case m.beating:
		if m.beating = 0; m.gone() {
			m.end(ctx, protocol.Fault{})
		} else {
			m.beat(ctx)
		}
	case m.locating:
		m.locating = 0
		m.locate(ctx)
	case m.making:
		m.making = 0
	}
}

// gone reports that nothing is left to do but to say so.
func (m *member) gone() bool { return m.leaving && len(m.roles) == 0 }

// revokeWait is how long a task may take to end: its current record, a transaction in flight, and its last one.
func (m *member) revokeWait() time.Duration { return recordWait + 2*m.TransactionTimeout + answerWait }

// end leaves the group if that is not done, without waiting for the answer, tells everybody, and stops.
func (m *member) end(ctx *actors.Context, f protocol.Fault) {
	f = m.keyed.reword(f)
	if f.Failed() {
		ctx.Logger().Error("streams application instance failed", "application", m.topology.Name, "code", f.Code.Name(), "reason", f.Reason)
	}
	if shard, fault := m.Routes.Streams(m.who.GroupID); !fault.Failed() && (m.epoch > 0 || m.beating != 0) {
		bye := m.goodbye()
		bye.ReplyTo = ctx.Self()
		ctx.Send(shard, bye)
	}
	m.tell(ctx, f)
	ctx.StopSelf()
}

func (m *member) tell(ctx *actors.Context, f protocol.Fault) {
	m.over = true
	if !m.Owner.IsZero() {
		ctx.Send(m.Owner, &protocol.ConsumerEnded{Fault: f, Consumer: ctx.Self(), GroupID: m.topology.Name})
	}
	for _, stop := range m.askers {
		ctx.Send(stop.ReplyTo, &protocol.ConsumerEnded{Answer: protocol.Answer{ID: stop.ID}, Fault: f, Consumer: ctx.Self(), GroupID: m.topology.Name})
	}
}

// Failed implements actors.FailureHandler.
func (m *member) Failed(ctx *actors.Context, cause error) {
	m.tell(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: cause.Error()})
}
