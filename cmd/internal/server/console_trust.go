package server

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/adminapi"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// currentStores returns a function that returns a listener's key store and trust store, as a client's configuration.
func currentStores(settings ssl.Settings) func() (*tls.Config, error) {
	var mu sync.Mutex
	var stores *ssl.Stores
	return func() (_ *tls.Config, err error) {
		mu.Lock()
		defer mu.Unlock()
		if stores == nil {
			if stores, err = ssl.Open(settings, true); err != nil {
				return nil, err
			}
		}
		_, _ = stores.Renew(false) // the listener reports unusable files
		return stores.Client().Clone(), nil
	}
}

// brokerTrust returns the console's TLS configuration for brokers. It trusts the listener's trust store (by default
// the system's), its certificate chain and the CA of --secure. It never presents the node's certificate.
func brokerTrust(settings ssl.Settings, secured *Secured) func() (*tls.Config, error) {
	current := currentStores(settings)
	return func() (*tls.Config, error) {
		c, err := current()
		if err != nil {
			return nil, err
		}
		if c.RootCAs == nil {
			c.RootCAs, _ = x509.SystemCertPool()
		}
		c.RootCAs = cmp.Or(c.RootCAs, x509.NewCertPool()).Clone()
		for _, own := range c.Certificates {
			for _, der := range own.Certificate {
				if certificate, err := x509.ParseCertificate(der); err == nil {
					c.RootCAs.AddCert(certificate)
				}
			}
		}
		if secured != nil {
			c.RootCAs.AddCert(secured.CA.Leaf)
		}
		c.Certificates = nil
		return c, settings.VerifyServers(c)
	}
}

// ownUpstream reaches an HTTP listener of this process. Its certificate may not name the bound address, so it is
// compared with the key store instead.
func ownUpstream(listener string, settings ssl.Settings) adminapi.Upstream {
	at, err := url.Parse(listener)
	if err != nil { // the worker reports it
		return adminapi.Upstream{}
	}
	at.Host = firstOf([]string{net.JoinHostPort(cmp.Or(at.Hostname(), "localhost"), cmp.Or(at.Port(), "8083"))})
	current := currentStores(settings)
	pinned := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
		own, err := current()
		shown := func(c tls.Certificate) bool { return state.PeerCertificates[0].Equal(c.Leaf) }
		if err == nil && !slices.ContainsFunc(own.Certificates, shown) {
			return errors.New("the certificate is not the one in this node's key store")
		}
		return err
	}}
	transport := httpclient.NewTransport(httpclient.Network{TLS: pinned, Proxy: httpclient.Direct})
	return adminapi.Upstream{URL: at.String, Transport: transport, Trusted: true}
}

// caFile is an http.RoundTripper that trusts the certificates in a PEM file. It reads the file for each request, which
// suits the few that a sign-in takes.
type caFile string

func (f caFile) pool() (*x509.CertPool, error) {
	content, err := bounded.ReadFile(string(f), 4<<20)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(string(f), content)
	pool := x509.NewCertPool()
	if err == nil && !pool.AppendCertsFromPEM([]byte(text)) {
		err = errors.New(string(f) + " has no PEM certificate")
	}
	return pool, err
}

func (f caFile) RoundTrip(r *http.Request) (*http.Response, error) {
	roots, err := f.pool()
	if err != nil {
		return nil, err
	}
	transport := httpclient.NewTransport(httpclient.Network{TLS: &tls.Config{RootCAs: roots}, SingleUse: true})
	return transport.RoundTrip(r)
}
