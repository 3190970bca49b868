package httpd

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/internal/profiles"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

const (
	headerTimeout = 5 * time.Second // for the head of a request; a profile itself may take longer
	headerBytes   = 16 << 10
	answerTimeout = time.Minute // or who does not read keeps others from their scrapes; a profile adds its own time
)

// Options are what a Server shows.
type Options struct {
	// Conditions are what readiness consists of, in the order in which they are shown.
	Conditions []Condition
	// CaughtUp returns nil if the node has caught up with its cluster, for /readyz/in-sync; nil means always.
	CaughtUp func(context.Context) error
	// Metrics serves /metrics; nil means not found.
	Metrics http.Handler
	// Node is the value of /debug/node; nil means not found.
	Node func() any
	// Pages are shown at /debug by their names: text as it is, all else as JSON.
	Pages map[string]func() any
	// Loggers are shown and set at /debug/log-level; nil means not found.
	Loggers api.Loggers
	// Logger hears of broken connections; nil means silence.
	Logger *slog.Logger
	// Protected has this machine alone see metrics: protected.mode.
	Protected bool
	// Audit hears of changes; nil: there is no trail.
	Audit audit.Sink
}

// Server answers on one or more listeners.
type Server struct {
	options Options
	http    *http.Server
	started atomic.Bool // ready at least once

	caughtUp atomic.Bool // at least once
}

// New makes a server that listens nowhere yet.
func New(o Options) *Server {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{options: o}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { text(w, http.StatusOK, "ok\n") })
	mux.HandleFunc("GET /readyz", s.readyz)
	mux.HandleFunc("GET /readyz/in-sync", s.inSync)
	mux.HandleFunc("GET /startupz", s.startupz)
	if o.Metrics != nil {
		mux.Handle("GET /metrics", s.reachable(o.Metrics))
	}
	if o.Node != nil {
		mux.HandleFunc("GET /debug/node", httpserver.OnlyLocal(s.page(o.Node)))
	}
	for name, page := range o.Pages {
		mux.HandleFunc("GET /debug/"+name, httpserver.OnlyLocal(s.page(page)))
	}
	if o.Loggers != nil {
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			mux.HandleFunc(method+" /debug/log-level", httpserver.OnlyLocal(s.logLevels))
		}
	}
	mux.HandleFunc("GET /debug/pprof/", httpserver.OnlyLocal(profiles.Index))
	mux.HandleFunc("GET /debug/pprof/cmdline", httpserver.OnlyLocal(cmdline))
	mux.HandleFunc("GET /debug/pprof/profile", httpserver.OnlyLocal(profiles.Profile))
	mux.HandleFunc("GET /debug/pprof/symbol", httpserver.OnlyLocal(profiles.Symbol))
	mux.HandleFunc("GET /debug/pprof/trace", httpserver.OnlyLocal(profiles.Trace))
	mux.HandleFunc("GET /{$}", index)
	s.http = httpserver.New(mux, o.Logger)
	s.http.ReadHeaderTimeout, s.http.MaxHeaderBytes, s.http.WriteTimeout = headerTimeout, headerBytes, answerTimeout
	return s
}

// Serve answers on l, which it owns from now on, until Close. It returns nil after Close.
func (s *Server) Serve(l net.Listener) error {
	if err := httpserver.Serve(s.http, l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Close stops listening and waits for answers under way until ctx ends.
func (s *Server) Close(ctx context.Context) error {
	return httpserver.Shutdown(ctx, s.http)
}

// reachable serves what names topics and groups to whom it is meant for: there is no authentication.
func (s *Server) reachable(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
		remote, err := netip.ParseAddrPort(r.RemoteAddr)
		if s.options.Protected && (err != nil || !wire.SameMachine(local, net.TCPAddrFromAddrPort(remote))) {
			text(w, http.StatusForbidden, "available only from this machine because protected.mode is on: start the broker with --open to expose topic and group names to anyone who can reach this port\n")
			return
		}
		h.ServeHTTP(w, r)
	})
}

func (s *Server) page(of func() any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := of()
		if plain, ok := v.(string); ok {
			text(w, http.StatusOK, plain)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		if err := enc.Encode(v); err != nil {
			s.options.Logger.Debug("writing "+r.URL.Path, slog.Any("error", err))
		}
	}
}

func index(w http.ResponseWriter, _ *http.Request) {
	text(w, http.StatusOK, "troupe\n\n/livez\n/readyz?verbose\n/readyz/in-sync\n/startupz\n/metrics\n/debug/node\n"+
		"/debug/settings\n/debug/metadata\n/debug/partitions\n/debug/mailboxes\n/debug/log\n"+
		"/debug/log-level\n/debug/pprof/\n")
}

func text(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	w.Write([]byte(body))
}
