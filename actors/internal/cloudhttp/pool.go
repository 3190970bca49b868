package cloudhttp

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

const idleConnectionsMax = 64 // per host

// Pool holds the connections. It creates its transport on first use, which may read CA certificates from disk.
type Pool struct {
	transport func() (http.RoundTripper, error)
}

type directKey struct{}

// Direct marks requests that must not go through a proxy.
func Direct(ctx context.Context) context.Context { return context.WithValue(ctx, directKey{}, true) }

// NewPool returns a pool. replacement stands in for the network in tests. All arguments may be nil.
func NewPool(proxy func(*http.Request) (*url.URL, error), replacement http.RoundTripper) *Pool {
	if proxy == nil {
		proxy = http.ProxyFromEnvironment
	}
	return &Pool{sync.OnceValues(func() (http.RoundTripper, error) {
		if replacement != nil {
			return replacement, nil
		}
		defaults, err := minio.DefaultTransport(true) // its TLS settings read SSL_CERT_FILE on every system
		if err != nil {
			return nil, err
		}
		network := httpclient.Network{
			TLS: defaults.TLSClientConfig, HeaderTimeout: time.Minute, IdlePerHost: idleConnectionsMax,
			KeepEncoding: true,
		}
		network.Proxy = func(r *http.Request) (*url.URL, error) {
			if r.Context().Value(directKey{}) != nil {
				return httpclient.Direct(r)
			}
			return proxy(r)
		}
		return httpclient.NewTransport(network), nil
	})}
}

// RoundTrip implements http.RoundTripper.
func (p *Pool) RoundTrip(r *http.Request) (*http.Response, error) {
	transport, err := p.transport()
	if err != nil {
		return nil, err
	}
	return transport.RoundTrip(r)
}

// CloseIdle closes the unused connections.
func (p *Pool) CloseIdle() {
	if transport, err := p.transport(); err == nil {
		httpclient.CloseIdle(transport)
	}
}
