package testkit

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// A Dialer opens a connection, as net.Dialer.DialContext does.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// LikeSocket returns one end of a net.Pipe that fails as a socket does once either end is closed. Clients retry after
// a socket's errors but not after io.ErrClosedPipe, so over a bare pipe they fail where they would not in production.
func LikeSocket(pipe net.Conn) net.Conn { return socketPipe{pipe} }

// LikeSockets applies LikeSocket to every connection that dial opens.
func LikeSockets(dial Dialer) Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		pipe, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return LikeSocket(pipe), nil
	}
}

type socketPipe struct{ net.Conn }

func (p socketPipe) Write(b []byte) (int, error) {
	n, err := p.Conn.Write(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}
	}
	return n, err
}

func (p socketPipe) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	if errors.Is(err, io.ErrClosedPipe) {
		err = net.ErrClosed
	}
	return n, err
}
