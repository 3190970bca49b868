package native

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/transport/peer"
)

const (
	// responseTimeout bounds connecting, and then the broker's first response.
	responseTimeout = 3 * time.Second
	// loginTimeout bounds an attempt with SASL, which includes the token callback and the delay of a rejection.
	loginTimeout = 30 * time.Second
	// hangupsMax is how often in a row an address may close the connection without a reason before it is probed.
	hangupsMax = 2
)

// dialer is the env.Net of a client. It adds SASL to the network, and finds out why an address hangs up.
type dialer struct {
	osenv.TCP
	mechanism sasl.Mechanism // may be nil
	clientID  string
	open      context.Context // ends with the client
	stop      context.CancelFunc

	mu      sync.Mutex
	hangups map[string]int // guarded by mu: by address
}

// newDialer returns nil if the network is simulated.
func newDialer(c *Config) (*dialer, error) {
	tcp, ok := c.Env.Net.(osenv.TCP)
	switch {
	case c.TLS != nil:
		tcp.Client = func() *tls.Config { return c.TLS }
	case !ok && c.SASL != nil:
		return nil, errors.New("with Config.SASL, Env.Net must be an osenv.TCP")
	case !ok:
		return nil, nil
	}
	d := &dialer{TCP: tcp, mechanism: c.SASL, clientID: c.ClientID, hangups: map[string]int{}}
	d.open, d.stop = context.WithCancel(context.Background())
	return d, nil
}

// Dial implements env.Net.
func (d *dialer) Dial(address string, limit time.Duration, done func(env.Conn, error)) {
	go func() {
		err := d.explainHangups(address)
		switch {
		case err != nil:
			done(nil, err)
		case d.mechanism == nil && d.Sockets == nil:
			d.TCP.Dial(address, limit, done)
		default:
			osenv.TCP{Sockets: loginSockets{dialer: d}}.Dial(address, loginTimeout, done)
		}
	}()
}

// hungUp reports whether the other side ended an attempt without a reason.
func hungUp(m *peer.Dialed) bool {
	var op *net.OpError
	if errors.As(m.Err, &op) && op.Op == "dial" {
		return false
	}
	return m.End == peer.EndedClosed || m.End == peer.EndedReset
}

// note counts the hangups of an address since its last connection.
func (d *dialer) note(m *peer.Dialed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.Err == nil {
		delete(d.hangups, m.Address)
	} else if hungUp(m) {
		d.hangups[m.Address]++
	}
}

// explainHangups returns the reason why an address keeps hanging up, if it does and a probe finds one.
func (d *dialer) explainHangups(address string) error {
	d.mu.Lock()
	hangups := d.hangups[address]
	d.mu.Unlock()
	if hangups < hangupsMax {
		return nil
	}
	err := d.probe(address)
	if err == nil {
		d.note(&peer.Dialed{Address: address})
	}
	return err
}

// tlsConfig is nil for plaintext.
func (d *dialer) tlsConfig() *tls.Config {
	if d.Client == nil {
		return nil
	}
	return d.Client()
}

// connect opens a connection whose deadline is responseTimeout from now. config is nil for plaintext.
func (d *dialer) connect(address string, config *tls.Config) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.open, responseTimeout)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if d.Sockets != nil {
		dial = d.Sockets.DialContext
	}
	nc, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	_ = nc.SetDeadline(time.Now().Add(responseTimeout))
	if config == nil {
		return nc, nil
	}
	host, _, _ := net.SplitHostPort(address) // it was dialed, so it is valid
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = host
	}
	session := tls.Client(nc, hostname.Bind(config, host))
	if err := session.HandshakeContext(ctx); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return session, nil
}

// loginSockets dial connections that have completed TLS and SASL.
type loginSockets struct {
	osenv.Sockets // nil: a client does not listen
	dialer        *dialer
}

// DialContext implements osenv.Sockets.
func (s loginSockets) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	d := s.dialer
	nc, err := d.connect(address, d.tlsConfig())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	release := context.AfterFunc(d.open, func() {
		cancel()
		_ = nc.Close()
	})
	defer release()
	if d.mechanism != nil {
		err = kafkaConn{nc, d.clientID}.login(ctx, d.mechanism, address)
	}
	if err != nil {
		_ = nc.Close()
		return nil, err
	}
	_ = nc.SetDeadline(time.Time{})
	return nc, nil
}
