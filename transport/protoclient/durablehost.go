package protoclient

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
)

// taskRetryWait is the pause before a partition is restored again after a failure that no record has caused.
const taskRetryWait = 10 * time.Second

// These are small because a short record takes many times its size until it is committed.
const durableFetchBytes, durableCommitRecords = 128 << 10, 4000

// durableHost is the actor that stands for an ensemble of durable actors in the application's system.
type durableHost struct {
	actor.Mailbox
	*reporter
	client       *Client
	config       Subscription // for reports
	topics       *topicWatch
	edge, member actors.PID
	timer        *time.Timer // sends tick
}

func newDurableHost(c *Client, config Subscription) *durableHost {
	h := &durableHost{Mailbox: actor.Unbounded()(), reporter: newReporter(c, config.Group), client: c, config: config}
	h.topics = &topicWatch{client: c, config: config, explains: true, missing: map[string]int{}}
	h.edge = c.cluster.System().Edge("durable", h.PostUserMessage)
	return h
}

func (h *durableHost) ensembleConfig() ensemble.Config {
	return ensemble.Config{
		Routes: h.client.cluster.Routes(), Owner: h.edge, ClientID: h.client.memberName(nil), RetryAfter: taskRetryWait,
		FetchBytes: durableFetchBytes, CommitRecords: durableCommitRecords,
		OnDataLoss: func(loss DataLoss) { h.PostUserMessage(&loss) },
	}
}

func (h *durableHost) spawn(spec actors.Spec) (*actor.PID, error) {
	c := h.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, ErrClosed
	}
	c.fetching.Add(1)
	receive := func(ctx actor.Context) { h.receive(ctx, spec) }
	props := actor.PropsFromFunc(receive, actor.WithMailbox(func() actor.Mailbox { return h }))
	c.durables[h] = c.system.Root.SpawnPrefix(props, "troupe-durable")
	return c.durables[h], nil
}

func (h *durableHost) receive(ctx actor.Context, spec actors.Spec) {
	defer func() { // of an event's handler; a restart would start a second member
		if reason := recover(); reason != nil {
			h.logger.Error("troupe: a handler of the event stream panicked", withCause(panicError(reason))...)
		}
	}()
	c := h.client
	switch m := ctx.Message().(type) {
	case *actor.Started:
		h.timer = time.AfterFunc(0, func() { h.PostUserMessage(tick{}) })
		var err error
		h.member, err = c.cluster.System().Spawn(spec)
		if err != nil {
			h.end(ctx, err)
		}
	case tick:
		h.timer.Reset(missingTopicWait)
		h.topics.check(c.now(), h.logger, h.PostUserMessage)
	case topicForbidden:
		h.end(ctx, m.err)
	case client.HandlerFailure:
		h.report(m)
	case *DataLoss:
		c.system.EventStream.Publish(m)
	case *ensemble.TaskFailed:
		if errors.Is(m.Err, protocol.TopicAuthorizationFailed) {
			h.end(ctx, m.Err)
			return
		}
		record := FailedRecord{Group: h.group, Topic: h.config.Topics[0], Offset: -1, Err: m.Err}
		_, _ = fmt.Sscanf(m.Task, "0_%d", &record.Partition)
		c.system.EventStream.Publish(&Retrying{record, taskRetryWait})
	case *protocol.ConsumerEnded:
		err := errorOf(m.Fault)
		if m.Code == protocol.StreamsInvalidTopology { // its text would only obscure the reason
			err = errors.New(m.Reason)
		}
		h.end(ctx, err)
	case drain:
		ctx.Stop(ctx.Self())
	case *actor.Stopping:
		h.stop()
	}
}

func (h *durableHost) end(ctx actor.Context, err error) {
	ctx.Stop(ctx.Self())
	if err != nil {
		h.client.fail(nil, h.config, err)
	}
}

// stop waits for the running handlers, commits and leaves the group.
func (h *durableHost) stop() {
	c, system := h.client, h.client.cluster.System()
	defer c.fetching.Done()
	h.timer.Stop()
	system.RemoveEdge(h.edge)
	err := c.leave(h.member, durableTimeoutMax+leaveTimeout)
	system.Stop(h.member)
	if err != nil {
		c.fail(nil, h.config, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.durables, h)
}
