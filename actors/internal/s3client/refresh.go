package s3client

import (
	"context"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	fetchTimeout   = 10 * time.Second
	rereadInterval = time.Minute      // for keys without an expiry time, which may be rotated in their file
	refreshBackoff = 10 * time.Second // after a failure, while the old keys are valid
)

// credentialCache refreshes credentials in the background before they expire. minio-go's own cache holds a lock while
// it fetches, which blocks requests regardless of their contexts, and drops valid keys if a refresh fails.
type credentialCache struct {
	life   context.Context
	source *credentialSource

	mu        sync.Mutex
	keys      credentials.Value
	usable    bool
	refreshAt time.Time
	running   *refresh
}

type refresh struct {
	done    chan struct{}
	failure *Error // set before done is closed
}

func newCredentialCache(life context.Context, source *credentialSource) *credentialCache {
	return &credentialCache{life: life, source: source}
}

// ensure returns nil once value returns valid keys.
func (c *credentialCache) ensure(ctx context.Context) error {
	c.mu.Lock()
	now := time.Now()
	valid := c.usable && (c.keys.Expiration.IsZero() || now.Before(c.keys.Expiration))
	if c.running == nil && (!valid || !c.source.static() && now.After(c.refreshAt)) {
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
	case <-time.After(2 * fetchTimeout): // a profile's credential_process cannot be cancelled
		return &Error{Transient: true, text: "timed out waiting for AWS credentials"}
	case <-running.done:
	}
	if running.failure != nil {
		return running.failure
	}
	return nil
}

func (c *credentialCache) refresh(r *refresh) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(c.life, fetchTimeout)
	defer cancel()
	keys, failure := c.source.fetch(ctx)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running, r.failure = nil, failure
	wait := refreshBackoff
	if failure == nil {
		c.keys, c.usable, wait = keys, true, rereadInterval
		if !keys.Expiration.IsZero() {
			wait = time.Until(keys.Expiration) / 5 * 4
		}
	}
	c.refreshAt = time.Now().Add(wait)
}

// invalidate makes the next request wait for a refresh. It reports whether that can yield other keys.
func (c *credentialCache) invalidate() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.usable || c.source.static() {
		return false
	}
	c.usable = false
	return true
}

func (c *credentialCache) value() credentials.Value {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keys
}

// cachedProvider hands the cached keys to minio-go, which serializes the calls.
type cachedProvider struct {
	cache  *credentialCache
	served credentials.Value
}

// Retrieve implements credentials.Provider.
func (p *cachedProvider) Retrieve() (credentials.Value, error) {
	p.served = p.cache.value()
	return p.served, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *cachedProvider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

// IsExpired implements credentials.Provider.
func (p *cachedProvider) IsExpired() bool { return p.served != p.cache.value() }
