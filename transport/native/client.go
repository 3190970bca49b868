package native

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/internal/warnlog"
	"github.com/troupe-broker/troupe/transport/peer"
)

// Config says which cluster to be a client of.
type Config struct {
	// Addresses has the bootstrap addresses (host:port) of a Kafka listener, from which the client finds all brokers.
	Addresses []string
	// SASL authenticates the client with a mechanism from franz-go's pkg/sasl: scram, oauth or plain. It is
	// used concurrently, for every connection and re-authentication, so a token callback should cache its token.
	SASL sasl.Mechanism
	// TLS is for ports with TLS, and has the client certificate for mTLS. Package ssl makes it of Kafka's settings.
	TLS *tls.Config
	// Rack has consumers read from replicas there, as client.rack does for Kafka's, if the nodes' replica.selector.class is RackAwareReplicaSelector.
	Rack string
	// ClientID names the application in quotas, logs and group descriptions, like client.id.
	ClientID string
	// The rest may be zero.
	Env        env.Env              // the operating system
	Dispatcher actors.Dispatcher    // runs the actors; a pool of threads
	Logger     *slog.Logger         // slog.Default(), for warnings and errors only
	OnFailure  func(actors.Failure) // hears of every panic of an actor
	// OnConnection is called when the client loses its last broker, with the cause, again if the cause changes, and
	// with nil when it has a broker again. It must not block.
	OnConnection func(lost error)
}

// Client is an application as part of a cluster: a system of actors that reaches its partitions and coordinators. Nodes that come and go are its
// business; as long as one is there it finds the others again.
type Client struct {
	system  *actors.System
	links   *peer.Links
	metrics peer.Metrics
	known   atomic.Pointer[routes]
	trouble atomic.Pointer[error] // of the last attempt to connect that failed

	dialer *dialer // nil on a simulated network
}

// Connect makes a client and waits until it knows the cluster. It retries network errors until ctx ends, but returns a
// permanent error as soon as every address has failed. Such an error wraps:
//
//   - protocol.SaslAuthenticationFailed for a wrong or missing password or token;
//   - protocol.UnsupportedSaslMechanism, or protocol.IllegalSaslState if the listener has no SASL;
//   - protocol.UnsupportedVersion if the listener does not serve native clients;
//   - the error of crypto/tls, or that of the SASL callback.
func Connect(ctx context.Context, c Config) (*Client, error) {
	ready := make(chan struct{})
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	out, err := join(c, func() { close(ready) }, fail)
	if err != nil {
		return nil, err
	}
	select {
	case <-ready:
		return out, nil
	case <-ctx.Done():
	}
	err = context.Cause(ctx)
	if !errors.Is(err, errCannotConnect) {
		err = fmt.Errorf("no cluster at %v: %w", c.Addresses, err)
		if why := out.trouble.Load(); why != nil {
			err = fmt.Errorf("%w: %w", err, *why)
		}
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeMax)
	defer cancel()
	return nil, errors.Join(err, out.Close(closing))
}

// Join is Connect for those who cannot wait: ready is called once, on any thread, and must not block.
// It logs permanent errors and keeps trying.
func Join(c Config, ready func()) (*Client, error) { return join(c, ready, nil) }

// clientIDMax bounds Config.ClientID, in bytes.
const clientIDMax = 1024

// complete validates the configuration and fills in its defaults.
func (c *Config) complete() error {
	if len(c.ClientID) > clientIDMax {
		return fmt.Errorf("the client ID has %d bytes; the limit is %d", len(c.ClientID), clientIDMax)
	}
	if c.Env.Clock == nil {
		c.Env = osenv.New()
	}
	if c.Logger == nil {
		c.Logger = warnlog.Of(slog.Default())
	}
	return nil
}

// join calls fail, unless that is nil, with each permanent error before ready.
func join(c Config, ready func(), fail func(error)) (*Client, error) {
	if err := c.complete(); err != nil {
		return nil, err
	}
	dialer, err := newDialer(&c)
	if err != nil {
		return nil, err
	}
	if dialer != nil {
		c.Env.Net = dialer
	}
	self := peer.Identity{Node: protocol.NoNode, Client: true}
	if c.ClientID != "" {
		self.Features = []string{peer.ClientIDFeature + c.ClientID}
	}
	binary.BigEndian.PutUint64(self.Incarnation[:], c.Env.Rand.Uint64())
	binary.BigEndian.PutUint64(self.Incarnation[8:], c.Env.Rand.Uint64())
	self.Directory = hex.EncodeToString(self.Incarnation[:])
	out := &Client{dialer: dialer, system: actors.NewSystem(actors.Config{
		Address: self.Address(), Env: c.Env, Dispatcher: c.Dispatcher, Logger: c.Logger, OnFailure: c.OnFailure,
	})}
	out.known.Store(&routes{offset: -1, home: protocol.NoNode})
	follower, err := out.system.Spawn(actors.Spec{Name: "routes", New: func() actors.Actor {
		return &follower{Client: out,
			rack: c.Rack, ready: ready, addresses: map[protocol.NodeID]string{}, onConnection: c.OnConnection,
			fail: fail, bootstrap: newBootstrap(c.Addresses), warnings: warnings{},
			authenticates: c.SASL != nil,
		}
	}})
	if err == nil {
		out.links, err = peer.Listen(out.system, peer.Config{
			Self: self, Net: c.Env.Net, Table: protocol.Table(), Subscriber: follower, Metrics: &out.metrics,
		})
	}
	if err != nil {
		out.system.StopAll()
		return nil, err
	}
	for _, address := range c.Addresses {
		out.links.Seek(address)
	}
	return out, nil
}

// System is where the actors of the application live.
func (c *Client) System() *actors.System { return c.system }

// Routes are the way to the cluster for client.Produce and client.Consume, in System.
func (c *Client) Routes() client.Routes { return present{c} }

// Close stops all actors of the system, and then the links; what producers have not sent is refused. Consumers that nobody stopped before
// (protocol.StopConsuming) commit what was acknowledged and leave their groups, without waiting for what their actors have.
func (c *Client) Close(ctx context.Context) error {
	if c.dialer != nil {
		defer c.dialer.stop()
	}
	err := c.system.Retire(ctx, c.links.Actor())
	if err == nil {
		c.flush(ctx)
	}
	return errors.Join(err, c.system.Shutdown(ctx), c.links.Close())
}

// flush waits until the nodes have what was sent to them, or ctx is over: a lane is in order, so what is answered came behind it. A node that goes
// meanwhile answers by its link.
func (c *Client) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, closeMax)
	defer cancel()
	now := c.known.Load()
	for node := range now.linked {
		if router, ok := now.router(node); ok {
			_, _ = c.system.AskWait(ctx, router, &protocol.FollowRoutes{Known: now.offset, Deadline: c.system.Clock().Mono()})
		}
	}
}
