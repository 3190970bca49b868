package troupetest

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// InMemory has the cluster open no port, and keep its files in memory where the system has a place for that (/dev/shm). Clients reach it by Dial or Env.
// Such a cluster runs inside testing/synctest, where sessions, timeouts and retention take no real time but what the nodes' heartbeats cost.
func InMemory() Option {
	return func(c *Cluster) {
		c.sockets = &pipes{open: map[string]*port{}}
		if dir, err := os.MkdirTemp("/dev/shm", "troupetest-"); err == nil {
			c.dir = dir
			c.t.Cleanup(func() { _ = os.RemoveAll(dir) })
		}
	}
}

// Dial connects a Kafka client, also to a cluster in memory: it fits kgo.Dialer. Any goroutine.
func (c *Cluster) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.sockets != nil {
		return c.sockets.DialContext(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Env is the world of a node or a native client (native.Config.Env), likewise.
func (c *Cluster) Env() env.Env {
	e := osenv.New()
	e.Net = osenv.TCP{Sockets: c.sockets}
	return e
}

// pipes are osenv.Sockets made of net.Pipe.
type pipes struct {
	mu   sync.Mutex
	open map[string]*port // guarded by mu: the last that listened at an address
}

// Listen implements osenv.Sockets.
func (p *pipes) Listen(_, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	l := &port{at: net.TCPAddrFromAddrPort(at), conns: make(chan net.Conn), closed: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[address] = l
	return l, nil
}

// DialContext implements osenv.Sockets.
func (p *pipes) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	p.mu.Lock()
	l := p.open[address]
	p.mu.Unlock()
	if l != nil {
		here, there := net.Pipe()
		select {
		case l.conns <- pipe{testkit.LikeSocket(there), l.at}:
			return pipe{testkit.LikeSocket(here), l.at}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.closed:
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}

// port is a net.Listener.
type port struct {
	at     *net.TCPAddr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *port) Addr() net.Addr { return l.at }

func (l *port) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *port) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// pipe is a connection with the address of its port at both ends.
type pipe struct {
	net.Conn
	at *net.TCPAddr
}

func (p pipe) LocalAddr() net.Addr  { return p.at }
func (p pipe) RemoteAddr() net.Addr { return p.at }
