// Package httpclient builds every HTTP client of troupe, so that all treat redirects, proxies, TLS, timeouts and large
// responses alike.
//
//   - A write never becomes a GET. By default net/http does that after 301, 302 and 303, and returns the GET's success.
//   - A 3xx response that is not followed is a *RedirectError. Only 304 to a read reaches the caller.
//   - Reading a response past its limit is an error.
//   - HTTP_PROXY, HTTPS_PROXY and NO_PROXY apply with any TLS settings, unless a transport is [Direct].
//
// It does not retry or authenticate.
package httpclient

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/troupe-broker/troupe/actors/env/bounded"
)

const (
	// DefaultResponseMax is in bytes.
	DefaultResponseMax = 64 << 20
	// Unlimited is the ResponseMax of a caller that streams responses, or limits them itself.
	Unlimited = math.MaxInt64

	redirectsMax = 10 // the default of net/http
)

// Options configure a client.
type Options struct {
	// Transport defaults to Shared.
	Transport http.RoundTripper
	// Timeout bounds a request with its redirects and its response body. With 0, only the request's context does.
	Timeout time.Duration
	// ResponseMax bounds a response body after decompression, in bytes. Default: DefaultResponseMax.
	ResponseMax int64
	// FollowRedirects follows the redirects that keep the method: all for reads, and 307 and 308 for writes. They can
	// lead to any server. It gets the body, and the headers except that net/http withholds Authorization and cookies
	// from other domains. Never set it if other headers are secret, or if Transport adds credentials.
	FollowRedirects bool
}

// New returns a client.
func New(o Options) *http.Client {
	return &http.Client{
		Timeout:   o.Timeout,
		Transport: &guard{o.Transport, cmp.Or(o.ResponseMax, DefaultResponseMax), o.FollowRedirects},
		// This keeps the rule in force if the caller replaces the client's Transport.
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if len(via) >= redirectsMax {
				return fmt.Errorf("stopped after %d redirects", redirectsMax)
			}
			return checkRedirect(via[len(via)-1], next.Response, o.FollowRedirects)
		},
	}
}

// Adopt returns a copy of an application's client that turns no write into a GET. nil means http.DefaultClient.
func Adopt(client *http.Client) *http.Client {
	adopted := *cmp.Or(client, http.DefaultClient)
	adopted.Transport = &guard{next: adopted.Transport, responseMax: Unlimited, follow: true}
	return &adopted
}

// guard checks each response. http.Client.CheckRedirect alone would miss those that net/http cannot follow.
type guard struct {
	next        http.RoundTripper // nil: Shared
	responseMax int64
	follow      bool
}

func (g *guard) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := cmp.Or(g.next, Shared()).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if response.Body == nil { // http.Client tolerates that of an application's transport
		response.Body = http.NoBody
	}
	if err := checkRedirect(r, response, g.follow); err != nil {
		_ = response.Body.Close() // nothing was read
		return nil, err
	}
	response.Body = bounded.Body(response.Body, g.responseMax)
	return response, nil
}

// CloseIdleConnections leaves those of the default transport open: the application uses them too.
func (g *guard) CloseIdleConnections() { CloseIdle(g.next) }
