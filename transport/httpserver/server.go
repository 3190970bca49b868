// Package httpserver has what troupe's HTTP endpoints share: timeouts, a connection limit, TLS with certificate
// reloading, and a guard that admits only local, same-site requests. Routes and authorization belong to each service.
package httpserver

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// New returns a server with a connection limit, and with timeouts for headers and idle connections. Callers add the
// read and write timeouts that suit their routes. Connection errors are logged at debug level.
func New(h http.Handler, log *slog.Logger) *http.Server {
	s := &http.Server{
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, ConnState: new(Limiter).Changed,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	if h != nil { // nil keeps its meaning in net/http
		d := &drainer{next: h, firstRequestTime: firstRequestTime}
		s.Handler, s.ConnContext = d, d.accepted
	}
	return s
}

// Shutdown stops listening and waits for requests in flight. When ctx ends it closes their connections.
func Shutdown(ctx context.Context, s *http.Server) error {
	if d, ok := s.Handler.(*drainer); ok {
		d.drain(ctx)
	}
	err := s.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = s.Close() // a profile may run for minutes; it is not worth waiting for
	}
	if errors.Is(err, net.ErrClosed) { // drain has closed the listener
		return nil
	}
	return err
}

// Switch is a handler that can be replaced while it serves, so that a service can listen before it is ready.
type Switch struct{ current atomic.Pointer[http.Handler] }

// Set replaces the handler. Call it before the first request.
func (s *Switch) Set(h http.Handler) { s.current.Store(&h) }

func (s *Switch) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	(*s.current.Load()).ServeHTTP(w, r)
}
