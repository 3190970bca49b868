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

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// Config says which cluster to be a client of.
type Config struct {
	Addresses []string // host:port of peer.listeners, of one node or more: from there the client finds the others
	Secret    string   // peer.client.secret of the nodes
	// TLS is for nodes with peer.security.protocol=SSL; package ssl makes it of Kafka's settings. nil: plaintext.
	TLS *tls.Config
	// Rack has consumers read from replicas there, as client.rack does for Kafka's, if the nodes' replica.selector.class is RackAwareReplicaSelector.
	Rack string
	// ClientID names the application in quotas, logs and group descriptions, like client.id.
	ClientID string
	// The rest may be zero.
	Env        env.Env              // the operating system
	Dispatcher actors.Dispatcher    // runs the actors; a pool of threads
	Logger     *slog.Logger         // silence
	OnFailure  func(actors.Failure) // hears of every panic of an actor
	// OnConnection is called when the client loses its last broker, with the cause, and with nil when it has one again.
	// It must not block.
	OnConnection func(lost error)
}

// Client is an application as part of a cluster: a system of actors that reaches its partitions and coordinators. Nodes that come and go are its
// business; as long as one is there it finds the others again.
type Client struct {
	system  *actors.System
	links   *peer.Links
	metrics peer.Metrics
	known   atomic.Pointer[routes]
	trouble atomic.Pointer[string] // why there is no node, as far as was heard last
}

// Connect makes a client and waits until it knows the cluster.
func Connect(ctx context.Context, c Config) (*Client, error) {
	ready := make(chan struct{})
	out, err := Join(c, func() { close(ready) })
	if err != nil {
		return nil, err
	}
	select {
	case <-ready:
		return out, nil
	case <-ctx.Done():
	}
	err = fmt.Errorf("no cluster at %v: %w", c.Addresses, context.Cause(ctx))
	if why := out.trouble.Load(); why != nil {
		err = fmt.Errorf("%w: %s", err, *why)
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeMax)
	defer cancel()
	return nil, errors.Join(err, out.Close(closing))
}

// Join is Connect for those who cannot wait: ready is called once, on any thread, and must not block.
func Join(c Config, ready func()) (*Client, error) {
	if c.Env.Clock == nil {
		c.Env = osenv.New()
	}
	if c.TLS != nil {
		c.Env.Net = osenv.TCP{Client: func() *tls.Config { return c.TLS }}
	}
	self := peer.Identity{Node: protocol.NoNode, Client: true}
	binary.BigEndian.PutUint64(self.Incarnation[:], c.Env.Rand.Uint64())
	binary.BigEndian.PutUint64(self.Incarnation[8:], c.Env.Rand.Uint64())
	self.Directory = hex.EncodeToString(self.Incarnation[:])
	out := &Client{system: actors.NewSystem(actors.Config{
		Address: self.Address(), Env: c.Env, Dispatcher: c.Dispatcher, Logger: c.Logger, OnFailure: c.OnFailure,
	})}
	out.known.Store(&routes{offset: -1, home: protocol.NoNode})
	follower, err := out.system.Spawn(actors.Spec{Name: "routes", New: func() actors.Actor {
		return &follower{Client: out,
			rack: c.Rack, ready: ready, addresses: map[protocol.NodeID]string{}, onConnection: c.OnConnection,
		}
	}})
	if err == nil {
		out.links, err = peer.Listen(out.system, peer.Config{
			Self: self, Secret: c.Secret, Net: c.Env.Net, Table: protocol.Table(), Subscriber: follower, Metrics: &out.metrics,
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
