package protoclient

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/eventstream"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// tickInterval is how often a subscription looks for idle actors, lost batches and missing topics.
const tickInterval = 500 * time.Millisecond

// revokeWaitMax bounds a rebalance, even for a handler that keeps calling InProgress.
const revokeWaitMax = time.Hour

// subscription is the actor between a client.Dispatcher, which makes all decisions, and the application's actors.
//
// Handlers report outcomes to the dispatcher under mu, not by message: a Stop would overtake an acknowledgement, and a
// producer must know at once whether a transaction can have its input. Only the actor calls application code, and
// never under mu.
type subscription struct {
	actor.Mailbox
	*reporter
	client     *Client
	config     Subscription
	mode       client.DispatchMode
	subscriber *actor.PID    // nil if the client spawns the handlers
	process    actor.Process // of the subscriber
	goroutine  keptGoroutine
	stopping   atomic.Bool
	woken      atomic.Bool // a wake is in the mailbox

	mu         sync.Mutex
	dispatcher *client.Dispatcher

	// Only the actor uses these.
	handlers          handlers
	topics            *topicWatch
	edge, coordinator actors.PID // coordinator is zero in a group
	events            *eventstream.Subscription
	timer             *time.Timer
	timerAt, tickAt   time.Duration
	shutdown
}

// handlers are the application's actors of a subscription.
type handlers interface {
	// receive gets the subscription's messages, and also *Assigned, *Revoked, *DataLoss, client.HandlerHung and tick.
	receive(ctx actor.Context, message any)
	deliver(ctx actor.Context, b *Batch)
	// leftovers counts the actors that have yet to handle *Revoked or to stop, and those among them that hang.
	leftovers() (stopping, hung int)
}

type (
	wake         struct{ quiet }
	resubscribed struct{}
	tick         struct{}
)

// connect starts the consumer.
func (s *subscription) connect() (err error) {
	c := s.client
	system, routes := c.cluster.System(), c.cluster.Routes()
	if s.config.Group == "" {
		own := newStandalone(system, routes, s.topics.names)
		routes, s.coordinator = own, own.pid
	}
	s.edge = system.Edge("subscription", s.PostUserMessage)
	consumption := client.Consumption{
		Routes: routes, Group: s.config.Group, Members: []actors.PID{s.edge}, Latest: s.config.Latest,
		ReadCommitted: s.config.ReadCommitted, ClientID: c.memberName(s.subscriber),
		CreditBytes: s.config.CreditBytes, StopOnDataLoss: s.config.StopOnDataLoss, RevokeWait: revokeWaitMax,
		OnDataLoss: func(loss client.DataLoss) { s.PostUserMessage(&loss) },
	}
	s.dispatcher, err = client.NewDispatcher(system, client.Dispatching{
		Consumption: consumption, Topics: s.topics.names, Queue: s.config.Queue, Start: s.config.Start,
		Rules: s.config.rules(s.mode), DeadLetterTopic: s.config.Retry.DeadLetterTopic, Logger: s.logger,
	})
	return err
}

// locked calls do with the dispatcher. From outside the actor, wake must follow.
func (s *subscription) locked(do func(d *client.Dispatcher, now time.Duration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do(s.dispatcher, s.client.now())
}

// update is locked for any goroutine.
func (s *subscription) update(do func(d *client.Dispatcher, now time.Duration)) {
	s.locked(do)
	s.wake()
}

func (s *subscription) wake() {
	if !s.woken.Swap(true) {
		s.Mailbox.PostUserMessage(wake{})
	}
}

// Receive implements actor.Actor.
func (s *subscription) Receive(ctx actor.Context) {
	defer func() { // a restart would start a second consumer
		if reason := recover(); reason != nil {
			s.end(ctx, panicError(reason))
		}
	}()
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.timer = time.AfterFunc(0, s.wake)
		s.events = s.client.system.EventStream.Subscribe(s.observe)
		s.handlers.receive(ctx, m)
	case *actor.Stopping:
		s.stop(ctx)
	case *actor.Stopped:
		s.finish()
	case wake:
		s.woken.Store(false)
	case drain:
		s.drain(m)
	default:
		if !s.stopping.Load() {
			s.route(ctx, m)
		}
	}
	if !s.stopping.Load() {
		s.step(ctx)
	}
}

func (s *subscription) route(ctx actor.Context, message any) {
	s.locked(func(d *client.Dispatcher, now time.Duration) { d.Receive(now, message) })
	switch m := message.(type) {
	case *protocol.PartitionAssigned:
		s.handlers.receive(ctx, &Assigned{m.Topic, m.Partition.Partition, m.Offset})
	case *protocol.PartitionRevoked:
		s.handlers.receive(ctx, &Revoked{m.Topic, m.Partition.Partition, m.Lost})
		if m.Lost && s.leaveAt != 0 {
			s.client.fail(nil, s.config, fmt.Errorf("partition %d of %s was lost before its last commit",
				m.Partition.Partition, m.Topic))
		}
	case *protocol.ConsumerEnded:
		s.left = true
		if m.Failed() || s.leaveAt == 0 {
			s.end(ctx, errorOf(m.Fault))
		}
	case *DataLoss:
		s.handlers.receive(ctx, m)
		s.client.system.EventStream.Publish(m)
	case topicForbidden:
		s.end(ctx, m.err)
	default:
		s.handlers.receive(ctx, m)
	}
}

// observe runs on the goroutine of each event's publisher, which is often the one that has panicked.
func (s *subscription) observe(event any) {
	switch e := event.(type) {
	case *actor.SupervisorEvent:
		cause := panicError(e.Reason)
		if e.Directive == actor.StopDirective && e.Child.Equal(s.subscriber) { // its Terminated overtakes messages
			err := fmt.Errorf("the supervisor has stopped the subscriber: %w", cause)
			s.logger.Error("troupe: a subscription ends", withCause(err)...)
			s.client.system.EventStream.Publish(&Failure{Request: s.config, Err: err})
		}
		s.PostUserMessage(panicked{e.Child, e.Directive, cause})
	case *actor.DeadLetterEvent:
		if b, ok := e.Message.(*Batch); ok && b != nil && b.subscription == s {
			s.PostUserMessage(undeliverable{b, e.PID})
		}
	}
}

// step carries out what the dispatcher has decided, and sets the timer.
func (s *subscription) step(ctx actor.Context) {
	due := s.poll(ctx)
	now := s.client.now()
	if now >= s.tickAt {
		s.tickAt = now + tickInterval
		s.handlers.receive(ctx, tick{})
		s.topics.check(now, s.logger, s.PostUserMessage)
	}
	if s.draining {
		s.continueDrain(ctx)
	}
	due = min(due, s.tickAt)
	if due < s.timerAt || s.timerAt <= now {
		s.timerAt = due
		s.timer.Reset(due - now)
	}
}

func (s *subscription) poll(ctx actor.Context) (due time.Duration) {
	var effects []any
	s.locked(func(d *client.Dispatcher, now time.Duration) {
		if s.client.transactional.Load() {
			d.DeliverByOffset()
		}
		effects, due = d.Poll(now), d.Due()
	})
	for _, effect := range effects {
		switch e := effect.(type) {
		case *client.Delivery:
			if !s.stopping.Load() {
				s.handlers.deliver(ctx, newBatch(s, e))
			}
		case client.HandlerFailure:
			s.report(e)
		case client.ClaimUnblocked:
			e.Owner.(*transaction).trySubmit()
		default:
			s.handlers.receive(ctx, e)
		}
	}
	return due
}

// end stops the subscription, with a failure unless err is nil.
func (s *subscription) end(ctx actor.Context, err error) {
	ctx.Stop(ctx.Self())
	if err == nil {
		return
	}
	if s.subscriber == nil || s.draining {
		s.client.fail(nil, s.config, err)
		return
	}
	failure := &Failure{Request: s.config, Err: err}
	s.logger.Error("troupe: a subscription failed", withCause(failure)...)
	s.handlers.receive(ctx, failure)
	s.client.system.EventStream.Publish(failure)
}
