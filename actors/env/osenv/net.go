package osenv

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

const (
	readBuffer  = 64 << 10              // bytes of a connection
	acceptPause = 20 * time.Millisecond // after a failure to accept, such as having no file descriptors left
	// atOnceMax is how many bytes the caller of Write copies into the socket itself: that is done sooner than another goroutine is woken for it, and the caller again.
	atOnceMax = 64 << 10
)

// TCP is env.Net by the sockets of the operating system. The zero value speaks plaintext.
type TCP struct {
	Server  *tls.Config        // of accepted connections; nil: plaintext
	Client  func() *tls.Config // of the next one that is dialed; nil: plaintext
	Sockets Sockets            // for plaintext; nil: those of the operating system
	Mixed   bool               // with Server: plaintext connections are accepted too
}

// Sockets stand in for those of the operating system, with the functions of package net. Their addresses are *net.TCPAddr.
type Sockets interface {
	Listen(network, address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Listen implements env.Net.
func (n TCP) Listen(address string, accept func(env.Conn)) (env.Listener, error) {
	listen := net.Listen
	if n.Sockets != nil {
		listen = n.Sockets.Listen
	}
	ln, err := listen("tcp", address)
	if err != nil {
		return nil, err
	}
	l := listener{ln}
	go l.serve(n.Server, n.Mixed, accept)
	return l, nil
}

type listener struct{ net.Listener }

// Address implements env.Listener.
func (l listener) Address() string { return l.Addr().String() }

// serve accepts until the listener is closed.
func (l listener) serve(config *tls.Config, mixed bool, accept func(env.Conn)) {
	for {
		nc, err := l.Accept()
		if socket, ok := nc.(*net.TCPConn); ok {
			enlargeSendBuffer(socket) // replicated records travel in responses
		}
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		case config != nil && mixed:
			accept(newConn(newMixedConn(nc, config)))
		case config != nil:
			accept(newConn(tls.Server(&sealedConn{Conn: nc}, config)))
		default:
			accept(newConn(nc))
		}
	}
}

// Dial implements env.Net.
func (n TCP) Dial(address string, limit time.Duration, done func(env.Conn, error)) {
	name, address := splitResolved(address)
	dial := (&net.Dialer{}).DialContext
	if n.Client != nil {
		config := withServerName(n.Client(), name)
		dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialTLS(ctx, network, address, config)
		}
	} else if n.Sockets != nil {
		dial = n.Sockets.DialContext
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		nc, err := dial(ctx, "tcp", address)
		if err != nil {
			done(nil, err)
			return
		}
		done(newConn(nc), nil)
	}()
}

// conn is a socket with a goroutine for each direction.
type conn struct {
	nc     net.Conn
	socket syscall.RawConn // nil unless nc, or what is below sealed, is a TCP socket
	sealed *sealedConn     // nil without TLS
	writes chan unsent     // holds one, so that Write never waits
	ended  chan struct{}
	once   sync.Once
	err    error // why it ended; written before ended is closed
}

// unsent is what Write leaves to the writing goroutine.
type unsent struct {
	bytes     []byte
	encrypted bool
	err       error // of encrypting
}

func newConn(nc net.Conn) *conn {
	c := &conn{nc: nc, writes: make(chan unsent, 1), ended: make(chan struct{})}
	if session, ok := nc.(*tls.Conn); ok {
		if c.sealed, ok = session.NetConn().(*sealedConn); ok {
			nc = c.sealed.Conn
		}
	}
	if plain, ok := nc.(*net.TCPConn); ok {
		c.socket, _ = plain.SyscallConn()
	}
	return c
}

// Remote implements env.Conn.
func (c *conn) Remote() string { return c.nc.RemoteAddr().String() }

// Write implements env.Conn.
func (c *conn) Write(b []byte) (written bool) {
	u := unsent{bytes: b}
	if c.socket != nil && len(b) <= atOnceMax && (c.sealed == nil || c.sealed.collecting.Load()) {
		if u.encrypted = c.sealed != nil; u.encrypted {
			u.bytes, u.err = c.sealed.seal(c.nc, b)
		}
		if u.bytes = u.bytes[writeNow(c.socket, u.bytes):]; len(u.bytes) == 0 && u.err == nil {
			return true
		}
	}
	c.writes <- u // also after an error, which the next attempt meets again
	return false
}

// send blocks until the socket has taken u.
func (c *conn) send(u unsent) (err error) {
	switch {
	case u.err != nil:
		err = u.err
	case u.encrypted:
		_, err = c.sealed.Conn.Write(u.bytes)
	case c.sealed != nil:
		err = c.sealed.send(c.nc.(*tls.Conn), u.bytes)
	default:
		_, err = c.nc.Write(u.bytes)
	}
	return err
}

// Close implements env.Conn.
func (c *conn) Close() { c.end(nil) }

// end closes the socket, once, and so ends both goroutines.
func (c *conn) end(err error) {
	c.once.Do(func() {
		c.err = err
		close(c.ended)
		nc := c.nc
		if t, ok := nc.(*tls.Conn); ok {
			nc = t.NetConn() // the session would wait for the other side to take its last words
		}
		_ = nc.Close()
	})
}

// Receive implements env.Conn.
func (c *conn) Receive(r env.Receiver) {
	var both sync.WaitGroup
	both.Go(func() { c.read(r) })
	both.Go(func() { c.write(r) })
	go func() {
		both.Wait()
		r.Closed(c.err)
	}()
}

func (c *conn) read(r env.Receiver) {
	own := make([]byte, readBuffer)
	placer, _ := r.(env.Placer)
	for {
		buf := own
		if placer != nil && placer.Room() != nil {
			buf = placer.Room()
		}
		n, err := c.nc.Read(buf)
		if n > 0 {
			r.Received(buf[:n])
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

func (c *conn) write(r env.Receiver) {
	for {
		select {
		case u := <-c.writes:
			if err := c.send(u); err != nil {
				c.end(err)
				return
			}
			r.Written()
		case <-c.ended:
			return
		}
	}
}
