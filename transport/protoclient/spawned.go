package protoclient

import (
	"cmp"
	"container/list"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

var errActorStopped = errors.New("the actor stopped before it acknowledged the batch")

// spawned is the handlers of SubscribePerKey and SubscribePerPartition, which are children of the subscription.
//
// A child that panics is stopped, and the retry spawns the next. A restart would keep its mailbox, and would loop
// without a backoff if the child panics when it starts.
type spawned struct {
	*subscription
	props    *actor.Props
	children map[childID]*child
	byPID    map[string]*child // including those that hang
	byUse    list.List         // those that are not stopping, least recently used first
}

type childID struct {
	partition Partition
	key       string
	keyed     bool
}

type child struct {
	recipient
	id         childID
	deliveries []*client.Delivery // that may be pending
	used       time.Duration
	element    *list.Element // in byUse; nil once it is stopping
	successors []*Batch      // for the next child, which starts when this one has stopped
}

// childFailed is a panic of a child. It may be reported twice.
type childFailed struct {
	who     *actor.PID
	outcome client.Outcome
}

func newSpawned(s *subscription, props *actor.Props) *spawned {
	h := &spawned{subscription: s, children: map[childID]*child{}, byPID: map[string]*child{}}
	h.props = props.Clone(actor.WithGuardian(nil), actor.WithReceiverMiddleware(h.guard))
	return h
}

// guard adds the stack to a panic. It absorbs one of a stopping actor, which protoactor would never finish stopping.
func (h *spawned) guard(next actor.ReceiverFunc) actor.ReceiverFunc {
	return func(ctx actor.ReceiverContext, envelope *actor.MessageEnvelope) {
		defer func() {
			reason := recover()
			if reason == nil {
				return
			}
			err := panicError(reason)
			switch envelope.Message.(type) {
			case *actor.Stopping, *actor.Stopped:
				h.warn("troupe: an actor panicked while stopping", withCause(err)...)
			default:
				// Middleware of the application may recover it, and then no supervisor is told.
				h.PostUserMessage(childFailed{ctx.Self(), outcomeAt(envelope.Message, err)})
				panic(err)
			}
		}()
		next(ctx, envelope)
	}
}

// HandleFailure implements actor.SupervisorStrategy.
func (s *subscription) HandleFailure(_ *actor.ActorSystem, _ actor.Supervisor, who *actor.PID,
	_ *actor.RestartStatistics, reason, message any,
) {
	s.PostUserMessage(childFailed{who, outcomeAt(actor.UnwrapEnvelopeMessage(message), panicError(reason))})
}

// outcomeAt does not blame records for an actor that cannot start.
func outcomeAt(message any, cause error) client.Outcome {
	switch message.(type) {
	case *actor.Started, *Assigned:
		return client.Outcome{Blame: client.BlameUnavailable, Cause: cause}
	case *Batch:
		return outcomeOf(cause)
	}
	outcome := outcomeOf(cause)
	outcome.Blame = min(outcome.Blame, client.BlameFailed) // the message may have nothing to do with the record
	return outcome
}

func (h *spawned) leftovers() (stopping, hung int) {
	return len(h.byPID) - h.byUse.Len(), len(h.byPID) - len(h.children)
}

func (h *spawned) receive(ctx actor.Context, message any) {
	switch m := message.(type) {
	case *Assigned:
		id := childID{partition: Partition{Topic: m.Topic, Partition: m.Partition}}
		if h.mode == client.DispatchPerPartition && h.children[id] == nil {
			if _, err := h.spawn(ctx, id, m.Offset); err != nil {
				h.warn("troupe: cannot spawn an actor", withCause(err)...)
			}
		}
	case announced:
		if c := h.partitionActor(m.assigned.Topic, m.assigned.Partition); c != nil {
			c.announced(ctx, m.assigned)
		}
	case *DataLoss:
		if c := h.partitionActor(m.Topic, m.Partition); c != nil {
			ctx.Send(c.pid, m)
		}
	case *Revoked:
		h.revoked(ctx, m)
	case childFailed:
		h.failed(ctx, m)
	case *actor.Terminated:
		h.terminated(ctx, m.Who)
	case panicked:
		h.workerPanicked(ctx, m)
	case undeliverable:
		if m.to.GetId() != m.batch.recipient.Id { // otherwise terminated finds it
			m.fail()
		}
	case client.HandlerHung:
		h.replace(ctx, m.Delivery)
	case tick:
		h.stopIdle(ctx, h.byUse.Len())
	}
}

func (h *spawned) idOf(d *client.Delivery) childID {
	id := childID{partition: Partition{Topic: d.Topic, Partition: d.Partition}}
	if key := d.Records[0].Key; h.mode == client.DispatchPerKey && key != nil {
		id.key, id.keyed = string(key), true
	}
	return id
}

func (h *spawned) partitionActor(topic string, partition int32) *child {
	c := h.children[childID{partition: Partition{Topic: topic, Partition: partition}}]
	if h.mode != client.DispatchPerPartition || c == nil || c.element == nil {
		return nil
	}
	return c
}

func (h *spawned) deliver(ctx actor.Context, b *Batch) {
	id := h.idOf(b.delivery)
	c := h.children[id]
	var err error
	if c == nil {
		c, err = h.spawn(ctx, id, b.Records[0].Offset)
	}
	switch {
	case err != nil:
		outcome := client.Outcome{Blame: client.BlameUnavailable, Cause: err}
		h.update(func(d *client.Dispatcher, now time.Duration) { d.Lost(now, b.delivery, outcome) })
	case c.element == nil:
		c.successors = append(c.successors, b)
	default:
		h.busy(c)
		b.delivery.Handler = c
		c.deliveries = append(c.deliveries, b.delivery)
		h.markUsed(c)
		c.send(ctx, b)
	}
}

func (h *spawned) spawn(ctx actor.Context, id childID, offset int64) (c *child, err error) {
	defer func() { // the application's producer runs here
		if reason := recover(); reason != nil {
			err = panicError(reason)
		}
	}()
	h.stopIdle(ctx, 2)
	c = &child{id: id, recipient: recipient{pid: ctx.Spawn(h.props)}, used: h.client.now()}
	if process, _ := h.client.system.ProcessRegistry.Get(c.pid); isRouter(process) {
		err = invalid("the Props are those of a router: spawn it, and use Subscribe")
		ctx.Stop(c.pid)
		h.end(ctx, err)
		return nil, err
	}
	c.element = h.byUse.PushBack(c)
	h.children[id], h.byPID[c.pid.Id] = c, c
	if h.mode == client.DispatchPerPartition {
		c.announce(ctx, c.pid, Assigned{id.partition.Topic, id.partition.Partition, offset})
	}
	return c, nil
}

func (h *spawned) markUsed(c *child) {
	c.used = h.client.now()
	h.byUse.MoveToBack(c.element)
}

// busy forgets the settled deliveries of a child, and reports whether others remain.
func (h *spawned) busy(c *child) bool {
	h.locked(func(*client.Dispatcher, time.Duration) {
		c.deliveries = slices.DeleteFunc(c.deliveries, func(d *client.Delivery) bool { return !d.Pending() })
	})
	return len(c.deliveries) > 0
}

// stopIdle looks at up to n of the least recently used children.
func (h *spawned) stopIdle(ctx actor.Context, n int) {
	timeout, most := cmp.Or(h.config.IdleTimeout, 5*time.Minute), cmp.Or(h.config.MaxActors, 10_000)
	for range min(n, h.byUse.Len()) {
		switch c := h.byUse.Front().Value.(*child); {
		case h.byUse.Len() <= most && h.client.now()-c.used < timeout:
			return
		case h.busy(c):
			h.markUsed(c)
		default:
			h.retire(c)
			ctx.Poison(c.pid)
		}
	}
}

// retire marks a child as stopping.
func (h *spawned) retire(c *child) {
	if c.element != nil {
		h.byUse.Remove(c.element)
		c.element = nil
	}
}

func (h *spawned) revoked(ctx actor.Context, m *Revoked) {
	if c := h.partitionActor(m.Topic, m.Partition); c != nil {
		ctx.Send(c.pid, m)
	}
	for id, c := range h.children {
		if id.partition == (Partition{Topic: m.Topic, Partition: m.Partition}) && c.element != nil {
			h.retire(c)
			ctx.Poison(c.pid)
		}
	}
}

func (h *spawned) failed(ctx actor.Context, m childFailed) {
	c := h.byPID[m.who.Id]
	if c == nil {
		return
	}
	if !h.crashed(c, m.outcome) && c.element != nil {
		h.warn("troupe: an actor panicked and is replaced", withCause(m.outcome.Cause)...)
	}
	h.retire(c)
	ctx.Stop(c.pid)
}

// crashed fails the deliveries of a child, and reports whether there were any.
func (h *spawned) crashed(c *child, outcome client.Outcome) bool {
	busy := h.busy(c)
	if busy {
		h.update(func(d *client.Dispatcher, now time.Duration) { d.Crashed(now, c, outcome) })
	}
	return busy
}

func (h *spawned) terminated(ctx actor.Context, who *actor.PID) {
	c := h.byPID[who.Id]
	if c == nil {
		return
	}
	delete(h.byPID, who.Id)
	outcome := client.Outcome{Blame: client.BlameUnavailable, Cause: errActorStopped}
	if h.busy(c) && c.deliveries[0].Count == 1 { // an actor may stop itself while its next batch is on the way
		outcome.Blame, outcome.Delay = client.BlameInterrupted, time.Nanosecond
	}
	h.crashed(c, outcome)
	h.succeed(ctx, c)
}

// succeed lets another child take the place of one.
func (h *spawned) succeed(ctx actor.Context, c *child) {
	if h.children[c.id] != c {
		return
	}
	h.retire(c)
	delete(h.children, c.id)
	for _, b := range c.successors {
		if b.confirm() {
			h.deliver(ctx, b)
		}
	}
}

// replace gives up on a child that hangs. Go cannot interrupt it; it stops if it ever returns.
func (h *spawned) replace(ctx actor.Context, d *client.Delivery) {
	c := h.children[h.idOf(d)]
	if c == nil {
		return
	}
	h.warn("troupe: an actor has not returned within AckTimeout and is replaced", "actor", c.pid.Id,
		"topic", d.Topic, "partition", d.Partition, "offset", d.Records[0].Offset)
	h.crashed(c, client.Outcome{Blame: client.BlameInterrupted, Cause: ErrAckTimeout})
	ctx.Stop(c.pid)
	h.succeed(ctx, c)
}

// workerPanicked handles the panic of a child's descendant.
func (h *spawned) workerPanicked(ctx actor.Context, m panicked) {
	prefix := ctx.Self().Id + "/"
	path, ours := strings.CutPrefix(m.who.Id, prefix)
	name, _, _ := strings.Cut(path, "/")
	if c := h.byPID[prefix+name]; ours && c != nil {
		outcome := outcomeOf(fmt.Errorf("actor %s: %w", m.who.Id, m.cause))
		h.locked(func(d *client.Dispatcher, now time.Duration) { d.Suspect(now, c, outcome) })
	}
}
