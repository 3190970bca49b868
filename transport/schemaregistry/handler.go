// Package schemaregistry serves the REST API of Confluent's Schema Registry. It decodes and authorizes requests;
// package state has the rules, and package store the _schemas topic.
//
// A lookup by ID or GUID that hits is served from the node's snapshot. Every other read first catches up with the
// log, so a 404 is never stale.
package schemaregistry

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// Store is what the handler needs of a *store.Store. Its machines must be of type *state.State.
type Store interface {
	Snapshot() store.Machine
	Sync(ctx context.Context) (store.Machine, error)
	Write(ctx context.Context, command []byte) ([]byte, error)
}

// Guard authenticates requests. An error is sent with status 401.
type Guard interface {
	Authenticate(*http.Request) (Caller, error)
}

// Caller is an authenticated client. The subject "" is the registry itself.
type Caller interface {
	Allowed(op protocol.ACLOperation, subject string) bool
	// Audit records a change or a denial, with its HTTP status.
	Audit(action string, op protocol.ACLOperation, subject string, status int)
}

// Config configures a handler. Store and Guard are required.
type Config struct {
	Store     Store
	Guard     Guard
	ClusterID string
	Version   string
	Logger    *slog.Logger
}

type handler struct {
	Config
	mux      http.ServeMux
	warned   warningSet
	unlogged atomic.Int64 // the offset from which the state's problems have not been logged
}

// NewHandler returns the REST API.
func NewHandler(config Config) http.Handler {
	h := &handler{Config: config}
	h.Logger = cmp.Or(h.Logger, slog.New(slog.DiscardHandler))
	methods := map[string][]string{}
	for _, rt := range routes {
		method, path, _ := strings.Cut(rt.pattern, " ")
		for _, path := range []string{path, "/contexts/{context}" + path} {
			h.handle(method+" "+path, rt)
			methods[path] = append(methods[path], method)
		}
	}
	for path, allowed := range methods {
		h.handle(path, route{serve: func(r *request) any {
			r.w.Header().Set("Allow", strings.Join(allowed, ", "))
			return fail(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
		}})
	}
	h.handle("/", route{serve: func(r *request) any {
		return fail(http.StatusNotFound, "HTTP 404 Not Found: %.200q is not implemented", r.http.URL.Path)
	}})
	return h
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// A base URL that ends in a slash doubles it, and the redirect of http.ServeMux would lose the body.
	if path := r.URL.EscapedPath(); strings.Contains(path, "//") || len(path) > 1 && strings.HasSuffix(path, "/") {
		r = r.Clone(r.Context())
		r.URL.RawPath = "/" + strings.Join(strings.FieldsFunc(path, func(c rune) bool { return c == '/' }), "/")
		r.URL.Path, _ = url.PathUnescape(r.URL.RawPath) // EscapedPath is always valid
	}
	h.mux.ServeHTTP(w, r)
}

func (h *handler) handle(pattern string, rt route) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, incoming *http.Request) {
		caller, err := h.Guard.Authenticate(incoming)
		if err != nil {
			respond(w, fail(http.StatusUnauthorized, "%v", err))
			return
		}
		r := &request{handler: h, route: &rt, w: w, http: incoming, caller: caller}
		response := r.run()
		if rt.kind == changes && !r.denied {
			caller.Audit(string(rt.action), rt.op, resource(r.subject), statusOf(response))
		}
		respond(w, response)
	})
}
