package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Worker is a client of Kafka Connect's REST API.
type Worker struct {
	URL  string
	HTTP *http.Client
}

// Do sends a request. The path is a format with %s for each name. The bodies in and out may be nil.
func (w Worker) Do(ctx context.Context, method string, in, out any, path string, names ...string) error {
	var segments []any
	for _, name := range names {
		if name == "" || name == "." || name == ".." {
			return problem.Usage("", "invalid connector name or class %q", name)
		}
		segments = append(segments, url.PathEscape(name))
	}
	body, err := w.Read(ctx, Request{Method: method, Path: fmt.Sprintf(path, segments...), Body: in})
	var refused *StatusError
	switch {
	case errors.As(err, &refused):
		return workerProblem(refused.Status, refused.Error())
	case errors.As(err, new(*problem.Error)):
		return err
	case err != nil:
		return &problem.Error{What: "cannot reach the Connect worker", Why: problem.Innermost(err), Cause: err}
	}
	if out != nil {
		if err := json.NewDecoder(bytes.NewReader(body)).Decode(out); err != nil {
			return &problem.Error{What: "invalid response from the Connect worker", Why: err.Error(), Cause: err}
		}
	}
	return nil
}

func workerProblem(status int, message string) error {
	p := &problem.Error{What: secret.Masked(message)}
	switch status {
	case http.StatusUnauthorized:
		p.Kind, p.What = problem.Auth, "the Connect worker does not accept your credentials"
		p.Next = "add the same user and password to the worker's rest.basic.auth.file"
	case http.StatusForbidden:
		p.Kind = problem.Auth
	case http.StatusNotFound:
		p.Kind, p.Next = problem.NotFound, "troupe connect list"
	case http.StatusBadRequest:
		p.Kind = problem.Invalid
	case http.StatusConflict:
	default:
		p.Cause = errors.New(http.StatusText(status))
	}
	return p
}

// List summarizes all connectors, in no order.
func (w Worker) List(ctx context.Context) (out []Connector, _ error) {
	all, err := w.expanded(ctx)
	for _, c := range all {
		out = append(out, Summarize(c.Info.Config, c.Status))
	}
	return out, err
}

func (w Worker) expanded(ctx context.Context) (out []rest.Expanded, _ error) {
	var all map[string]rest.Expanded
	err := w.Do(ctx, http.MethodGet, nil, &all, "/connectors?expand=info&expand=status")
	for _, c := range all {
		if c.Info != nil && c.Status != nil {
			out = append(out, c)
		}
	}
	return out, err
}

// Topics returns the topics that a connector has used.
func (w Worker) Topics(ctx context.Context, name string) ([]string, error) {
	var used map[string]rest.Topics
	err := w.Do(ctx, http.MethodGet, nil, &used, "/connectors/%s/topics", name)
	return used[name].Topics, err
}
