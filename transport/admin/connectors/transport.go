package connectors

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const rebalancePoll = 250 * time.Millisecond

// ParseAddress reads HOST:PORT, or an http or https URL. It returns no error text, which could hold a password.
func ParseAddress(address string) (_ *url.URL, ok bool) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(strings.TrimSuffix(address, "/"))
	return u, err == nil && u.Hostname() != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// WorkerOptions configure NewWorker.
type WorkerOptions struct {
	// TLS, unless nil, is called for an https URL.
	TLS func() (*tls.Config, error)
	// Timeout and FollowRedirects are those of httpclient.Options.
	Timeout         time.Duration
	FollowRedirects bool
	// RebalanceWait is how long a request is retried while the workers rebalance, as they do after each change.
	RebalanceWait time.Duration
}

// NewWorker returns a client of the worker at a URL. It needs no closing.
func NewWorker(at *url.URL, o WorkerOptions) (Worker, error) {
	transport := httpclient.Shared()
	if at.Scheme == "https" && o.TLS != nil {
		secure, err := o.TLS()
		if err != nil {
			return Worker{}, err
		}
		network := httpclient.Network{TLS: secure, SingleUse: true}
		transport = httpclient.ForHost(at.Hostname(), network)
	}
	if o.RebalanceWait > 0 {
		transport = rebalanceRetry{transport, o.RebalanceWait}
	}
	return Worker{URL: at.String(), HTTP: httpclient.New(httpclient.Options{
		Transport: transport, Timeout: o.Timeout, FollowRedirects: o.FollowRedirects,
		ResponseMax: httpclient.Unlimited, // Send streams, and Read has the limit
	})}, nil
}

// rebalanceRetry repeats a request while the response is 409.
type rebalanceRetry struct {
	next http.RoundTripper
	wait time.Duration
}

func (t rebalanceRetry) RoundTrip(r *http.Request) (*http.Response, error) {
	for deadline := time.Now().Add(t.wait); ; {
		response, err := t.next.RoundTrip(r)
		if err != nil || response.StatusCode != http.StatusConflict || time.Now().After(deadline) {
			return response, err
		}
		_ = response.Body.Close()
		if !sleep.For(r.Context(), rebalancePoll) {
			return nil, r.Context().Err()
		}
		if r.GetBody == nil {
			continue
		}
		r = r.Clone(r.Context())
		r.Body, err = r.GetBody()
		if err != nil {
			return nil, err
		}
	}
}
