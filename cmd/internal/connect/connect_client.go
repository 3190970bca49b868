package connect

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// WorkerClient asks a worker of Kafka Connect, ours or another, by its REST interface.
type WorkerClient struct {
	App *shell.App
	URL string // as the user gave it, or its default
	// BesideBrokers: the flags of TLS are given for brokers, so that they do not say what a worker speaks.
	BesideBrokers bool
}

// ToWorker gives a command the flag that says which worker it is about.
func ToWorker(a *shell.App, cmd *cobra.Command) *WorkerClient {
	w := &WorkerClient{App: a}
	cmd.Flags().StringVar(&w.URL, "worker", "", "REST API of a worker, `HOST:PORT` or a URL (default $TROUPE_CONNECT, or "+shell.DefaultWorker+")")
	return w
}

func (w *WorkerClient) base() string {
	base := cmp.Or(w.URL, w.App.Getenv("TROUPE_CONNECT"), shell.DefaultWorker)
	switch {
	case strings.Contains(base, "://"):
	case w.App.TLS.Wanted() && !w.BesideBrokers:
		base = "https://" + base
	default:
		base = "http://" + base
	}
	return strings.TrimSuffix(base, "/")
}

// Ask sends a request whose body is sent as JSON, unless it is nil, and takes its answer into got, unless that is nil. Parts of the path are escaped.
func (w *WorkerClient) Ask(ctx context.Context, method string, path []string, query string, sent, got any) error {
	worker, request, err := w.prepare(method, path, query)
	if err != nil {
		return err
	}
	request.Body = sent
	ctx, cancel := context.WithTimeout(ctx, w.App.Timeout)
	defer cancel()
	answer, err := worker.Read(ctx, request)
	switch {
	case err != nil:
		return w.explain(err)
	case got == nil:
		return nil
	case Unmarshal(answer, got) != nil:
		return w.noWorker()
	}
	return nil
}

// prepare returns the worker and a request, with the address, credentials and TLS settings of the flags.
func (w *WorkerClient) prepare(method string, path []string, query string,
) (worker connectors.Worker, request connectors.Request, _ error) {
	if err := w.App.AskPassword(); err != nil {
		return worker, request, err
	}
	at, err := url.Parse(w.base())
	if err != nil {
		err = problem.Usage("--worker HOST:PORT", "invalid worker address: %s", problem.Innermost(err))
		return worker, request, err
	}
	request = connectors.Request{Method: method, User: w.App.SASL.User}
	for _, part := range path {
		request.Path += "/" + url.PathEscape(part)
	}
	request.Path += query
	if request.User != "" {
		request.Password, err = w.App.SASL.Secret(w.App.Getenv)
		if err != nil {
			return worker, request, err
		}
	}
	worker, err = connectors.NewWorker(at, connectors.WorkerOptions{TLS: w.App.TLS.Current, FollowRedirects: true})
	return worker, request, err
}

// explain adds the flags that may help to the error of a request.
func (w *WorkerClient) explain(err error) error {
	if refused, ok := errors.AsType[*connectors.StatusError](err); ok {
		return w.refusal(refused.Status, refused.Message)
	}
	if errors.As(err, new(*problem.Error)) {
		return err
	}
	return w.unreachable(err)
}

// Named reports whether somebody has said where a worker is.
func (w *WorkerClient) Named() bool { return w.URL+w.App.Getenv("TROUPE_CONNECT") != "" }

// shown is the address for people.
func (w *WorkerClient) shown() string { return secret.Masked(w.base()) }

// Unmarshal leaves numbers as they are written, so that none loses digits.
func Unmarshal(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

// unreachable says why there was no answer.
func (w *WorkerClient) unreachable(err error) error {
	at := w.shown()
	var common *hostname.CommonNameError
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, syscall.ECONNREFUSED):
		return &problem.Error{What: "cannot reach a worker at " + at, Why: "connection refused", Next: "is one running? start one with: troupe connect; or name it with --worker HOST:PORT", Cause: err}
	case errors.As(err, &common):
		return &problem.Error{
			What: at + " has a certificate without a DNS name", Why: common.Reason(), Next: common.Remedy(), Cause: err,
		}
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return &problem.Error{What: at + " has a certificate from an untrusted CA", Next: "trust its CA with --tls-ca FILE", Cause: err}
	case strings.Contains(err.Error(), "remote error: tls"):
		return &problem.Error{What: at + " rejected this client", Why: problem.Innermost(err), Next: "use a client certificate from a CA that it trusts: --tls-cert FILE", Cause: err}
	case problem.IsTimeout(err):
		return &problem.Error{What: "no response from " + at, Why: "it exceeded --timeout " + w.App.Timeout.String(), Next: "a longer --timeout", Kind: problem.Timeout, Cause: err}
	case strings.Contains(err.Error(), "malformed HTTP"), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return w.noWorker()
	}
	return &problem.Error{What: "cannot reach a worker at " + at, Why: problem.Innermost(err), Next: "--worker HOST:PORT, or a URL with https://", Cause: err}
}

func (w *WorkerClient) noWorker() error {
	return &problem.Error{What: "no Kafka Connect worker at " + w.shown(), Why: "another service responded", Next: "--worker HOST:PORT with the port of its REST API, usually 8083"}
}

// refusal is why a worker did not do something.
func (w *WorkerClient) refusal(status int, message string) error {
	if status == http.StatusUnauthorized { // Kafka Connect says so without JSON
		return &problem.Error{What: "the worker at " + w.shown() + " requires a valid user and password", Kind: problem.Auth,
			Next: "--user NAME with --password-file FILE or $TROUPE_PASSWORD; or both in $TROUPE_CONNECT, https://NAME:PASSWORD@HOST:PORT"}
	}
	if message == "" {
		return w.noWorker()
	}
	p := &problem.Error{What: message}
	switch status {
	case http.StatusNotFound:
		p.Kind, p.Next = problem.NotFound, "troupe connect list"
	case http.StatusBadRequest:
		p.Kind = problem.Invalid
	case http.StatusForbidden:
		p.Kind = problem.Auth
	case http.StatusConflict:
		p.Next = "retry in a moment; the workers may be rebalancing"
	}
	return p
}

// Connector is what ask does about a connector, or a part of it.
func (w *WorkerClient) Connector(ctx context.Context, method, name string, part string, sent, got any) error {
	path := []string{"connectors", name}
	part, query, asks := strings.Cut(part, "?")
	if part != "" {
		path = append(path, strings.Split(part, "/")...)
	}
	if asks {
		query = "?" + query
	}
	return w.Ask(ctx, method, path, query, sent, got)
}

// each does something with every connector that is named, and tells of all that failed.
func each[T any](names []string, do func(name string) (T, error)) (out []T, err error) {
	for _, name := range names {
		one, failed := do(name)
		if err = errors.Join(err, failed); failed == nil {
			out = append(out, one)
		}
	}
	return out, err
}

// completeConnectors completes names of connectors; silently nothing if no worker answers in time.
func (w *WorkerClient) completeConnectors(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return w.complete(cmd, "connectors", func(list []byte) (names []string, err error) { return names, json.Unmarshal(list, &names) })
}

// completePlugins completes classes of connectors in the same way.
func (w *WorkerClient) completePlugins(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return w.complete(cmd, "connector-plugins", func(list []byte) (names []string, err error) {
		var plugins []rest.Plugin
		err = json.Unmarshal(list, &plugins)
		for _, p := range plugins {
			names = append(names, shell.LastPart(p.Class))
		}
		return names, err
	})
}

func (w *WorkerClient) complete(cmd *cobra.Command, path string, names func([]byte) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	ctx := cmd.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	w.App.Timeout, w.App.Completing = shell.CompletionBudget, true
	var list json.RawMessage
	if err := w.Ask(ctx, http.MethodGet, []string{path}, "", nil, &list); err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	words, _ := names(list)
	return words, cobra.ShellCompDirectiveNoFileComp
}
