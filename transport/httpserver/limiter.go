package httpserver

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
)

// ConnectionsMax bounds those of one server. The descriptors of the process are for its logs and its links.
const ConnectionsMax = 100

// Limiter bounds the connections of an http.Server, as its ConnState. Nobody is kept out: at the bound another one goes, of the host that has most the one
// on which nothing has begun or ended for longest. The zero value is ready.
type Limiter struct {
	mu   sync.Mutex
	open []net.Conn // guarded by mu: by when their state changed last
}

// Changed is for http.Server.ConnState.
func (c *Limiter) Changed(nc net.Conn, state http.ConnState) {
	if t, ok := nc.(*tls.Conn); ok {
		nc = t.NetConn() // a session would wait for its last words to be taken
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.Index(c.open, nc)
	switch {
	case at >= 0:
		c.open = slices.Delete(c.open, at, at+1)
	case state != http.StateNew: // it had to go
		return
	case len(c.open) == ConnectionsMax:
		out := c.worst()
		_ = c.open[out].Close()
		c.open = slices.Delete(c.open, out, out+1)
	}
	if state != http.StateClosed && state != http.StateHijacked {
		c.open = append(c.open, nc)
	}
}

// worst is the place of who goes. With mu.
func (c *Limiter) worst() (at int) {
	later, most := map[string]int{}, 0 // how many a host has from here on
	for i, nc := range slices.Backward(c.open) {
		host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		if later[host]++; later[host] >= most {
			at, most = i, later[host]
		}
	}
	return at
}
