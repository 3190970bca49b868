package tail

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// A chunk has chunkMin bytes times a power of two, so that a slow partition holds little, and a fast one is
// written in few pieces.
const (
	chunkMin = env.BlockSize
	chunkMax = 256 << 10
)

// cacheTime is how long written bytes stay cached at most, and spareTime how long empty huge pages are kept.
const (
	cacheTime = 30 * time.Second
	spareTime = 10 * time.Second
)

// Pool is the memory budget of a node. Any goroutine may use it.
type Pool struct {
	limit int64
	arena arena

	// mu also guards the pool's buffers, because an append to one evicts from another. No bytes are copied under it.
	mu sync.Mutex
	// held is the size of all chunks. Invariant: held <= limit, or the cache is empty.
	held int64
	// cache is the sentinel of the ring of cached chunks; cache.next is the oldest.
	cache chunk
}

// chunk is the part of a file from pos on.
type chunk struct {
	bytes []byte
	pos   int64 // a multiple of env.BlockSize
	owner *Buffer

	// The bytes are those of heap or, if that is nil, of extent. They are freed with the last reference: the owner has
	// one, and so has each Lease.
	heap   *buffer.Buffer
	extent extent
	refs   atomic.Int32

	// These are set while the chunk is cached.
	prev, next *chunk
	cachedAt   time.Duration // monotonic
}

func (c *chunk) size() int64 { return int64(len(c.bytes)) }
func (c *chunk) end() int64  { return c.pos + c.size() }

func (c *chunk) release() {
	switch {
	case c.refs.Add(-1) > 0:
	case c.heap != nil:
		c.heap.Release()
	default:
		c.owner.account.pool.arena.give(c.extent)
	}
}

// NewPool returns a budget of limit bytes. It allocates nothing in advance. pages may be nil.
func NewPool(limit int64, pages env.HugePages) *Pool {
	p := &Pool{limit: limit, arena: arena{pages: pages, slabsMax: int(limit/slabBytes) + 1}}
	p.cache.prev, p.cache.next = &p.cache, &p.cache
	return p
}

// Held returns the bytes of all chunks, dirty or cached.
func (p *Pool) Held() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held
}

// Expire frees the memory that has not been needed for a while, given the monotonic time. It reports whether the pool
// still has any, and so needs another call.
func (p *Pool) Expire(now time.Duration) (more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.cache.next != &p.cache && now-p.cache.next.cachedAt >= cacheTime {
		p.evict(p.cache.next)
	}
	return p.arena.shrink(now, spareTime) || p.held > 0
}

// allocate returns the largest chunk of at most wanted bytes, or the smallest there is.
func (p *Pool) allocate(wanted int64) *chunk {
	size := int64(chunkMin)
	for size < chunkMax && 2*size <= wanted {
		size *= 2
	}
	p.held += size
	p.shrink()
	c := &chunk{}
	c.refs.Store(1)
	c.bytes, c.extent = p.arena.take(size)
	if c.bytes == nil {
		c.heap = buffer.Get(int(size), nil) // the runtime aligns these sizes to a block
		c.bytes = c.heap.Bytes()
	}
	return c
}

// shrink evicts until the pool is within its limit, or only dirty chunks are left.
func (p *Pool) shrink() {
	for p.held > p.limit && p.cache.next != &p.cache {
		p.evict(p.cache.next)
	}
}

// evict frees a cached chunk. Its memory is reused once no Lease has it.
func (p *Pool) evict(c *chunk) {
	b := c.owner
	invariant.Check(b.cached > 0 && b.chunks[0] == c, "a chunk is evicted that is dirty, or not the oldest of its file")
	p.unlink(c)
	b.start = min(c.end(), b.end)
	b.cached--
	b.chunks[0] = nil
	b.chunks = b.chunks[1:]
	if len(b.chunks) == 0 {
		b.chunks = nil
	}
	p.held -= c.size()
	c.release()
}

func (p *Pool) link(c *chunk) {
	c.prev, c.next = p.cache.prev, &p.cache
	c.prev.next, c.next.prev = c, c
}

func (p *Pool) unlink(c *chunk) {
	c.prev.next, c.next.prev = c.next, c.prev
	c.prev, c.next = nil, nil
}
