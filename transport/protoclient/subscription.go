package protoclient

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/eventstream"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// drainTimeout is how long Close waits for acknowledgements.
	drainTimeout = 2 * time.Second
	// leaveTimeout bounds the last commit and leaving the group.
	leaveTimeout = 30 * time.Second
)

// subscription is the actor between a consumer of actors/client and a subscriber.
//
// It sends the next batch only when the subscriber's Receive has returned from the previous one. A mailbox survives a
// restart, so batches queued there would overtake the one that caused the panic.
type subscription struct {
	actor.Mailbox
	client     *Client
	config     Subscription
	subscriber *actor.PID
	process    actor.Process // of the subscriber
	stopping   atomic.Bool

	consumer, edge, coordinator actors.PID // coordinator is zero in a group
	supervision                 *eventstream.Subscription
	timer                       *time.Timer // sends tick

	windows   map[uint64]*window // by lease
	queue     []*delivery        // to send
	current   *Batch             // sent, and Receive has not returned
	restarted bool               // redelivery for the latest restart has begun
	draining  bool
}

type (
	received struct {
		quiet
		batch *Batch
	}
	acked struct {
		quiet
		lease uint64
	}
	drain        struct{ quiet }
	drainExpired struct{}
	resubscribed struct{}
	tick         struct{}
)

func (s *subscription) receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.start(ctx)
	case *actor.Terminated, drainExpired:
		ctx.Stop(ctx.Self())
	case *actor.Stopping:
		s.stop()
	case received:
		if m.batch == s.current {
			s.current = nil
		}
	case acked:
		s.advance(s.windows[m.lease])
	case *actor.SupervisorEvent:
		s.restarted = m.Directive == actor.RestartDirective
		s.redeliver()
	case resubscribed:
		if !s.restarted {
			s.redeliver()
		}
		s.restarted = false
	case tick:
		s.checkTimeout(ctx)
	case drain:
		s.draining = true
		s.client.cluster.System().Ask(s.consumer, &protocol.StopConsuming{}, 0, func(any, error) {})
		time.AfterFunc(drainTimeout, func() { s.PostUserMessage(drainExpired{}) })
	default:
		s.fromConsumer(ctx, m)
	}
	s.sendNext(ctx)
}

func (s *subscription) start(ctx actor.Context) {
	ctx.Watch(s.subscriber)
	s.supervision = s.client.system.EventStream.Subscribe(func(event any) {
		e, ok := event.(*actor.SupervisorEvent)
		if ok && e.Directive != actor.StopDirective && s.subscriber.Equal(e.Child) {
			s.PostUserMessage(e)
		}
	})
	s.timer = time.AfterFunc(0, func() { s.PostUserMessage(tick{}) })
	system, routes := s.client.cluster.System(), s.client.cluster.Routes()
	if s.config.Group == "" {
		own := newStandalone(system, routes, s.config.Topics)
		routes, s.coordinator = own, own.pid
	}
	s.edge = system.Edge("subscription", s.PostUserMessage)
	spec := client.Consume(client.Consumption{
		Routes: routes, Group: s.config.Group, Topics: s.config.Topics, Members: []actors.PID{s.edge},
		Latest: s.config.Latest, ReadCommitted: s.config.ReadCommitted, ClientID: s.subscriber.Id,
		Credit: s.config.Credit, CreditBytes: s.config.CreditBytes, StopOnDataLoss: s.config.StopOnDataLoss,
		OnDataLoss: func(loss client.DataLoss) { s.PostUserMessage(&loss) },
	})
	spec.Messages = math.MaxInt // credit bounds the acknowledgements, and a huge Credit would overflow the default
	var err error
	s.consumer, err = system.Spawn(spec)
	if err != nil {
		s.end(ctx, err)
	}
}

func (s *subscription) fromConsumer(ctx actor.Context, message any) {
	switch m := message.(type) {
	case *protocol.PartitionAssigned:
		s.windows[m.Number] = &window{lease: m.Lease}
		ctx.Send(s.subscriber, &Assigned{m.Topic, m.Partition.Partition, m.Offset})
	case *protocol.Delivered:
		s.enqueue(ctx, m)
	case *protocol.RevokePartition:
		s.windows[m.Number].revoke()
		s.advance(s.windows[m.Number])
	case *protocol.PartitionRevoked:
		s.windows[m.Number].revoke()
		delete(s.windows, m.Number)
		s.queue = slices.DeleteFunc(s.queue, func(d *delivery) bool { return d.dropped })
		ctx.Send(s.subscriber, &Revoked{m.Topic, m.Partition.Partition, m.Lost})
	case *DataLoss:
		ctx.Send(s.subscriber, m)
	case *protocol.ConsumerEnded:
		s.end(ctx, errorOf(m.Fault))
	}
}

// enqueue splits records into deliveries of at most BatchRecords.
func (s *subscription) enqueue(ctx actor.Context, m *protocol.Delivered) {
	w := s.windows[m.Number]
	for rest := m.Records; len(rest) > 0; {
		n := min(len(rest), cmp.Or(s.config.BatchRecords, len(rest)))
		d := &delivery{Delivered: *m, client: s.client, subscription: ctx.Self()}
		d.Records, d.From, rest = rest[:n], rest[0].Offset, rest[n:]
		if len(rest) > 0 {
			d.Next = rest[0].Offset
		}
		w.deliveries, s.queue = append(w.deliveries, d), append(s.queue, d)
	}
}

func (s *subscription) sendNext(ctx actor.Context) {
	for s.current == nil && len(s.queue) > 0 && !s.draining && !s.stopping.Load() {
		d := s.queue[0]
		s.queue[0], s.queue = nil, s.queue[1:]
		if !d.dropped && d.state.Load() == unacknowledged {
			d.sent, s.current = time.Now(), d.batch()
			ctx.Request(s.subscriber, s.current)
		}
	}
}

// advance passes acknowledgements to the consumer. w is nil if the partition was revoked.
func (s *subscription) advance(w *window) {
	if w != nil {
		s.client.cluster.System().Send(s.consumer, w.advance())
	}
}

// redeliver queues all unacknowledged batches again, except that it releases those of partitions being revoked.
func (s *subscription) redeliver() {
	s.current, s.queue = nil, nil
	for _, w := range s.windows {
		for _, d := range w.deliveries {
			if d.state.Load() == unacknowledged {
				d.sent, s.queue = time.Time{}, append(s.queue, d)
			}
		}
		if w.revoking {
			w.revoke()
			s.advance(w)
		}
	}
}

// checkTimeout recovers from losses that no supervisor reports, such as a panic of an actor behind a router.
func (s *subscription) checkTimeout(ctx actor.Context) {
	s.timer.Reset(max(s.config.AckTimeout/4, time.Millisecond))
	limit := time.Now().Add(-s.config.AckTimeout)
	overdue := s.current != nil && s.current.delivery.sent.Before(limit)
	for _, w := range s.windows {
		overdue = overdue || w.overdue(limit)
	}
	if overdue {
		ctx.Logger().Warn("troupe: AckTimeout has passed; delivering again", "subscriber", s.subscriber.Id)
		s.redeliver()
	}
}

func (s *subscription) end(ctx actor.Context, err error) {
	ctx.Stop(ctx.Self())
	if err != nil {
		ctx.Logger().Error("troupe: a subscription failed", "subscriber", s.subscriber.Id, "error", err)
		s.client.fail(s.subscriber, s.config, err)
	}
}

// stop commits what is acknowledged, releases the rest and leaves the group.
func (s *subscription) stop() {
	c, system := s.client, s.client.cluster.System()
	s.timer.Stop()
	c.system.EventStream.Unsubscribe(s.supervision)
	for _, w := range s.windows {
		s.advance(w)
	}
	s.windows, s.queue, s.current = nil, nil, nil
	system.RemoveEdge(s.edge)
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if _, err := system.AskWait(ctx, s.consumer, &protocol.StopConsuming{}); err != nil {
		system.Stop(s.consumer)
		c.fail(nil, s.config, fmt.Errorf("committing offsets and leaving the group: %w", err))
	}
	system.Stop(s.coordinator)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.subscriptions, s)
	c.fetching.Done()
}
