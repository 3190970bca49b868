package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/httpd"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/ssl"
)

const (
	// renewInterval is how often the files of certificates are looked at.
	renewInterval = 5 * time.Second
	// expirySoon is how long before its end a certificate is warned of, every expiryAgain.
	expirySoon  = 14 * 24 * time.Hour
	expiryAgain = 24 * time.Hour
)

// certificates are the key and trust stores of the listeners that speak TLS. Its methods may be called on any goroutine.
type certificates []listenerStores

type listenerStores struct {
	listener string
	*ssl.Stores
}

// openCertificates reads the stores of all listeners. The error is an *ssl.Invalid.
func openCertificates(b *config.Broker) (out certificates, err error) {
	for _, l := range b.Encrypted() {
		var s *ssl.Stores
		if l.Name == config.Peers && b.String("peer.security.protocol") == "SSL" {
			s, err = ssl.OpenPeer(b.SSL(l))
		} else {
			s, err = ssl.Open(b.SSL(l), true)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, listenerStores{l.Name, s})
	}
	return out, nil
}

// of a listener; nil if it speaks plaintext.
func (c certificates) of(listener string) *ssl.Stores {
	for _, s := range c {
		if s.listener == listener {
			return s.Stores
		}
	}
	return nil
}

// serve is how a listener speaks TLS, and whom it takes a client for that shows a certificate; nothing for plaintext, and of who logs in.
func (c certificates) serve(l config.Listener) (*tls.Config, kafka.Principal) {
	s := c.of(l.Name)
	switch {
	case s == nil:
		return nil, nil
	case l.Authenticates():
		return s.Server(), nil
	}
	return s.Server(), s.Principal
}

// revocation returns the check of a listener's open connections; nil without TLS.
func (c certificates) revocation(l config.Listener) func(tls.ConnectionState) error {
	if s := c.of(l.Name); s != nil {
		return s.CheckRevoked
	}
	return nil
}

// demands reports whether nobody gets a TLS session without a certificate.
func demands(session *tls.Config) bool {
	return session != nil && session.ClientAuth == tls.RequireAndVerifyClientCert
}

// between is the network by which nodes reach each other: the plain one, or with TLS if the settings say so.
func (c certificates) between(plain env.Net, b *config.Broker) env.Net {
	s := c.of(config.Peers)
	if s == nil {
		return plain
	}
	network := osenv.TCP{Server: s.Server(), Mixed: b.Peer.Mixed}
	if b.String("peer.security.protocol") == "SSL" {
		network.Client = s.Client
	}
	return network
}

// expired describes the listeners whose certificates have expired.
func (c certificates) expired(now time.Time) (out []string) {
	for _, s := range c {
		if now.After(s.Expires()) {
			out = append(out, "listener "+s.listener+" has an expired certificate or intermediate CA")
		}
	}
	return out
}

func (c certificates) checkExpiry() error {
	if expired := c.expired(time.Now()); len(expired) > 0 {
		return errors.New(strings.Join(expired, "; "))
	}
	return nil
}

// sources are for metrics.
func (c certificates) sources() (out []httpd.Certificate) {
	for _, s := range c {
		out = append(out, httpd.Certificate{Listener: s.listener, Expires: s.Expires(), Stale: s.Stale()})
	}
	return out
}

// RenewCertificates reads all certificates again, and tells until when they are valid. What cannot be used stays as it was, and is in the error.
func (n *Node) RenewCertificates() (renewed []string, err error) {
	defer n.disconnectRevoked()
	return n.certificates.renew(true)
}

func (c certificates) renew(always bool) (renewed []string, err error) {
	for _, s := range c {
		done, failed := s.Renew(always)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("listener %s keeps its current certificate: %w", s.listener, failed))
		}
		if done {
			renewed = append(renewed, fmt.Sprintf("certificate of listener %s valid until %s", s.listener, s.Expires().Format(time.RFC3339)))
		}
	}
	return renewed, err
}

// watch renews certificates when their files change, and warns of those that end soon, until ctx ends.
func (c certificates) watch(ctx context.Context, log *slog.Logger, reloaded func()) {
	if len(c) == 0 {
		return
	}
	c.warnOfSettings(log)
	tick := time.NewTicker(renewInterval)
	defer tick.Stop()
	for warn := time.Now(); ; {
		if now := time.Now(); !now.Before(warn) {
			warn = now.Add(expiryAgain)
			c.warn(now, log)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		renewed, err := c.renew(false)
		if len(renewed) > 0 || err != nil { // a trust store also applies beside an unusable key store
			reloaded()
		}
		if err != nil {
			log.Error("cannot reload a certificate", slog.Any("error", err))
		}
		if len(renewed) > 0 {
			log.Info("certificates reloaded; new connections use them", slog.Any("renewed", renewed))
			c.warnOfSettings(log)
		}
	}
}

// warnOfSettings logs what was left out of the settings and stores.
func (c certificates) warnOfSettings(log *slog.Logger) {
	for _, s := range c {
		for _, text := range s.Warnings() {
			log.Warn(text, slog.String("listener", s.listener))
		}
	}
}

func (c certificates) warn(now time.Time, log *slog.Logger) {
	for _, s := range c {
		if left := s.Expires().Sub(now); left < expirySoon {
			log.Warn("a certificate expires soon; clients will then reject it", slog.String("listener", s.listener), slog.Time("expires", s.Expires()),
				slog.String("next", "replace the certificate file; it is reloaded automatically"))
		}
	}
}
