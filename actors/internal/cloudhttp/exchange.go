package cloudhttp

import (
	"fmt"
	"io/fs"
	"net/http"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

// Exchange observes the requests with which a library fetches credentials, because its errors omit their status.
type Exchange struct {
	Next http.RoundTripper

	used   atomic.Bool
	status atomic.Int64 // of the last response; 0 without one
}

// Client returns the client for the library.
func (x *Exchange) Client() *http.Client {
	options := httpclient.Options{Transport: x, Timeout: FetchTimeout, ResponseMax: 1 << 20, FollowRedirects: true}
	return httpclient.New(options)
}

// RoundTrip implements http.RoundTripper.
func (x *Exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	x.used.Store(true)
	x.status.Store(0)
	response, err := x.Next.RoundTrip(r)
	if err == nil {
		x.status.Store(int64(response.StatusCode))
	}
	return response, err
}

// Failure describes why a source gave no credentials. transient is true if the caller knows that it may pass.
func (x *Exchange) Failure(source, reason string, transient bool) *Error {
	e := &Error{Status: int(x.status.Load()), Text: source + ": " + reason}
	if e.Status >= 300 {
		e.Text = fmt.Sprintf("%s: HTTP %d %s", source, e.Status, reason)
	}
	e.Transient = transient || x.used.Load() && e.Status < 300 || TransientStatus(e.Status)
	if !e.Transient {
		e.Kind, e.BadCredentials = fs.ErrPermission, true
	}
	return e
}
