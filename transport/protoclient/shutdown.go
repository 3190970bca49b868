package protoclient

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// drainTimeout is the least time that Close waits for a batch whose handler has returned without an outcome.
	drainTimeout = 2 * time.Second
	// leaveTimeout bounds the last commit and leaving the group.
	leaveTimeout = 30 * time.Second
)

// drain asks a subscription to finish the work that has begun, and to stop.
type drain struct {
	quiet
	patience time.Duration // for handlers that give no sign of work, beyond their usual time
	limit    time.Duration // for such handlers, whatever their usual time is
}

func drainWithin(ctx context.Context) drain {
	deadline, ok := ctx.Deadline()
	if !ok {
		return drain{patience: drainTimeout, limit: leaveTimeout}
	}
	half := min(max(drainTimeout, time.Until(deadline)/2), leaveTimeout)
	return drain{patience: half, limit: half}
}

// shutdown is how far a subscription is with that.
type shutdown struct {
	draining bool
	patience time.Duration
	giveUpAt time.Duration // on handlers that give no sign of work
	leaveAt  time.Duration // when it stops without waiting for its partitions to be revoked; 0 while work remains
	left     bool          // the consumer has ended
	finished sync.Once
}

func (s *subscription) drain(m drain) {
	s.draining, s.patience, s.giveUpAt = true, m.patience, s.client.now()+m.limit
	s.locked(func(d *client.Dispatcher, now time.Duration) { d.Drain(now) })
}

func (s *subscription) continueDrain(ctx actor.Context) {
	if s.leaveAt != 0 {
		stopping, hung := s.handlers.leftovers()
		if s.left && stopping == hung || s.client.now() >= s.leaveAt {
			ctx.Stop(ctx.Self())
		}
		return
	}
	abandoned := 0
	s.locked(func(d *client.Dispatcher, now time.Duration) {
		work, silence := d.Unfinished(now)
		doubtful := work.Silent + d.Running() // a handler that runs after its Ack may be the caller of Close
		switch {
		case work.Active > 0:
		case doubtful+work.Queued == 0:
			s.leaveAt = now + s.patience
		case silence >= s.patience || work.Silent > 0 && now >= s.giveUpAt:
			abandoned = doubtful + work.Queued
		}
	})
	if abandoned > 0 {
		s.logger.Warn("troupe: closing before all handlers are done; unacknowledged records will be delivered again; "+
			"Batch.InProgress makes Close wait", "records", abandoned)
		ctx.Stop(ctx.Self())
	} else if s.leaveAt != 0 {
		s.poll(ctx) // the last acknowledgements must precede the request
		s.client.cluster.System().Ask(s.dispatcher.Consumer(), &protocol.StopConsuming{}, 0, func(any, error) {})
	}
}

// stop commits what is acknowledged, releases the rest and leaves the group.
func (s *subscription) stop(ctx actor.Context) {
	c, system := s.client, s.client.cluster.System()
	s.timer.Stop()
	c.system.EventStream.Unsubscribe(s.events)
	s.poll(ctx)
	_, hung := s.handlers.leftovers()
	s.locked(func(d *client.Dispatcher, _ time.Duration) {
		if d.Standby() {
			hung++
		}
		d.CloseAll()
	})
	s.poll(ctx)
	system.RemoveEdge(s.edge)
	if err := c.leave(s.dispatcher.Consumer(), leaveTimeout); err != nil {
		c.fail(nil, s.config, err)
	}
	s.dispatcher.Stop()
	system.Stop(s.coordinator)
	if hung == 0 { // its children stop now, and may still produce
		s.timer = time.AfterFunc(leaveTimeout, s.abandon)
	} else {
		s.abandon()
	}
}

func (s *subscription) abandon() {
	s.client.fail(nil, s.config, errors.New("the subscription has ended, but a handler has not returned"))
	s.finished.Do(s.unregister)
}

func (s *subscription) finish() {
	s.timer.Stop()
	s.finished.Do(s.unregister)
}

func (s *subscription) unregister() {
	c := s.client
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.subscriptions, s)
	close(s.goroutine.done)
	c.fetching.Done()
}

// leave waits until a member of a group has committed and left.
func (c *Client) leave(member actors.PID, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	reply, err := c.cluster.System().AskWait(ctx, member, &protocol.StopConsuming{})
	if ended, ok := reply.(*protocol.ConsumerEnded); ok {
		err = errorOf(ended.Fault)
	}
	if err != nil {
		return fmt.Errorf("committing offsets and leaving the group: %w", err)
	}
	return nil
}
