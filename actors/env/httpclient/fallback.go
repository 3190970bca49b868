package httpclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/troupe-broker/troupe/actors/env/bounded"
)

// directDialTimeout is short, because firewalls that enforce a proxy often drop packets without a response.
const directDialTimeout = 5 * time.Second

// directFirst implements Network.DirectFirst.
type directFirst struct{ direct, proxied *http.Transport }

// dialError proves that no part of a request was sent.
type dialError struct{ error }

func newDirectFirst(proxied *http.Transport) directFirst {
	direct := proxied.Clone()
	direct.Proxy = Direct
	direct.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, directDialTimeout)
		defer cancel()
		conn, err := proxied.DialContext(ctx, network, address)
		if err != nil {
			return nil, dialError{err}
		}
		return conn, nil
	}
	return directFirst{direct, proxied}
}

func (t directFirst) RoundTrip(r *http.Request) (*http.Response, error) {
	proxy, err := t.proxied.Proxy(r)
	if proxy == nil && err == nil {
		return t.proxied.RoundTrip(r) // direct, with the usual timeout
	}
	r, err = repeatable(r)
	if err != nil {
		return nil, err
	}
	response, directErr := t.direct.RoundTrip(r)
	if !errors.As(directErr, &dialError{}) {
		return response, directErr
	}
	r, err = Rewind(r)
	if err != nil {
		return nil, err
	}
	response, err = t.proxied.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("%w; through the proxy: %w", directErr, err)
	}
	return response, nil
}

func (t directFirst) CloseIdleConnections() {
	t.direct.CloseIdleConnections()
	t.proxied.CloseIdleConnections()
}

// repeatable returns a request that Rewind can repeat. It reads a streamed body into memory.
func repeatable(r *http.Request) (*http.Request, error) {
	if r.Body == nil || r.Body == http.NoBody || r.GetBody != nil {
		return r, nil
	}
	body, err := io.ReadAll(bounded.Body(r.Body, DefaultResponseMax))
	err = errors.Join(err, r.Body.Close())
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	return Rewind(r)
}

// Rewind returns a copy of a request to send again. A request with a body needs GetBody.
func Rewind(r *http.Request) (again *http.Request, err error) {
	again = r.Clone(r.Context())
	if r.GetBody != nil {
		again.Body, err = r.GetBody()
	}
	return again, err
}
