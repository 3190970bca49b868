package httpserver

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// firstRequestTime is how long after its accept a connection may send its first request to a stopping server.
const firstRequestTime = time.Second

// drainer is the handler of a server from New. It knows the connections that have yet to send a request, which
// http.Server.Shutdown would close without a response. Clients retry that only on a reused connection.
type drainer struct {
	next             http.Handler
	firstRequestTime time.Duration

	mu        sync.Mutex
	stopping  bool
	listeners []net.Listener
	pending   sync.WaitGroup // the accept loops, and their connections until the first request
}

type firstRequestKey struct{}

// accepted is for http.Server.ConnContext.
func (d *drainer) accepted(ctx context.Context, _ net.Conn) context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.listeners) == 0 { // the caller does not use Serve
		return ctx
	}
	d.pending.Add(1)
	done := sync.OnceFunc(d.pending.Done)
	time.AfterFunc(d.firstRequestTime, done)
	return context.WithValue(ctx, firstRequestKey{}, done)
}

func (d *drainer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if done, ok := r.Context().Value(firstRequestKey{}).(func()); ok {
		done()
	}
	d.next.ServeHTTP(w, r)
}

// Serve is s.Serve, and lets Shutdown respond to the first request of a connection that was just accepted.
func Serve(s *http.Server, l net.Listener) error {
	d, ok := s.Handler.(*drainer)
	if !ok {
		return s.Serve(l)
	}
	if !d.add(l) {
		_ = l.Close()
		return http.ErrServerClosed
	}
	defer d.pending.Done()
	err := s.Serve(l)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopping {
		return http.ErrServerClosed
	}
	return err
}

func (d *drainer) add(l net.Listener) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopping {
		return false
	}
	d.listeners = append(d.listeners, l)
	d.pending.Add(1)
	return true
}

// drain closes the listeners and waits for the first requests, until ctx ends.
func (d *drainer) drain(ctx context.Context) {
	d.mu.Lock()
	d.stopping = true
	listeners := d.listeners
	d.mu.Unlock()
	for _, l := range listeners {
		_ = l.Close()
	}
	done := make(chan struct{})
	go func() {
		d.pending.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}
