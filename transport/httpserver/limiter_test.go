package httpserver

import (
	"net"
	"net/http"
	"testing"
)

// from is a connection of a host.
type from struct {
	net.Conn
	host   byte
	closed bool
}

func (c *from) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.host)} }
func (c *from) Close() error         { c.closed = true; return nil }

func TestALimiterLeavesOthersTheirConnections(t *testing.T) {
	var c Limiter
	scraper, first := &from{host: 1}, &from{host: 2}
	c.Changed(scraper, http.StateNew)
	c.Changed(first, http.StateNew)
	for range 2 * ConnectionsMax {
		c.Changed(&from{host: 2}, http.StateNew)
	}
	if c.Changed(first, http.StateIdle); scraper.closed || !first.closed || len(c.open) != ConnectionsMax {
		t.Errorf("closed: the scraper's %v, the first of the crowd %v; %d are open", scraper.closed, first.closed, len(c.open))
	}
}
