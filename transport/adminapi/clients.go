package adminapi

import (
	"context"
	"hash/crc32"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/transport/admin"
)

const (
	clientsMax     = 128              // at the limit an unused client is closed; if there is none, the status is 503
	clientIdleMax  = time.Minute      // so a console that nobody uses has no connections and no timers
	verifyInterval = 10 * time.Second // brokers keep a connection open when its password changes
	dialsMax       = 4
)

// clientKey includes the address, so that other hosts cannot test guesses against the pool.
type clientKey struct {
	credentials
	from netip.Addr
}

// pooledClient is closed once it has left the pool and no request uses it.
type pooledClient struct {
	key    clientKey
	client *admin.Client

	requests int         // guarded by the pool's mu
	idle     *time.Timer // likewise

	verifying sync.Mutex
	verified  time.Time
}

// clientPool holds a Kafka client for each active user.
type clientPool struct {
	config admin.Config
	// Each address uses one of these semaphores. The broker delays failed authentications, and blocks an address with
	// too many of them in flight: without this bound, one guesser would get the console's address blocked.
	dialing [dialsMax]chan struct{}

	mu      sync.Mutex
	clients map[clientKey]*pooledClient // nil after close
}

func newClientPool(config admin.Config) *clientPool {
	p := &clientPool{config: config, clients: map[clientKey]*pooledClient{}}
	for i := range p.dialing {
		p.dialing[i] = make(chan struct{}, 1)
	}
	return p
}

// acquire returns a client whose credentials the broker accepted within verifyInterval. Release the result, also
// after an error.
func (p *clientPool) acquire(ctx context.Context, key clientKey) (*pooledClient, error) {
	if c := p.find(key); c != nil {
		return c, p.verify(ctx, c)
	}
	turn := p.dialing[crc32.ChecksumIEEE(key.from.AsSlice())%dialsMax]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c := p.find(key); c != nil {
		return c, p.verify(ctx, c)
	}
	client, err := key.dial(context.WithoutCancel(ctx), p.config) // hanging up does not skip the broker's delay
	if err != nil {
		return nil, err
	}
	c := &pooledClient{key: key, client: client, requests: 1, verified: p.config.Now()}
	return c, p.add(c)
}

func (p *clientPool) find(key clientKey) *pooledClient {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.clients[key]
	if c != nil {
		c.requests++
		c.idle.Reset(clientIdleMax)
	}
	return c
}

func (p *clientPool) add(c *pooledClient) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range p.clients {
		if len(p.clients) >= clientsMax && other.requests == 0 {
			p.removeLocked(other)
		}
	}
	if p.clients == nil || len(p.clients) >= clientsMax {
		return refuse(http.StatusServiceUnavailable, "the console is stopping or has too many users", "try again")
	}
	p.clients[c.key], c.idle = c, time.AfterFunc(clientIdleMax, func() { p.remove(c) })
	return nil
}

// verify authenticates on a new connection when that is due.
func (p *clientPool) verify(ctx context.Context, c *pooledClient) error {
	c.verifying.Lock()
	defer c.verifying.Unlock()
	if c.key.credentials == (credentials{}) || p.config.Now().Sub(c.verified) < verifyInterval {
		return nil
	}
	_, err := c.client.Config().ClientOptions(ctx)
	if err == nil {
		err = ctx.Err() // a cancelled check proves nothing
	}
	if err != nil {
		p.remove(c)
		return signInError(err)
	}
	c.verified = p.config.Now()
	return nil
}

func (p *clientPool) release(c *pooledClient) {
	if c == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c.requests--
	if c.requests == 0 && p.clients[c.key] != c {
		go c.client.Close()
	}
}

func (p *clientPool) remove(c *pooledClient) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removeLocked(c)
}

func (p *clientPool) removeLocked(c *pooledClient) {
	if p.clients[c.key] != c {
		return
	}
	delete(p.clients, c.key)
	c.idle.Stop()
	if c.requests == 0 {
		go c.client.Close()
	}
}

func (p *clientPool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.clients {
		p.removeLocked(c)
	}
	p.clients = nil
}
