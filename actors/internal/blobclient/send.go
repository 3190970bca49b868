package blobclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// unconfirmed is the code of a 404 that does not say whether the object or its bucket is missing.
const unconfirmed = "NotFound"

// do sends a request, with retries. Its errors are of type *cloudhttp.Error.
func (c *Client) do(ctx context.Context, op operation, key string, r request) error {
	send := func(ctx context.Context) error { return c.send(ctx, op, r) }
	err := cloudhttp.Retry(ctx, cloudhttp.Attempts, c.tokens, send, func(err error) *cloudhttp.Error {
		e := cloudhttp.Unanswered(ctx, err)
		if known, ok := errors.AsType[*cloudhttp.Error](err); ok {
			e = *known
		}
		e.Text = cloudhttp.OneLine(fmt.Sprintf("%s %s/%s: %s", op, c.url, key, c.redact(e.Text)))
		return &e
	})
	if errors.Is(err, fs.ErrNotExist) && cloudhttp.Details(err).Code == unconfirmed {
		return cmp.Or(c.do(ctx, opList, key, c.service.list(key, "", "", 1, &page{})), err)
	}
	return err
}

// send makes one attempt. It follows no redirect, which could take the credentials to another server.
func (c *Client) send(ctx context.Context, op operation, r request) error {
	out, err := http.NewRequestWithContext(ctx, r.method, r.url, nil)
	if err != nil {
		return err
	}
	maps.Copy(out.Header, r.header)
	for _, part := range r.body {
		out.ContentLength += int64(len(part))
	}
	if out.ContentLength > 0 {
		out.Body = io.NopCloser(new(net.Buffers(slices.Clone(r.body))))
	}
	c.service.authorize(out, c.tokens.Value())
	response, err := cloudhttp.GuardStalls(c.pool, cloudhttp.Stall).RoundTrip(out)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	pastEnd := response.StatusCode == http.StatusRequestedRangeNotSatisfiable && r.header.Get("Range") != ""
	switch {
	case response.StatusCode/100 != 2 && !pastEnd:
		return c.refusal(op, response)
	case r.receive != nil:
		return r.receive(response)
	}
	return nil
}

func (c *Client) refusal(op operation, response *http.Response) error {
	body, err := io.ReadAll(bounded.Body(response.Body, cloudhttp.ResponseMax))
	if err != nil {
		return err
	}
	e := &cloudhttp.Error{Status: response.StatusCode, Transient: cloudhttp.TransientStatus(response.StatusCode)}
	if e.Status == http.StatusNotImplemented {
		e.Kind = errors.ErrUnsupported
	}
	hint := c.service.explain(e, op, body)
	e.Text = fmt.Sprintf("HTTP %d %s", e.Status, cloudhttp.Excerpt(c.redact(e.Code+": "+e.Text)))
	if hint != "" {
		e.Text += " (" + hint + ")"
	}
	return e
}

func (c *Client) redact(text string) string {
	return cloudhttp.Redact(cloudhttp.Redact(text, c.tokens.Value()), c.secrets...)
}

// decode parses a response that is not an object.
func decode(response *http.Response, unmarshal func([]byte, any) error, into any) error {
	body, err := io.ReadAll(bounded.Body(response.Body, cloudhttp.ResponseMax))
	if err != nil {
		return err
	}
	if unmarshal(body, into) != nil {
		return wrongService()
	}
	return nil
}

// wrongService is the error for a success that the storage service cannot have sent, such as a proxy's sign-in page.
func wrongService() error {
	return &cloudhttp.Error{Text: "the response is not from this storage service", Check: []string{connection.Endpoint}}
}

// query encodes the parameters that are not empty.
func query(parameters map[string]string) string {
	values := url.Values{}
	for name, value := range parameters {
		if value != "" {
			values.Set(name, value)
		}
	}
	return "?" + strings.ReplaceAll(values.Encode(), "+", "%20")
}
