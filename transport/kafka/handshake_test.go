package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// deaf is a connection on which nothing comes.
type deaf struct{ net.Conn }

func (deaf) Read([]byte) (int, error) { return 0, io.EOF }

// What a stranger can send to a TLS port costs a bounded time and a bounded memory, and is explained where it is a mistake.
func TestHandshakesAreBounded(t *testing.T) {
	t.Parallel()
	hello := "\x16\x03\x01\x40\x00" // a record of 16 KiB
	for _, row := range []struct {
		what   string
		config ListenerConfig
		do     func(nc net.Conn)
		say    string
	}{
		{"a hello of 16 MiB", ListenerConfig{}, func(nc net.Conn) {
			_, _ = nc.Write([]byte(hello + "\x01\xff\xff\xff" + strings.Repeat("x", 16<<10)))
		}, "exceeds maximum"},
		{"endless small records", ListenerConfig{}, func(nc net.Conn) {
			_, _ = nc.Write([]byte("\x16\x03\x01\x00\x04\x01\x00\xff\xff" + strings.Repeat("\x16\x03\x01\x00\x01x", 16<<10)))
		}, "more than 65536 bytes"},
		{"a byte and no more", ListenerConfig{LoginTime: 20 * time.Millisecond}, func(nc net.Conn) { _, _ = nc.Write([]byte("\x16")) }, "the TLS handshake timed out"},
		{"nothing at all", ListenerConfig{LoginTime: 20 * time.Millisecond}, func(net.Conn) {}, "the TLS handshake timed out"},
		{"Kafka in plaintext", ListenerConfig{}, func(nc net.Conn) { _, _ = nc.Write([]byte("\x00\x00\x00\x20\x00\x12\x00\x03")) }, "set security.protocol=SSL in the client"},
		{"HTTP", ListenerConfig{}, func(nc net.Conn) { _, _ = nc.Write([]byte("GET / HTTP/1.1\r\n\r\n")) }, "began with an HTTP request"},
		{"a client that does not trust it", ListenerConfig{}, func(nc net.Conn) { _ = tls.Client(nc, &tls.Config{ServerName: "localhost"}).Handshake() }, "the client trusts the CA of this listener's certificate"},
		{"OpenSSL that does not trust it", ListenerConfig{}, func(nc net.Conn) {
			_ = tls.Client(deaf{nc}, &tls.Config{ServerName: "localhost"}).Handshake()
			_, _ = nc.Write([]byte("\x15\x03\x03\x00\x02\x02\x30")) // unknown_ca, not encrypted
		}, "the client trusts the CA of this listener's certificate"},
	} {
		t.Run(row.what, func(t *testing.T) {
			t.Parallel()
			var log lines
			w := newLiveWorld(t, slog.New(slog.NewTextHandler(&log, nil)))
			row.config.TLS = certificate(t)
			l := listen(t, w, row.config)
			nc := dial(t, l)
			row.do(nc)
			_ = gone(t, nc)
			shut(l)
			if got := endsOf(&w.server.Metrics); len(got) != 1 || got[api.EndedTLS.String()] != 1 {
				t.Errorf("ended by %v", got)
			}
			if !strings.Contains(log.String(), row.say) {
				t.Errorf("the log does not say %q: %s", row.say, log.String())
			}
			if held := l.lobby.memory.InUse(); held != 0 {
				t.Errorf("%d bytes are held for who is gone", held)
			}
		})
	}
}

// Who holds the most of a handshake that does not end goes when there is no room for another one.
func TestHandshakesMakeRoomForOthers(t *testing.T) {
	w := newLiveWorld(t, quiet())
	l := listen(t, w, ListenerConfig{TLS: certificate(t)})
	l.lobby.memory.Take(lobbyMemory - 20<<10)
	defer l.lobby.memory.Give(lobbyMemory - 20<<10)
	greedy := dial(t, l)
	if _, err := greedy.Write([]byte("\x16\x03\x01\x40\x00\x01\x00\xff\xff" + strings.Repeat("x", 16<<10-4) + "\x16\x03\x01\x40\x00" + strings.Repeat("x", 12<<10))); err != nil {
		t.Fatal(err)
	}
	_ = gone(t, greedy)
	honest := tls.Client(dial(t, l), &tls.Config{InsecureSkipVerify: true})
	exchange(t, honest, 0, kmsg.NewPtrApiVersionsRequest())
}

// The name in a certificate is the client's principal; none, or one that no rule fits, ends the connection.
func TestACertificateTellsThePrincipal(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	config := &tls.Config{Certificates: []tls.Certificate{ca.Sign(t, "broker").TLS()}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: ssltest.Pool(ca)}
	w := newLiveWorld(t, quiet())
	l := listen(t, w, ListenerConfig{TLS: config, Principal: func(c *x509.Certificate) (string, error) {
		if c.Subject.CommonName == "nobody" {
			return "", errors.New("no rule fits")
		}
		return "User:" + c.Subject.CommonName, nil
	}})
	connect := func(shown ...tls.Certificate) net.Conn {
		return tls.Client(dial(t, l), &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost", Certificates: shown})
	}
	for want, nc := range map[string]net.Conn{"User:ANONYMOUS": connect(), "User:alice": connect(ca.Sign(t, "alice").TLS())} {
		exchange(t, nc, 0, kmsg.NewPtrApiVersionsRequest())
		var got string
		l.each(func(c *conn) {
			if c.tcp.RemoteAddr().String() == nc.LocalAddr().String() {
				got = c.session.conn.Principal()
			}
		})
		if got != want {
			t.Errorf("%s is %s", want, got)
		}
	}
	nobody := connect(ca.Sign(t, "nobody").TLS())
	if _, err := nobody.Read(make([]byte, 1)); err == nil || w.server.Metrics.Ends(api.EndedLogin) != 1 {
		t.Errorf("%v, %v", err, endsOf(&w.server.Metrics))
	}
}

// A connection in TLS whose client takes nothing ends at once when it has to: its last words do not wait for the client.
func TestNobodyWaitsForTheLastWordsOfTLS(t *testing.T) {
	w := newLiveWorld(t, quiet())
	w.topic("events", 1)
	l := listen(t, w, ListenerConfig{TLS: certificate(t), SendTime: time.Hour, SendBuffer: 4096})
	tcp := dial(t, l)
	_ = tcp.(*net.TCPConn).SetReadBuffer(4096)
	nc := tls.Client(tcp, &tls.Config{InsecureSkipVerify: true})
	exchange(t, nc, 9, produceRequest(-1, "events", batch(1, strings.Repeat("v", 900<<10))))
	format, req := kmsg.NewRequestFormatter(), fetchRequest("events", 0)
	req.SetVersion(11)
	before := w.server.Metrics.BytesOut.Load()
	for range 10 {
		if _, err := nc.Write(format.AppendRequest(nil, req, 1)); err != nil {
			t.Fatal(err)
		}
	}
	for w.server.Metrics.BytesOut.Load() < before+900<<10 { // far more than the buffers between the two hold
		time.Sleep(time.Millisecond)
	}
	shut(l)
	if n := w.server.Metrics.Ends(api.EndedStopping); n != 1 {
		t.Errorf("%v", endsOf(&w.server.Metrics))
	}
}

// Errors of TLS quote what the client sent.
func TestAStrangerCannotFillTheLogByHandshakesThatDiffer(t *testing.T) {
	var log lines
	w := newLiveWorld(t, slog.New(slog.NewTextHandler(&log, nil)))
	l := listen(t, w, ListenerConfig{TLS: certificate(t)})
	for i := range byte(20) {
		nc := dial(t, l)
		_, _ = nc.Write([]byte{0x16, 3, 1, 0, 4, 1, 0xff, 0xff, i}) // a hello that is too long
		gone(t, nc)
	}
	if n := strings.Count(log.String(), "closed a connection"); n != 1 {
		t.Errorf("%d lines: %s", n, log.String())
	}
}
