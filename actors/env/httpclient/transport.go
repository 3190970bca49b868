package httpclient

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/troupe-broker/troupe/actors/env/hostname"
)

const (
	dialTimeout      = 30 * time.Second
	handshakeTimeout = 10 * time.Second
	idleTimeout      = time.Minute
)

// Network says how a transport connects.
type Network struct {
	// TLS defaults to trusting the system's CAs. For a configuration that may accept common names, use ForHost.
	TLS *tls.Config
	// Proxy defaults to the one that HTTP_PROXY, HTTPS_PROXY and NO_PROXY select.
	Proxy func(*http.Request) (*url.URL, error)
	// Dial replaces TCP. DialTLS replaces TCP and the handshake for https, and needs Proxy to be Direct.
	Dial, DialTLS func(ctx context.Context, network, address string) (net.Conn, error)
	// HeaderTimeout, unless 0, bounds the wait for the headers of a response.
	HeaderTimeout time.Duration
	// IdlePerHost is how many unused connections stay open. Default: 2.
	IdlePerHost int
	// SingleUse closes each connection after its request, so the transport needs no CloseIdle.
	SingleUse bool
	// KeepEncoding neither requests nor decodes gzip.
	KeepEncoding bool
}

// Direct is the Network.Proxy that bypasses all proxies.
func Direct(*http.Request) (*url.URL, error) { return nil, nil }

// NewTransport returns a transport with its own connections.
func NewTransport(n Network) http.RoundTripper {
	t := &http.Transport{
		Proxy:                 n.Proxy,
		DialContext:           n.Dial,
		DialTLSContext:        n.DialTLS,
		TLSClientConfig:       n.TLS,
		TLSHandshakeTimeout:   handshakeTimeout,
		ResponseHeaderTimeout: n.HeaderTimeout,
		IdleConnTimeout:       idleTimeout,
		MaxIdleConnsPerHost:   n.IdlePerHost,
		DisableKeepAlives:     n.SingleUse,
		DisableCompression:    n.KeepEncoding,
		ForceAttemptHTTP2:     n.TLS == nil && n.Dial == nil && n.DialTLS == nil, // the default of net/http
	}
	if n.Proxy == nil {
		t.Proxy = http.ProxyFromEnvironment
	}
	if n.Dial == nil {
		t.DialContext = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	return t
}

// ForHost is NewTransport for one host, whose certificate it verifies as package hostname does.
func ForHost(host string, n Network) http.RoundTripper {
	n.TLS = hostname.Bind(n.TLS, host)
	return NewTransport(n)
}

// Shared returns the transport of the process, which an application may have configured or replaced.
func Shared() http.RoundTripper { return http.DefaultTransport }

// CloneShared returns an Options.Transport like Shared, whose connections can be closed without affecting the
// application. It is nil if Shared cannot be cloned.
func CloneShared() http.RoundTripper {
	if shared, ok := Shared().(*http.Transport); ok {
		return shared.Clone()
	}
	return nil
}

// CloseIdle closes the unused connections of a transport, if it keeps any.
func CloseIdle(t http.RoundTripper) {
	if pool, ok := t.(interface{ CloseIdleConnections() }); ok {
		pool.CloseIdleConnections()
	}
}
