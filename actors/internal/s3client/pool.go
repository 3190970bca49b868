package s3client

import (
	"context"
	"net/http"
	"net/url"
	"sync"

	"github.com/minio/minio-go/v7"
)

const idleConnectionsMax = 64 // per host

// pool holds the connections. It creates its transport on first use, which may read CA certificates from disk.
type pool struct {
	transport func() (http.RoundTripper, error)
}

type directKey struct{}

// direct marks requests that must not go through a proxy.
func direct(ctx context.Context) context.Context { return context.WithValue(ctx, directKey{}, true) }

func newPool(proxy func(*http.Request) (*url.URL, error), replacement http.RoundTripper) *pool {
	if proxy == nil {
		proxy = http.ProxyFromEnvironment
	}
	return &pool{sync.OnceValues(func() (http.RoundTripper, error) {
		if replacement != nil {
			return replacement, nil
		}
		transport, err := minio.DefaultTransport(true)
		if err != nil {
			return nil, err
		}
		transport.MaxIdleConnsPerHost = idleConnectionsMax
		transport.Proxy = func(r *http.Request) (*url.URL, error) {
			if r.Context().Value(directKey{}) != nil {
				return nil, nil
			}
			return proxy(r)
		}
		return transport, nil
	})}
}

// RoundTrip implements http.RoundTripper.
func (p *pool) RoundTrip(r *http.Request) (*http.Response, error) {
	transport, err := p.transport()
	if err != nil {
		return nil, err
	}
	return transport.RoundTrip(r)
}

func (p *pool) closeIdle() {
	if transport, err := p.transport(); err == nil {
		(&http.Client{Transport: transport}).CloseIdleConnections()
	}
}
