package worker

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// peerPause is between two attempts to reach a worker, and the shortest time between two connections.
const peerPause = 200 * time.Millisecond

// dialer opens connections to other workers.
type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// hidden reports whether an address can be reached from its own machine only: here it is somebody else's.
func hidden(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return true
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

// mourn returns true at once when the process of another worker has ended: the connection to its REST interface, which is held for nothing else, ends, and nobody
// listens there any more. Whatever else may be wrong with a worker or the network is left to its session; that a host refuses says that the host is there.
func mourn(ctx context.Context, p peer, dial dialer) bool {
	u, err := url.Parse(p.URL)
	if err != nil || u.Port() == "" {
		return false
	}
	for held := false; ctx.Err() == nil; {
		began := time.Now()
		c, err := dial(ctx, "tcp", u.Host)
		if err != nil {
			if held && (errors.Is(err, syscall.ECONNREFUSED) || mutation.Is(mutation.SilenceIsDeath)) {
				return true
			}
			pause(ctx, peerPause)
			continue
		}
		held = true
		stop := context.AfterFunc(ctx, func() { _ = c.Close() })
		_, _ = c.Read(make([]byte, 1)) // nothing is asked, so that only the end can come
		stop()
		_ = c.Close()
		if lasted := time.Since(began); lasted < peerPause {
			pause(ctx, peerPause-lasted)
		}
	}
	return false
}
