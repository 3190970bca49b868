package kafka

import (
	"net"
	"net/netip"
	"testing"
)

// from is a connection that seems to come from an address.
type from struct {
	net.Conn
	address netip.Addr
}

func (f from) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(f.address, 1))
}

// arrives has a listener serve a silent client from an address, and returns its connection.
func arrives(t *testing.T, l *Listener, address netip.Addr) *conn {
	t.Helper()
	here, there := net.Pipe()
	t.Cleanup(func() { _ = there.Close() })
	l.config.Admission.enter(address)
	c := l.add(from{here, address})
	l.lobby.enter(c)
	return c
}

// A stranger has a new address of IPv6 for each connection; a client that opens two at once is not the one that has the most.
func TestAStrangerWithANetworkCrowdsNobodyOut(t *testing.T) {
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{Authentication: scramOnly()})
	client, stranger := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::")
	one, other := arrives(t, l, client), arrives(t, l, client)
	for range 2 * lobbyMax {
		stranger = stranger.Next()
		arrives(t, l, stranger)
	}
	if one.stopped() || other.stopped() {
		t.Error("the client had to go")
	}
}
