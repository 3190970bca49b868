package kafka

import (
	"crypto/tls"
	"net"

	"github.com/troupe-broker/troupe/transport/kafka/api"
)

var errDisplaced = &api.EndError{
	End: api.EndedStorage, Reason: "this broker is stalled, and other brokers have taken over its partitions",
}

// DisconnectClients closes all open connections, so that their clients ask who leads now. It does not block.
func (l *Listener) DisconnectClients() {
	l.each(func(c *conn) {
		if tcp, ok := c.tcp.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0) // a reset passes the bytes that a broken link does not deliver
			_ = tcp.CloseWrite() // Close waits for a sendfile, which may wait for the disk
		}
		go c.end(errDisplaced)
	})
}

// DisconnectRevoked closes the connections whose user, password, token or certificate is revoked, with their waiting
// requests. It does not block.
func (l *Listener) DisconnectRevoked() {
	go l.each(func(c *conn) {
		c.session.mu.Lock()
		revoked := c.session.conn.Revoked()
		c.session.mu.Unlock()
		if revoked {
			go c.end(api.ErrRevoked)
		}
		if check := l.config.CheckRevoked; check != nil && c.secured.Load() {
			if err := check(c.nc.(*tls.Conn).ConnectionState()); err != nil {
				go c.end(&api.EndError{End: api.EndedLogin, Reason: err.Error()})
			}
		}
	})
}
