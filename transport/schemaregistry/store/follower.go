package store

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// pollInterval is how long an idle follower goes without checking the log.
	pollInterval = 2 * time.Second
	// loadGrace is how much longer than delete.retention.ms a load may take, so that it ends even if that is 0.
	loadGrace = 10 * time.Minute
)

type (
	// syncRequest requests a snapshot that has everything committed so far.
	syncRequest struct {
		protocol.Head
		deadline time.Duration
	}
	synced struct {
		protocol.Answer
		protocol.Fault
		snapshot
	}
	// applied is the state after one read.
	applied struct {
		protocol.Fault
		snapshot
		complete bool
	}
	readAgain struct{}
	poll      struct{}
)

// Refused implements actors.Refusable.
func (m *syncRequest) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &synced{Answer: protocol.Answer{ID: m.ID}, Fault: notLeader}
}

// follower keeps this node's copy of the state. It has one read in flight. A read that reaches the high watermark
// completes the requests that arrived before it was sent; later ones share the next read.
type follower struct {
	store *Store
	state snapshot // published only when it reaches the high watermark

	covered, waiting []*syncRequest // arrived before and after the current read was sent
	reading          bool           // a read, its application or its backoff is in progress
	from             location       // of the current read
	sentAt           time.Duration

	completeAt time.Duration // sentAt of the last read that reached the high watermark
	watching   bool          // an AwaitRecords request or a poll timer is pending
	watchID    uint64
	stale      bool // the log may have changed since the last read was sent
}

// Receive implements actors.Actor.
func (f *follower) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *syncRequest:
		if len(f.covered)+len(f.waiting) >= waitingMax {
			ctx.Send(m.ReplyTo, &synced{Answer: protocol.Answer{ID: m.ID}, Fault: busy})
			return
		}
		f.waiting = append(f.waiting, m)
	case *protocol.SchemasRead:
		f.received(ctx, m)
	case applied:
		f.advance(ctx, m)
	case *protocol.PartitionsCreated:
		if m.Topics[0].Code == protocol.UnknownTopicOrPartition {
			f.finish(ctx, protocol.Fault{})
		} else {
			f.backOff(ctx)
		}
	case actors.RequestTimedOut:
		if m.ID == f.watchID {
			f.watching, f.stale = false, true
		} else {
			f.backOff(ctx)
		}
	case *protocol.RecordsReady, poll:
		f.watching, f.stale = false, true
	case readAgain:
		f.read(ctx)
	}
}

// EndTurn starts one read for all requests of the turn.
func (f *follower) EndTurn(ctx *actors.Context) {
	if !f.reading && (f.stale || len(f.waiting) > 0) {
		f.read(ctx)
	}
}

func (f *follower) read(ctx *actors.Context) {
	f.covered, f.waiting = append(f.covered, f.waiting...), nil
	f.reading, f.stale, f.sentAt = true, false, ctx.Mono()
	var fault protocol.Fault
	f.from, fault = f.store.locate()
	if fault.Failed() {
		f.finish(ctx, fault)
		return
	}
	topic := f.from.partition.Topic
	if topic != f.state.topic {
		f.reset(ctx, "the topic was deleted")
	}
	switch leader := f.store.reach(f.from.leader, protocol.SchemasRouter, f.store.writer); {
	case topic.IsZero() && len(f.covered) == 0 && f.store.Snapshot() != nil:
		f.finish(ctx, protocol.Fault{})
	case topic.IsZero(): // this node's metadata may be behind a first write elsewhere
		ctx.Request(f.store.config.Controller(), probe(), requestTimeout)
	case leader.IsZero():
		f.backOff(ctx)
	default:
		request := &protocol.ReadSchemas{
			Topic: topic, LeaderEpoch: f.from.epoch, Offset: f.state.next, LastEpoch: f.state.lastEpoch,
			Age: max(f.sentAt-f.completeAt, 0),
		}
		ctx.Request(leader, request, requestTimeout)
	}
}

// reset starts over from an empty state. The published snapshot stays until the new one is complete.
func (f *follower) reset(ctx *actors.Context, reason string) {
	if f.state.next > 0 {
		ctx.Logger().Warn("reloading the schema registry from _schemas", "reason", reason, "offset", f.state.next)
	}
	f.state = snapshot{machine: f.store.config.Empty, topic: f.from.partition.Topic}
	f.completeAt = ctx.Mono() + loadGrace
}

func (f *follower) received(ctx *actors.Context, m *protocol.SchemasRead) {
	state := f.state
	state.leaderEpoch = f.from.epoch
	switch {
	case m.Code == protocol.OffsetOutOfRange && state.next > 0:
		f.reset(ctx, "the log was truncated, or this node was behind for longer than delete.retention.ms")
		f.read(ctx)
	case m.Code == protocol.CorruptMessage:
		f.finish(ctx, failure("the log of _schemas is corrupt after offset %d", state.next))
	case m.Failed():
		f.backOff(ctx)
	case len(m.Batches) == 0:
		f.advance(ctx, apply(state, m))
	default:
		ctx.Offload(func() any { return apply(state, m) })
	}
}

func apply(state snapshot, m *protocol.SchemasRead) (out applied) {
	defer recoverInto(&out.Fault)
	records, err := decode(m.Batches, state.next)
	if err != nil {
		return applied{Fault: failure("cannot read _schemas at offset %d: %v", state.next, err)}
	}
	if len(records) > 0 {
		state.machine = state.machine.Apply(records)
	}
	state.next, state.lastEpoch = m.Next, m.LastEpoch
	return applied{snapshot: state, complete: m.Next >= m.HighWatermark}
}

func (f *follower) advance(ctx *actors.Context, m applied) {
	if !m.Failed() {
		f.state = m.snapshot
	}
	if m.Failed() || m.complete {
		f.finish(ctx, m.Fault)
		return
	}
	f.expire(ctx, timedOut)
	f.read(ctx)
}

func (f *follower) backOff(ctx *actors.Context) {
	f.expire(ctx, notLeader)
	ctx.After(retryBackoff, readAgain{})
}

// expire fails the requests that are past their deadline.
func (f *follower) expire(ctx *actors.Context, fault protocol.Fault) {
	f.covered = slices.DeleteFunc(f.covered, func(m *syncRequest) bool {
		if m.deadline > ctx.Mono() {
			return false
		}
		ctx.Send(m.ReplyTo, &synced{Answer: protocol.Answer{ID: m.ID}, Fault: fault})
		return true
	})
}

// finish responds to the requests that the read covers.
func (f *follower) finish(ctx *actors.Context, fault protocol.Fault) {
	var state snapshot
	if !fault.Failed() {
		state, f.completeAt = f.state, f.sentAt
		f.store.published.Store(&state)
	}
	for _, m := range f.covered {
		ctx.Send(m.ReplyTo, &synced{protocol.Answer{ID: m.ID}, fault, state})
	}
	f.covered, f.reading = nil, false
	if !f.watching {
		f.watch(ctx, state)
	}
}

// watch arranges a read for when the log grows beyond a state, or after pollInterval.
func (f *follower) watch(ctx *actors.Context, state snapshot) {
	f.watching = true
	local, _ := f.store.leading(state.topic, state.leaderEpoch)
	leader := f.store.reach(f.from.leader, protocol.PartitionsRouter, local)
	if state.topic.IsZero() || leader.IsZero() {
		ctx.After(pollInterval, poll{})
		return
	}
	deadline := ctx.Mono() + pollInterval
	await := &protocol.AwaitRecords{Partition: f.from.partition, Offset: state.next, Deadline: deadline}
	f.watchID = ctx.Request(leader, await, pollInterval+requestTimeout)
}
