package osenv

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
)

// tlsHandshake is the first byte that a TLS client sends. Source: RFC 8446, section 5.1.
const tlsHandshake = 0x16

// mixedConn is an accepted connection that uses TLS if the client starts a handshake, and plaintext otherwise. The
// first read or write waits for the client's first byte, so a silent client does not hold up the listener.
type mixedConn struct {
	net.Conn
	chosen func() net.Conn
}

func newMixedConn(nc net.Conn, config *tls.Config) *mixedConn {
	return &mixedConn{nc, sync.OnceValue(func() net.Conn {
		c := peekedConn{nc, bufio.NewReader(nc)}
		if first, err := c.reader.Peek(1); err == nil && first[0] == tlsHandshake {
			return tls.Server(c, config)
		}
		return c
	})}
}

// Read implements net.Conn.
func (c *mixedConn) Read(b []byte) (int, error) { return c.chosen().Read(b) }

// Write implements net.Conn.
func (c *mixedConn) Write(b []byte) (int, error) { return c.chosen().Write(b) }

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

// Read implements net.Conn.
func (c peekedConn) Read(b []byte) (int, error) { return c.reader.Read(b) }
