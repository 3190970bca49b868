package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node/internal/upgrade"
	"github.com/troupe-broker/troupe/transport/httpd"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
	"github.com/troupe-broker/troupe/transport/otlp"
	"github.com/troupe-broker/troupe/transport/peer"
)

const (
	// receiveMemory bounds the receive buffers of all connections together, in bytes.
	receiveMemory = 1 << 30
	// lobbyMemory bounds those of the clients that still have to say who they are, in bytes.
	lobbyMemory = 32 << 20
	// responseMemory bounds large responses that wait to be sent, in bytes.
	responseMemory = 128 << 20
	// repliesTimeout is how long a stop waits for replies under way; clients that long-poll would hold it up for as long as they like.
	repliesTimeout = 5 * time.Second
	// undoTimeout bounds the stop of a node that could not start.
	undoTimeout = 10 * time.Second
)

// Start runs a node: it builds it, serves health and metrics, waits until clients can be served, and then listens for them. It returns
// when they can connect. Errors: *ListenError, *config.Invalid, *ssl.Invalid, ErrLocked, ErrForeign, those of the file system and of recovery. On an error everything
// is stopped again.
func Start(ctx context.Context, e env.Env, c Config) (*Node, error) {
	n, err := startOnce(ctx, e, c)
	if errors.Is(err, ErrRejoin) {
		return startOnce(ctx, e, c)
	}
	return n, err
}

func startOnce(ctx context.Context, e env.Env, c Config) (_ *Node, err error) {
	ready := make(chan struct{})
	also := c.Ready
	c.Ready = func() {
		close(ready)
		if also != nil {
			also()
		}
	}
	c.Descriptors = cmp.Or(c.Descriptors, descriptorLimit())
	if err := c.Settings.ProtectPeers(); err != nil {
		return nil, err
	}
	if c.Settings, err = WithStoredID(e, c.Settings); err != nil {
		return nil, err
	}
	certificates, err := openCertificates(c.Settings)
	if err != nil {
		return nil, err
	}
	e.Net = certificates.between(e.Net, c.Settings)
	if err := tryPorts(ctx, &c); err != nil {
		return nil, err
	}
	self := peer.Identity{Node: c.Settings.NodeID, Directory: NewID(e.Rand), Incarnation: newIncarnation(e.Rand)}
	starting := upgrade.Node{Env: e, Settings: c.Settings, Self: self, LastAddresses: lastAddresses}
	c.upgrading, err = starting.Check(ctx)
	if err != nil {
		return nil, err
	}
	if c.Cluster.ID == "" {
		if c.Cluster, err = awaitCluster(ctx, e, c); err != nil {
			return nil, err
		}
	}
	if id := c.Cluster.Node; id != nil {
		c.Settings = c.Settings.WithID(*id)
	}
	n, err := Build(e, c)
	if err != nil {
		return nil, err
	}
	n.certificates = certificates
	if err := n.serve(ctx, ready); err != nil {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
		defer cancel()
		return nil, errors.Join(err, n.Stop(stopping))
	}
	return n, nil
}

// awaitCluster is FindCluster for those who can wait.
func awaitCluster(ctx context.Context, e env.Env, c Config) (Cluster, error) {
	type found struct {
		cluster Cluster
		err     error
	}
	result := make(chan found, 1)
	stop := FindCluster(e, c, func(cluster Cluster, err error) { result <- found{cluster, err} })
	defer stop()
	select {
	case f := <-result:
		return f.cluster, f.err
	case <-ctx.Done():
		return Cluster{}, ctx.Err()
	}
}

// tryPorts finds out whether the ports can be had, before anything is done with the data. They are not kept: whoever finds a port open
// finds a broker that serves.
func tryPorts(ctx context.Context, c *Config) error {
	if c.Listen != nil {
		return nil
	}
	b := c.Settings
	for _, l := range b.Listeners {
		if err := tryPort(ctx, "listeners", l.Host, int(l.Port)); err != nil {
			return err
		}
	}
	also := [][2]string{{"peer.listeners", b.Peer.Listener}}
	if !maySpareHTTP(b) {
		also = append(also, [2]string{"http.listener", b.HTTPListener})
	}
	for _, s := range c.Services {
		for _, l := range s.Listeners {
			if !s.AnyPort {
				also = append(also, [2]string{s.Setting, l.Address()})
			}
		}
	}
	for _, l := range also {
		if l[1] == "" {
			continue
		}
		host, port, err := splitPort(l[1])
		if err != nil {
			return &ListenError{l[0], l[1], err}
		}
		if err := tryPort(ctx, l[0], host, port); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) serve(ctx context.Context, ready <-chan struct{}) error {
	if _, err := otlp.ParseHeaders(n.settings.String("tracing.headers")); err != nil {
		return fmt.Errorf("tracing.headers: %w", err)
	}
	if err := n.serveHTTP(ctx); err != nil {
		return err
	}
	if err := n.awaitReady(ctx, ready); err != nil {
		return err
	}
	if to := n.settings.String("tracing.endpoint"); to != "" {
		n.traces = otlp.Start(otlp.Config{
			Endpoint: to, Headers: n.settings.String("tracing.headers"),
			Cluster: n.id.cluster, Version: n.config.Version, Node: int32(n.id.node), Logger: n.log,
		})
		n.server.Traces = n.traces.Take
	}
	n.overrides.resolve(ctx, n.images.Broker().HostLimits, n.log)
	if err := n.serveServices(ctx); err != nil {
		return err
	}
	native, err := n.ServeSwitched()
	if err != nil {
		return err
	}
	for _, l := range n.settings.Listeners {
		if err := n.serveKafka(ctx, l, n.bounds, native); err != nil {
			return err
		}
	}
	n.serving.Store(true)
	watching, unwatch := context.WithCancel(context.WithoutCancel(ctx))
	n.unwatch = unwatch
	n.health.Start(watching, n.healthSources())
	go n.certificates.watch(watching, n.log, n.disconnectRevoked)
	n.startWatchingFiles(watching)
	go n.overrides.watch(watching, n.images.Broker, n.log)
	return nil
}

func (n *Node) serveHTTP(ctx context.Context) error {
	if n.settings.HTTPListener == "" {
		return nil
	}
	host, port, err := splitPort(n.settings.HTTPListener)
	if err != nil {
		return &ListenError{"http.listener", n.settings.HTTPListener, err}
	}
	listeners, err := listen(ctx, "http.listener", host, port)
	if errors.Is(err, syscall.EADDRINUSE) && maySpareHTTP(n.settings) {
		n.log.Warn("health and metrics endpoints are disabled: the default port of http.listener is in use",
			slog.String("address", n.settings.HTTPListener), slog.String("next", "give each node on this machine its own port with --set http.listener=HOST:PORT, or disable it with --set http.listener="))
		return nil
	}
	if err != nil {
		return err
	}
	session, _ := n.certificates.serve(config.Listener{Name: config.HTTP})
	n.httpd = httpd.New(httpd.Options{
		Conditions: n.conditions(), Metrics: n.metrics.Handler(), Node: func() any { return n.describe() }, Pages: n.pages(), Logger: n.log, Loggers: n.loggers(), Audit: n.audit.sink,
		Protected: n.settings.Bool("protected.mode") && !demands(session),
		CaughtUp:  n.checkCaughtUp,
	})
	n.http = listeners
	for _, l := range listeners {
		if session != nil {
			l = tls.NewListener(l, session)
		}
		go func() {
			if err := n.httpd.Serve(l); err != nil {
				n.log.Error("the HTTP listener stopped", slog.String("address", l.Addr().String()), slog.Any("error", err))
			}
		}()
	}
	return nil
}

// closeHTTP frees the ports before it returns, because Start may bind them again at once. The server closes only the
// listeners whose goroutine has already reached Serve.
func (n *Node) closeHTTP(ctx context.Context) error {
	err := n.httpd.Close(ctx)
	for _, l := range n.http {
		_ = l.Close() // mostly closed already
	}
	return err
}

// maySpareHTTP reports whether a node goes without health and metrics if it cannot have their port: several nodes of a cluster on one machine all have
// the same default, and nobody asked for it.
func maySpareHTTP(b *config.Broker) bool {
	_, set := config.Find(b.Values().Static, "http.listener")
	return !set && b.Peer.Listener != ""
}

func splitPort(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = strconv.Atoi(text)
	return host, port, err
}

// bounds are what all listeners of a node share, and applications with them.
type bounds struct {
	admission     *kafka.Admission
	replies       *kafka.Replies
	unpacking     *kafka.Unpacking
	backlog       *kafka.Backlog
	memory, lobby *wire.Memory
	sockets       socketBuffers
}

func (n *Node) newBounds() bounds {
	limit := int64(receiveMemory)
	if set := n.settings.Int("queued.max.request.bytes"); set > 0 {
		limit = set
	}
	room := n.descriptors.connections
	var responses, lobby int64 = responseMemory, lobbyMemory
	if total := n.settings.Int("memory.limit.bytes"); total > 0 {
		responses, lobby = min(responses, total/16), min(lobby, total/32)
	}
	return bounds{replies: kafka.NewReplies(responses), unpacking: &kafka.Unpacking{}, backlog: &kafka.Backlog{},
		memory: wire.NewMemory(limit), lobby: wire.NewMemory(lobby), admission: kafka.NewAdmission(func() kafka.Limits {
			b := n.inForce().broker
			return kafka.Limits{
				Connections: min(b.MaxConnections, room), PerAddress: int(b.Int("max.connections.per.ip")),
				CreationRate: int(b.Int("max.connection.creation.rate")), Overrides: n.overrides.limits(b),
			}
		}), sockets: newSocketBuffers(n.settings)}
}

// serveKafka opens one listener on every address its host stands for.
func (n *Node) serveKafka(ctx context.Context, l config.Listener, b bounds, native func(*peer.Switched)) error {
	authentication, err := n.logins.authentication(l)
	if err != nil {
		return err
	}
	session, principal := n.certificates.serve(l)
	return eachAddress(ctx, "listeners", l.Host, int(l.Port), func(address string) (net.Addr, error) {
		k, err := kafka.Listen(n.server, kafka.ListenerConfig{
			Name: l.Name, Address: address, Listen: n.config.Listen, RequestMaxBytes: int32(n.settings.SocketRequestMaxBytes), IdleMax: n.settings.ConnectionsMaxIdle,
			Admission: b.admission, Replies: b.replies, Unpacking: b.unpacking, Backlog: b.backlog, Memory: b.memory, Lobby: b.lobby,
			SendBuffer: b.sockets.send, AutotuneSend: b.sockets.autotuneSend,
			ReceiveBuffer: b.sockets.receive, ReceiveGrowth: b.sockets.receiveGrowth, Native: native,
			Protected: authentication == nil && !demands(session) && n.settings.Protects(),
			TLS:       session, Principal: principal, Authentication: authentication, TokenMaxBytes: n.settings.TokenMax(l.Name),
			CheckRevoked: n.certificates.revocation(l),
		})
		if err != nil {
			return nil, err
		}
		n.mu.Lock()
		n.kafka = append(n.kafka, k)
		n.mu.Unlock()
		return k.Addr(), nil
	})
}

// Stop ends the node: others take over, what is under way is answered, everything is flushed and closed, the directories are given up. After the end of
// ctx it does not wait any longer; then the error says what was left undone, and the next start recovers.
func (n *Node) Stop(ctx context.Context) error {
	n.serving.Store(false)
	if n.unwatch != nil {
		n.unwatch()
	}
	left := make(chan struct{})
	n.HandOver(func() { close(left) })
	select {
	case <-left:
	case <-ctx.Done():
	}
	errs := []error{n.closeKafka(ctx)}
	closed := make(chan error, 1)
	n.CloseLogs(0, func(err error) { closed <- err })
	select {
	case err := <-closed:
		errs = append(errs, err)
	case <-ctx.Done():
		errs = append(errs, fmt.Errorf("closing logs: %w", context.Cause(ctx)))
	}
	errs = append(errs, n.audit.stop(ctx), n.links.close(), n.system.Shutdown(ctx))
	if n.httpd != nil {
		errs = append(errs, n.closeHTTP(ctx))
	}
	for _, keys := range n.logins.signers {
		keys.Close()
	}
	return errors.Join(append(errs, n.Release())...)
}

// Kill ends the node as the end of its process would, for tests that have several in one: connections break, nothing is handed over, answered or
// flushed, and the next start finds a crash. What was written stays in the page cache. It returns when the directories can be used again.
func (n *Node) Kill() error {
	n.serving.Store(false)
	if n.unwatch != nil {
		n.unwatch()
	}
	now, cancel := context.WithCancel(context.Background())
	cancel()
	errs := []error{n.closeKafka(now), n.links.close()}
	if n.httpd != nil {
		errs = append(errs, n.closeHTTP(now))
	}
	for _, keys := range n.logins.signers {
		keys.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), undoTimeout)
	defer cancel()
	return errors.Join(append(errs, n.system.Shutdown(ctx), n.Release())...)
}

// closeKafka stops accepting at once, and waits for replies under way for a part of the time there is.
func (n *Node) closeKafka(ctx context.Context) error {
	if n.groups != nil {
		n.groups.Stopping()
	}
	ctx, cancel := context.WithTimeout(ctx, repliesTimeout)
	defer cancel()
	done := make(chan error, len(n.kafka)+len(n.services.endpoints))
	for _, e := range n.services.endpoints {
		go func() { done <- httpserver.Shutdown(ctx, e.server) }()
	}
	for _, l := range n.kafka {
		go func() { done <- l.Close(ctx) }()
	}
	var err error
	for range cap(done) {
		err = errors.Join(err, <-done)
	}
	if n.traces != nil {
		n.traces.Close(ctx)
		n.traces = nil
	}
	return err
}

// Failed yields the reason if the node cannot go on; it must then be stopped.
func (n *Node) Failed() <-chan error { return n.broken }

// ClusterID is the identity of the cluster, generated by its first start.
func (n *Node) ClusterID() string { return n.id.cluster }

// ID is the node.id, which the settings need not name.
func (n *Node) ID() protocol.NodeID { return n.id.node }

// KafkaAddresses and HTTPAddresses are where the node listens.
func (n *Node) KafkaAddresses() (out []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.kafka {
		out = append(out, l.Addr().String())
	}
	return out
}

// HTTPAddresses: see KafkaAddresses.
func (n *Node) HTTPAddresses() []string { return addresses(n.http) }

// CreateTopics asks the controller for topics and waits until they are served. Rows come in the order asked.
func (n *Node) CreateTopics(ctx context.Context, topics []protocol.NewTopic) ([]protocol.TopicResult, error) {
	reply, err := n.system.AskWait(ctx, n.commands, &protocol.CreateTopics{Topics: topics})
	if err != nil {
		return nil, err
	}
	created, ok := reply.(*protocol.TopicsCreated)
	if !ok {
		return nil, fmt.Errorf("unexpected response from the controller: %T", reply)
	}
	return created.Topics, nil
}
