// Package protoclient lets plain protoactor-go actors produce and consume, in the application's own actor system.
//
//	client, err := protoclient.Connect(ctx, system, protoclient.Config{Addresses: []string{"localhost:9092"}})
//	producer, err := client.NewProducer(protoclient.ProducerConfig{})
//	system.Root.Send(producer, &protoclient.Produce{Topic: "orders", Key: key, Value: value})
//	_, err = client.Subscribe(pid, protoclient.Subscription{Topics: []string{"orders"}, Group: "billing"})
//
// Producers and subscriptions are actors of that system, which can be watched and stopped. They adapt actors/client,
// which implements idempotence, group membership and transactions. No application code runs on its threads.
//
// docs/actors.md is the manual, and cmd/example/protoactor is a complete program.
package protoclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/transport/internal/warnlog"
	"github.com/troupe-broker/troupe/transport/native"
)

// disconnectTimeout bounds each step that Close takes even if its context has ended.
const disconnectTimeout = 2 * time.Second

// Config names the cluster and the application. Addresses has bootstrap addresses, as for a Kafka client. Logger
// defaults to that of the actor system.
type Config = native.Config

// Client connects an actor system to a cluster. Its methods are safe for concurrent use.
type Client struct {
	system    *actor.ActorSystem
	cluster   *native.Client
	id        string // Config.ClientID
	began     time.Time
	publisher *actor.PID // keeps the handlers of events off the threads of cluster

	closing             sync.Once
	transactional       atomic.Bool // it has had such a producer
	disconnected        atomic.Bool
	closeErr            error
	producing, fetching sync.WaitGroup // running producers and subscriptions

	mu            sync.Mutex
	closed        bool
	producers     map[*producer]*actor.PID
	subscriptions map[*subscription]*actor.PID
	durables      map[*durableHost]*actor.PID
	failures      int // that no sender was told of
	firstFailure  error
}

// Connect waits until it has the cluster's metadata or ctx ends. Afterwards the client reconnects by itself.
func Connect(ctx context.Context, system *actor.ActorSystem, config Config) (*Client, error) {
	if system == nil || len(config.Addresses) == 0 {
		return nil, invalid("Connect needs an actor system and at least one address")
	}
	c := &Client{
		system: system, id: config.ClientID, began: time.Now(), producers: map[*producer]*actor.PID{},
		subscriptions: map[*subscription]*actor.PID{}, durables: map[*durableHost]*actor.PID{},
	}
	c.publisher = system.Root.SpawnPrefix(actor.PropsFromFunc(publish), "troupe-events")
	if config.Logger == nil {
		config.Logger = warnlog.Of(system.Logger())
	}
	config.OnConnection = c.connectionEvents(config.OnConnection)
	var err error
	c.cluster, err = native.Connect(ctx, config)
	if err != nil {
		system.Root.Stop(c.publisher)
		return nil, err
	}
	return c, nil
}

// now is the monotonic clock of the client's subscriptions. It is never 0.
func (c *Client) now() time.Duration { return time.Since(c.began) + 1 }

// memberName is the client ID in the description of a group: the configured one, the name of a subscriber that has
// one, or that of the program.
func (c *Client) memberName(subscriber *actor.PID) string {
	if name := subscriber.GetId(); name != "" && name[0] != '$' {
		return cmp.Or(c.id, name)
	}
	return cmp.Or(c.id, filepath.Base(os.Args[0]))
}

// Close waits for the batches that handlers are working on, commits offsets, leaves groups, waits for all buffered
// records, and disconnects. If ctx ends first, it returns an error, and the remaining requests fail with ErrClosed. The
// error includes the failures, since Connect, of requests that had no sender to respond to.
//
// It waits for an unacknowledged batch while that is in Receive, or after InProgress. Other work gets half the time
// until the deadline of ctx, from 2 to 30 seconds, and then a warning is logged.
func (c *Client) Close(ctx context.Context) error {
	c.closing.Do(func() { c.closeErr = c.close(ctx) })
	return c.closeErr
}

func (c *Client) close(ctx context.Context) error {
	c.mu.Lock()
	c.closed = true
	producers, subscriptions := slices.Collect(maps.Values(c.producers)), slices.Collect(maps.Values(c.subscriptions))
	subscriptions = slices.AppendSeq(subscriptions, maps.Values(c.durables))
	c.mu.Unlock()
	defer c.system.Root.Poison(c.publisher)
	left, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for _, pid := range subscriptions {
			c.system.Root.Send(pid, drainWithin(ctx))
		}
		c.fetching.Wait()
		close(left)
		for _, pid := range producers {
			c.system.Root.Stop(pid)
		}
		c.producing.Wait()
	}()
	var err error
	select {
	case <-stopped:
	case <-ctx.Done():
		err = fmt.Errorf("closed without waiting for all records and offsets: %w", context.Cause(ctx))
		for _, pid := range subscriptions {
			c.system.Root.Stop(pid)
		}
		select { // for the last commits
		case <-left:
		case <-time.After(disconnectTimeout):
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), disconnectTimeout)
	defer cancel()
	c.disconnected.Store(true)
	err = errors.Join(err, c.cluster.Close(last))
	select {
	case <-stopped:
	case <-time.After(disconnectTimeout): // an application's bounded mailbox is full
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failures > 0 {
		err = errors.Join(err, fmt.Errorf("failed requests: %d; the first: %w", c.failures, c.firstFailure))
	}
	return err
}

// fail responds with a failure. Without a sender, it goes to the event stream and to Close.
func (c *Client) fail(sender *actor.PID, request any, err error) {
	if c.disconnected.Load() && !errors.Is(err, ErrClosed) {
		err = fmt.Errorf("%w: %w", ErrClosed, err)
	}
	failure := &Failure{Request: request, Err: err}
	if sender != nil {
		c.system.Root.Send(sender, failure)
		return
	}
	c.mu.Lock()
	c.failures++
	n := c.failures
	if n == 1 {
		c.firstFailure = failure
	}
	c.mu.Unlock()
	if _, ended := request.(Subscription); ended {
		c.system.Logger().Error("troupe: a subscription failed", withCause(failure)...)
	} else if n&(n-1) == 0 { // only powers of two, so that an outage does not flood the log
		c.system.Logger().Error("troupe: a request without a sender failed", "error", failure, "failures", n)
	}
	c.system.EventStream.Publish(failure)
}

// quiet marks private messages that may harmlessly arrive after their actor has stopped.
type quiet struct{}

var _ actor.IgnoreDeadLetterLogging = quiet{}

func (quiet) IgnoreDeadLetterLogging() {}
