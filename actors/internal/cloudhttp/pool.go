package cloudhttp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

const idleConnectionsMax = 64 // per host

// Pool holds the connections. It creates its transport on first use, which may read CA certificates from disk.
type Pool struct {
	transport func() http.RoundTripper
}

type directKey struct{}

// Direct marks requests that must not go through a proxy.
func Direct(ctx context.Context) context.Context { return context.WithValue(ctx, directKey{}, true) }

// isDirect is also true for link-local addresses. Instance metadata has one, and a proxy would reach its own.
func isDirect(r *http.Request) bool {
	address, _ := netip.ParseAddr(r.URL.Hostname()) // a name gives the zero address
	return address.IsLinkLocalUnicast() || r.Context().Value(directKey{}) != nil
}

// NewPool returns a pool. replacement stands in for the network in tests. All arguments may be nil.
func NewPool(proxy func(*http.Request) (*url.URL, error), roots *x509.CertPool, replacement http.RoundTripper) *Pool {
	if proxy == nil {
		proxy = http.ProxyFromEnvironment
	}
	return &Pool{sync.OnceValue(func() http.RoundTripper {
		if replacement != nil {
			return replacement
		}
		if file := os.Getenv("SSL_CERT_FILE"); roots == nil && file != "" { // Go ignores it on macOS
			roots, _ = LoadRoots(file) // or those of the system
		}
		network := httpclient.Network{
			TLS: &tls.Config{RootCAs: roots}, HeaderTimeout: time.Minute, IdlePerHost: idleConnectionsMax,
			KeepEncoding: true,
		}
		network.Proxy = func(r *http.Request) (*url.URL, error) {
			if isDirect(r) {
				return httpclient.Direct(r)
			}
			return proxy(r)
		}
		return httpclient.NewTransport(network)
	})}
}

// LoadRoots returns the system's certificate authorities and those in a PEM file.
func LoadRoots(file string) (*x509.CertPool, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", file)
	}
	return roots, nil
}

// RoundTrip implements http.RoundTripper.
func (p *Pool) RoundTrip(r *http.Request) (*http.Response, error) { return p.transport().RoundTrip(r) }

// CloseIdle closes the unused connections.
func (p *Pool) CloseIdle() { httpclient.CloseIdle(p.transport()) }
