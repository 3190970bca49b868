package cloudhttp

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// stallGuard cancels a request that makes no progress. A deadline for the whole request would either end slow
// transfers or be too long for a dead connection. Bytes count as sent once the kernel has accepted them.
type stallGuard struct {
	next  http.RoundTripper
	limit time.Duration
}

// GuardStalls returns a transport that cancels a request after limit without progress.
func GuardStalls(next http.RoundTripper, limit time.Duration) http.RoundTripper {
	return stallGuard{next, limit}
}

// RoundTrip implements http.RoundTripper.
func (g stallGuard) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	t := &transfer{ctx: ctx, cancel: cancel, limit: g.limit, upload: r.Body}
	t.timer = time.AfterFunc(g.limit, func() { cancel(fmt.Errorf("no progress for %v", g.limit)) })
	r = r.WithContext(ctx)
	if r.Body != nil {
		r.Body = requestBody{t, r.Body}
	}
	response, err := g.next.RoundTrip(r)
	t.endUpload()
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		cancel(nil)
		return nil, err
	}
	response.Body = responseBody{t, response.Body}
	return response, nil
}

// transfer is one request with its response.
type transfer struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	limit  time.Duration

	mu     sync.Mutex
	upload io.Reader // nil after endUpload
}

// endUpload returns the request's data to the caller. net/http could otherwise still read it after an early response
// or a cancellation, when the caller already reuses the memory.
func (t *transfer) endUpload() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.upload = nil
	t.timer.Stop()
}

type requestBody struct {
	*transfer
	io.Closer
}

// Read implements io.Reader.
func (b requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.upload == nil {
		return 0, io.EOF
	}
	b.timer.Reset(b.limit)
	return b.upload.Read(p)
}

type responseBody struct {
	*transfer
	body io.ReadCloser
}

// Read implements io.Reader. The time between calls does not count: the caller may pause.
func (b responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.limit)
	n, err := b.body.Read(p)
	b.timer.Stop()
	if err != nil && err != io.EOF {
		err = cmp.Or(context.Cause(b.ctx), err)
	}
	return n, err
}

// Close implements io.Closer.
func (b responseBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
