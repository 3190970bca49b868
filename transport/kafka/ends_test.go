package kafka

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// say sends a frame.
func say(t testing.TB, nc net.Conn, frame []byte) {
	t.Helper()
	if _, err := nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)); err != nil {
		t.Fatal(err)
	}
}

// Every way to end a connection counts once, under its own reason: what was accepted is what is open and what ended.
func TestEveryEndHasItsReason(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		want   api.End
		config ListenerConfig
		do     func(*testing.T, *Listener, net.Conn)
	}{
		{api.EndedByClient, ListenerConfig{}, func(_ *testing.T, _ *Listener, nc net.Conn) { _ = nc.Close() }},
		{api.EndedByClient, ListenerConfig{}, func(_ *testing.T, _ *Listener, nc net.Conn) { // a reset
			_ = nc.(*net.TCPConn).SetLinger(0)
			_ = nc.Close()
		}},
		{api.EndedIdle, ListenerConfig{IdleMax: time.Millisecond}, func(*testing.T, *Listener, net.Conn) {}},
		{api.EndedStopping, ListenerConfig{}, func(t *testing.T, l *Listener, nc net.Conn) {
			exchange(t, nc, 0, kmsg.NewPtrApiVersionsRequest()) // the connection is served
			shut(l)
		}},
		{api.EndedRefused, ListenerConfig{Admission: limited(Limits{Connections: 0, PerAddress: 9, CreationRate: 1e6})}, func(*testing.T, *Listener, net.Conn) {}},
		{api.EndedForeign, ListenerConfig{}, func(_ *testing.T, _ *Listener, nc net.Conn) { _, _ = nc.Write([]byte("GET / HTTP/1.1\r\n\r\n")) }},
		{api.EndedTLS, ListenerConfig{TLS: certificate(t)}, func(_ *testing.T, _ *Listener, nc net.Conn) { _, _ = nc.Write([]byte("\x00\x00\x00\x0aplaintext!")) }},
		{api.EndedTLS, ListenerConfig{TLS: certificate(t)}, func(_ *testing.T, _ *Listener, nc net.Conn) { // it does not trust the certificate
			_ = tls.Client(nc, &tls.Config{ServerName: "elsewhere"}).Handshake()
		}},
		{api.EndedOversized, ListenerConfig{RequestMaxBytes: 1000}, func(t *testing.T, _ *Listener, nc net.Conn) { declare(t, nc, 1001, 0) }},
		{api.EndedMalformed, ListenerConfig{}, func(t *testing.T, _ *Listener, nc net.Conn) { say(t, nc, []byte{0, 3}) }},
		{api.EndedMalformed, ListenerConfig{}, func(t *testing.T, _ *Listener, nc net.Conn) { say(t, nc, frameOf(1, 11, 1, 2, 3)) }},
		{api.EndedUnsupported, ListenerConfig{}, func(t *testing.T, _ *Listener, nc net.Conn) { say(t, nc, frameOf(3, 999)) }},
		{api.EndedSlow, ListenerConfig{FrameTime: time.Millisecond}, func(t *testing.T, _ *Listener, nc net.Conn) { declare(t, nc, 100, 2) }},
		{api.EndedLogin, ListenerConfig{Authentication: scramOnly(), LoginTime: time.Millisecond}, func(*testing.T, *Listener, net.Conn) {}},
		{api.EndedLogin, ListenerConfig{Authentication: scramOnly()}, func(t *testing.T, _ *Listener, nc net.Conn) { say(t, nc, frameOf(3, 1)) }},
		{api.EndedAcksZero, ListenerConfig{}, func(t *testing.T, _ *Listener, nc net.Conn) {
			req := produceRequest(0, "nowhere", batch(1, strings.Repeat("v", 10)))
			req.SetVersion(9)
			_, _ = nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1))
		}},
	} {
		t.Run(row.want.String(), func(t *testing.T) {
			t.Parallel()
			w := newLiveWorld(t, quiet())
			l := listen(t, w, row.config)
			m := &w.server.Metrics
			row.do(t, l, dial(t, l))
			testkit.Eventually(t, func() error {
				accepted, open := m.ConnectionsAccepted.Load(), m.Connections.Load()
				return testkit.Expect(accepted > 0 && open == 0 && m.Ends(row.want) > 0,
					"%d accepted, %d open, %v", accepted, open, endsOf(m))
			})
			if got := endsOf(m); len(got) != 1 || got[row.want.String()] != m.ConnectionsAccepted.Load() {
				t.Errorf("%v, with %d accepted", got, m.ConnectionsAccepted.Load())
			}
		})
	}
}

// endsOf are the reasons that were seen.
func endsOf(m *api.Metrics) map[string]int64 {
	seen := map[string]int64{}
	m.EachEnd(func(e api.End, n int64) {
		if n > 0 {
			seen[e.String()] = n
		}
	})
	return seen
}

// What is not easily done to a connection, by its error.
func TestErrorsHaveTheirReason(t *testing.T) {
	for want, why := range map[api.End]error{
		api.EndedCrowded: wire.ErrCrowded, api.EndedNotReading: errNotReading, api.EndedCrowdedOut: errCrowdedOut,
		api.EndedStorage: &wire.UnreadableError{Pos: 1, Len: 2, Err: errors.New("torn")}, api.EndedOther: errors.New("something new"),
	} {
		if got := endOf(why); got != want {
			t.Errorf("%v: %s, want %s", why, got, want)
		}
	}
}
