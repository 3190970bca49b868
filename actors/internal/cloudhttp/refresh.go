package cloudhttp

import (
	"context"
	"sync"
	"time"
)

const (
	// FetchTimeout bounds a Fetch.
	FetchTimeout   = 10 * time.Second
	rereadInterval = time.Minute      // for keys without an expiry time, which may be rotated in their file
	refreshBackoff = 10 * time.Second // after a failure, while the old keys are valid
)

// Cache refreshes credentials in the background before they expire. minio-go's own cache holds a lock while
// it fetches, which blocks requests regardless of their contexts, and drops valid keys if a refresh fails.
type Cache[T any] struct {
	life   context.Context
	cancel context.CancelFunc
	fetch  Fetch[T]
	static bool

	mu        sync.Mutex
	keys      T
	expiry    time.Time
	usable    bool
	refreshAt time.Time
	running   *refresh
}

type refresh struct {
	done    chan struct{}
	failure *Error // set before done is closed
}

// Fetch obtains credentials. expiry is zero if they have none. One goroutine calls it at a time.
type Fetch[T any] func(context.Context) (keys T, expiry time.Time, failure *Error)

// NewCache fetches nothing yet. static says that fetch always returns the same.
func NewCache[T any](fetch Fetch[T], static bool) *Cache[T] {
	life, cancel := context.WithCancel(context.Background())
	return &Cache[T]{life: life, cancel: cancel, fetch: fetch, static: static}
}

// Close cancels a refresh.
func (c *Cache[T]) Close() { c.cancel() }

// Ensure returns nil once Value returns valid keys.
func (c *Cache[T]) Ensure(ctx context.Context) error {
	c.mu.Lock()
	now := time.Now()
	valid := c.usable && (c.expiry.IsZero() || now.Before(c.expiry))
	if c.running == nil && (!valid || !c.static && now.After(c.refreshAt)) {
		c.running = &refresh{done: make(chan struct{})}
		go c.refresh(c.running)
	}
	running := c.running
	c.mu.Unlock()
	if valid {
		return nil
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(2 * FetchTimeout): // a profile's credential_process cannot be cancelled
		return &Error{Transient: true, Text: "timed out waiting for credentials"}
	case <-running.done:
	}
	if running.failure != nil {
		return running.failure
	}
	return nil
}

func (c *Cache[T]) refresh(r *refresh) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(c.life, FetchTimeout)
	defer cancel()
	keys, expiry, failure := c.fetch(ctx)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running, r.failure = nil, failure
	wait := refreshBackoff
	if failure == nil {
		c.keys, c.expiry, c.usable, wait = keys, expiry, true, rereadInterval
		if !expiry.IsZero() {
			wait = time.Until(expiry) / 5 * 4
		}
	}
	c.refreshAt = time.Now().Add(wait)
}

// Invalidate makes the next request wait for a refresh. It reports whether that can yield other keys.
func (c *Cache[T]) Invalidate() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.usable || c.static {
		return false
	}
	c.usable = false
	return true
}

// Value returns the latest keys.
func (c *Cache[T]) Value() T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keys
}
