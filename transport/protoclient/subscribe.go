package protoclient

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// Subscribe sends *Batch, *Assigned, *Revoked and *DataLoss to a local actor or router, and *Failure if it cannot
// continue. It does not block. The subscription ends when the subscriber or the returned actor stops. Repeating a call
// returns the same subscription and redelivers its unacknowledged batches, so an actor may subscribe on every
// *actor.Started.
//
// The routees of a router work on different partitions in parallel or, with OrderByKey, on different keys.
func (c *Client) Subscribe(subscriber *actor.PID, config Subscription) (*actor.PID, error) {
	if subscriber == nil || subscriber.Address != c.system.Address() && subscriber.Address != "nonhost" {
		return nil, invalid("the subscriber must be an actor of the client's own system")
	}
	process, alive := c.system.ProcessRegistry.Get(subscriber) // unlike the name, never reused
	if !alive {
		return nil, invalid("the subscriber has stopped")
	}
	s := &subscription{config: config, mode: modeOf(process, config), subscriber: subscriber, process: process}
	s.handlers = newSupervised(s)
	return c.subscribe(s)
}

// SubscribePerPartition spawns an actor from props for each assigned partition. It gets *Assigned first, then *Batch
// and *DataLoss, and *Revoked if the partition goes. An actor that panics, hangs or was stopped as idle is replaced.
// The subscription ends when the returned actor stops; its *Failure goes to the event stream.
func (c *Client) SubscribePerPartition(props *actor.Props, config Subscription) (*actor.PID, error) {
	return c.subscribeSpawned(props, &subscription{config: config, mode: client.DispatchPerPartition})
}

// SubscribePerKey is SubscribePerPartition with an actor for each key of each partition, and one for its records
// without a key. The actor gets only *Batch, and the next one when it has acknowledged the last.
func (c *Client) SubscribePerKey(props *actor.Props, config Subscription) (*actor.PID, error) {
	return c.subscribeSpawned(props, &subscription{config: config, mode: client.DispatchPerKey})
}

func (c *Client) subscribeSpawned(props *actor.Props, s *subscription) (*actor.PID, error) {
	if props == nil {
		return nil, invalid("the Props are nil")
	}
	s.handlers = newSpawned(s, props)
	return c.subscribe(s)
}

func (c *Client) subscribe(s *subscription) (pid *actor.PID, err error) {
	if err := s.config.validate(s.mode); err != nil {
		return nil, err
	}
	s.client, s.Mailbox = c, actor.Unbounded()()
	s.config.Topics = slices.Compact(slices.Sorted(slices.Values(s.config.Topics)))
	s.config.AckTimeout = cmp.Or(s.config.AckTimeout, 5*time.Minute)
	s.reporter = newReporter(c, s.config.Group)
	s.topics, err = newTopicWatch(c, s.config)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	for old, pid := range c.subscriptions {
		if s.repeats(old) && !old.stopping.Load() {
			if old.config.Start != s.config.Start {
				old.warn("troupe: the actor has this subscription already, so its new Start is ignored; use Seek")
			}
			old.PostUserMessage(resubscribed{})
			return pid, nil
		}
	}
	s.mu.Lock() // the actor must not run before it has a dispatcher, which needs its mailbox
	defer s.mu.Unlock()
	c.fetching.Add(1)
	s.goroutine = newKeptGoroutine()
	props := actor.PropsFromProducer(func() actor.Actor { return s }, actor.WithDispatcher(s.goroutine),
		actor.WithMailbox(func() actor.Mailbox { return s }))
	pid = c.system.Root.SpawnPrefix(props, "troupe-subscription")
	c.subscriptions[s] = pid
	if err := s.connect(); err != nil {
		c.system.Root.Stop(pid)
		return nil, err
	}
	return pid, nil
}

// repeats ignores Start, which an actor that subscribes on each restart may compute again.
func (s *subscription) repeats(old *subscription) bool {
	config := s.config
	config.Start = old.config.Start
	return s.process != nil && old.process == s.process && reflect.DeepEqual(old.config, config)
}

// PostSystemMessage implements actor.Mailbox. It records a Stop at once, so that a Subscribe right after it creates a
// new subscription.
func (s *subscription) PostSystemMessage(message any) {
	if _, ok := message.(*actor.Stop); ok {
		s.stopping.Store(true)
	}
	s.Mailbox.PostSystemMessage(message)
}

// PostUserMessage implements actor.Mailbox, and does the same for Poison.
func (s *subscription) PostUserMessage(message any) {
	if _, ok := message.(quiet); ok { // the auto-response to a batch
		return
	}
	if _, ok := actor.UnwrapEnvelopeMessage(message).(*actor.PoisonPill); ok {
		s.stopping.Store(true)
	}
	s.Mailbox.PostUserMessage(message)
}
