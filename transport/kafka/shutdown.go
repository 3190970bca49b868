package kafka

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstRequestTimeDefault is how long after its accept a connection may send its first request to a stopping listener.
//
// Clients take an end of stream before the first response for a wrong TLS or SASL setting, and franz-go does not
// retry it. So a stopping listener responds to the first request, or else resets the connection.
const firstRequestTimeDefault = time.Second

// isHandshake reports whether clients send this request as a part of connecting.
func isHandshake(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return true
	}
	return false
}

// drainDeadline is when a draining connection stops reading.
func (c *conn) drainDeadline() time.Time {
	if c.session.requested.Load() {
		return c.accepted
	}
	return c.accepted.Add(c.listener.firstRequestTime)
}

// checkDraining returns errStopping if the connection may read no more. The receiver calls it after it has set a read
// deadline, which may have replaced that of drain.
func (c *conn) checkDraining() error {
	if !c.draining.Load() {
		return nil
	}
	deadline := c.drainDeadline()
	if !time.Now().Before(deadline) {
		return errStopping
	}
	return c.nc.SetReadDeadline(deadline)
}

// resetIfUnserved resets a connection that ends before its first request, or with a request in flight. Call it before
// the session is closed.
func (c *conn) resetIfUnserved() {
	if c.session.requested.Load() && c.session.Idle() && !c.sending.Load() {
		return
	}
	if tcp, ok := c.tcp.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
		_ = tcp.Close() // before TLS can send close_notify, which is an end of stream too
	}
}
