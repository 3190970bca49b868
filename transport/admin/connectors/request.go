package connectors

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const responseSizeMax = 64 << 20

// Request is a request to a worker.
type Request struct {
	Method string
	Path   string // escaped, with the query
	Body   any    // sent as JSON unless nil
	// User and Password replace the credentials in the worker's URL, unless User is empty.
	User, Password string
}

// StatusError is a response other than 2xx.
type StatusError struct {
	Status  int
	Message string // empty if the body is not an error of Kafka Connect
}

func (e *StatusError) Error() string {
	return cmp.Or(e.Message, fmt.Sprintf("the Connect worker responded %d %s", e.Status, http.StatusText(e.Status)))
}

// Send returns the body of a 2xx response as a stream, which the caller closes. A redirect that is not followed is a
// *problem.Error, and any other status a *StatusError.
func (w Worker) Send(ctx context.Context, r Request) (io.ReadCloser, error) {
	var body bytes.Buffer
	if r.Body != nil {
		if err := json.NewEncoder(&body).Encode(r.Body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, w.URL+r.Path, &body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if r.User != "" {
		request.SetBasicAuth(r.User, r.Password)
	}
	response, err := httpclient.Adopt(w.HTTP).Do(request)
	if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
		return nil, &problem.Error{
			What: "the request to the Connect worker was redirected",
			Why:  redirect.Reason(), Next: redirect.Remedy(), Cause: redirect,
		}
	}
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 == 2 {
		return response.Body, nil
	}
	defer func() { _ = response.Body.Close() }()
	var failure rest.Error
	_ = json.NewDecoder(bounded.Body(response.Body, responseSizeMax)).Decode(&failure) // a proxy may send no JSON
	return nil, &StatusError{response.StatusCode, failure.Message}
}

// Read is Send with the whole body. More than 64 MiB is an error.
func (w Worker) Read(ctx context.Context, r Request) ([]byte, error) {
	body, err := w.Send(ctx, r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	return io.ReadAll(bounded.Body(body, responseSizeMax))
}
