package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/api"
)

const (
	// handshakeMax is what a client may send before its TLS session stands, in bytes. A hello takes 2,000, three certificates 5,000.
	handshakeMax = 64 << 10
	// gatherSize holds a piece of a file as four records of TLS, and what goes before it.
	gatherSize = rangeBuffer + 2<<10
	// farewell is how long the last words of a TLS session may take: whoever ends a connection must not wait for its client.
	farewell = 10 * time.Millisecond
)

// Until a TLS session stands nothing is known of the client, which may send what it likes: the lobby is its place, where others come before it, and
// what it has sent counts there like what others send before a login. The time is that of a login.
var (
	errHandshakeSlow  = &api.EndError{End: api.EndedTLS, Reason: "the TLS handshake timed out"}
	errHandshakeLarge = &api.EndError{End: api.EndedTLS, Reason: fmt.Sprintf("the client sent more than %d bytes before completing the TLS handshake", handshakeMax)}
)

// tlsSocket is the TCP connection below a TLS session.
type tlsSocket struct {
	net.Conn
	conn  *conn
	stood bool // the receiver's: the handshake is over
	taken int  // the receiver's: bytes that came before

	mu      sync.Mutex
	gather  *[gatherSize]byte // guarded by mu: nil unless more is to be written at once
	waiting int               // guarded by mu: bytes in it
}

// Read bounds and counts what comes during the handshake.
func (s *tlsSocket) Read(b []byte) (int, error) {
	if s.stood {
		return s.Conn.Read(b)
	}
	if s.taken == handshakeMax {
		return 0, errHandshakeLarge
	}
	s.conn.listener.lobby.makeRoom()
	n, err := s.Conn.Read(b[:min(len(b), handshakeMax-s.taken)])
	s.taken += n
	s.conn.held.Store(int64(s.taken))
	s.conn.listener.lobby.memory.Take(int64(n))
	return n, err
}

// Write has a deadline of its own: a session also writes when nobody asked for it, keys and alerts.
func (s *tlsSocket) Write(b []byte) (int, error) {
	if !s.conn.stopped() {
		s.mu.Lock()
	} else if !s.mu.TryLock() { // the client does not take what is being written: it gets no last words
		return 0, net.ErrClosed
	}
	defer s.mu.Unlock()
	if s.gather == nil {
		return s.send(b)
	}
	if s.waiting+len(b) > len(s.gather) {
		if err := s.flush(); err != nil {
			return 0, err
		}
	}
	if len(b) > len(s.gather) {
		return s.send(b)
	}
	s.waiting += copy(s.gather[s.waiting:], b)
	return len(b), nil
}

// gatherBuffers are lent while replies are written.
var gatherBuffers = sync.Pool{New: func() any { return new([gatherSize]byte) }}

// together has one system call for several records while f writes: a session writes each by itself, and they have 16 KiB.
func (s *tlsSocket) together(f func() error) error {
	s.mu.Lock()
	s.gather = gatherBuffers.Get().(*[gatherSize]byte)
	s.mu.Unlock()
	err := f()
	s.mu.Lock()
	defer s.mu.Unlock()
	err = errors.Join(err, s.flush())
	gatherBuffers.Put(s.gather)
	s.gather = nil
	return err
}

// flush sends what was gathered. With mu.
func (s *tlsSocket) flush() error {
	if s.waiting == 0 {
		return nil
	}
	_, err := s.send(s.gather[:s.waiting])
	s.waiting = 0
	return err
}

func (s *tlsSocket) send(b []byte) (int, error) {
	limit := s.conn.listener.config.SendTime
	if s.conn.stopped() {
		limit = farewell
	}
	if err := s.Conn.SetWriteDeadline(time.Now().Add(limit)); err != nil {
		return 0, err
	}
	return s.Conn.Write(b)
}

// SetWriteDeadline does nothing: see Write.
func (s *tlsSocket) SetWriteDeadline(time.Time) error { return nil }

// finished gives back what the handshake held.
func (s *tlsSocket) finished() {
	s.stood = true
	s.conn.held.Store(0)
	s.conn.listener.lobby.memory.Give(int64(s.taken))
}

// handshake makes the TLS session, if this is to be one.
func (c *conn) handshake() error {
	t, ok := c.nc.(*tls.Conn)
	if !ok {
		return nil
	}
	defer t.NetConn().(*tlsSocket).finished()
	if err := t.SetReadDeadline(c.accepted.Add(c.listener.config.LoginTime)); err != nil {
		return err
	}
	if err := c.checkDraining(); err != nil {
		return err
	}
	err := t.Handshake()
	switch {
	case err == nil:
		c.secured.Store(true)
		return c.identify(t.ConnectionState().PeerCertificates)
	case errors.Is(err, os.ErrDeadlineExceeded) && !c.draining.Load():
		return errHandshakeSlow
	case errors.As(err, new(*tls.CertificateVerificationError)),
		err.Error() == "tls: client didn't provide a certificate": // crypto/tls exports no value for it
		c.session.Identify("", err.Error()) // for the audit trail
	}
	return err
}

// identify takes the name from the client's certificate, if it showed one and need not say otherwise who it is.
func (c *conn) identify(shown []*x509.Certificate) error {
	if len(shown) == 0 || c.listener.config.Principal == nil {
		return nil
	}
	who, err := c.listener.config.Principal(shown[0])
	if err != nil {
		c.session.Identify("", err.Error())
		return &api.EndError{End: api.EndedLogin, Reason: err.Error()}
	}
	c.session.Identify(who, "")
	return nil
}

// untold says what is behind a TLS handshake that failed, where the error alone does not.
func untold(end api.End, why error) string {
	var header tls.RecordHeaderError
	var alert *net.OpError
	switch {
	case end != api.EndedTLS:
	case errors.As(why, &header):
		if what := foreign(header.RecordHeader[:]); what != "" {
			return "began with " + what
		}
		return "did not begin with a TLS handshake: this listener requires TLS; set security.protocol=SSL in the client, or SASL_SSL if it uses SASL"
	case errors.As(why, &alert) && alert.Op == "remote error":
		return "the client aborted during the TLS handshake (" + alert.Err.Error() + "): " + askTrust
	case errors.As(why, &alert) && alert.Op == "local error" && alert.Err.Error() == "tls: bad record MAC":
		// OpenSSL refuses a certificate in clear, when TLS 1.3 already expects ciphertext. crypto/tls exports no value for this alert.
		return "sent undecryptable data in the TLS handshake, as librdkafka and other OpenSSL clients do when they reject a certificate: " + askTrust
	}
	return ""
}

const askTrust = "check that the client trusts the CA of this listener's certificate (ssl.truststore.location, ssl.ca.location) and that the certificate matches the host name it connects to"
