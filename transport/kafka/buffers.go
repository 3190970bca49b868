package kafka

import (
	"net"

	"github.com/troupe-broker/troupe/transport/kafka/internal/socket"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// sizeBuffers applies the buffer settings to a new socket. The caller releases the result.
//
// A local client gets the fixed sizes: it has no round trip to cover, and a small send buffer stays in the CPU cache.
func (c *ListenerConfig) sizeBuffers(tcp *net.TCPConn, remote bool) socket.Growth {
	switch {
	case c.SendBuffer <= 0:
	case remote && c.AutotuneSend:
		socket.LimitUnsent(tcp, c.SendBuffer)
	default:
		_ = tcp.SetWriteBuffer(c.SendBuffer)
	}
	switch {
	case c.ReceiveBuffer <= 0:
	case remote && c.ReceiveGrowth != nil:
		return socket.BoundGrowth(tcp, c.ReceiveBuffer, c.ReceiveGrowth)
	default:
		_ = tcp.SetReadBuffer(c.ReceiveBuffer)
	}
	return socket.Growth{}
}

// sizeBuffers runs on the receiver, before its first read.
func (c *conn) sizeBuffers() {
	if tcp, ok := c.tcp.(*net.TCPConn); ok {
		remote := !wire.SameMachine(tcp.LocalAddr(), tcp.RemoteAddr())
		c.growth = c.listener.config.sizeBuffers(tcp, remote)
	}
}
