package tail

import (
	"sort"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// Buffer is the end of one file. One goroutine at a time calls Append, and one at a time Written or Reset. Reset must
// not run beside Append. Any goroutine may call the other methods.
type Buffer struct {
	account *Account

	// The rest is guarded by the pool's lock.
	// Invariant: start <= written <= end <= filling.
	start, written, end int64
	filling             int64 // the end after the Append that is copying its bytes
	// Invariant: chunks are adjacent and cover [start, filling). Exactly the first cached ones are in the pool's cache.
	chunks []*chunk
	cached int
}

// Bounds are the positions in the drawing of the package comment.
type Bounds struct{ Start, Written, End int64 }

// RoundDown returns the block boundary at or before pos.
func RoundDown(pos int64) int64 { return pos / env.BlockSize * env.BlockSize }

// RoundUp returns the block boundary at or after pos.
func RoundUp(pos int64) int64 { return RoundDown(pos + env.BlockSize - 1) }

// NewBuffer returns an empty buffer for a file of size bytes.
func (a *Account) NewBuffer(size int64) *Buffer {
	return &Buffer{account: a, start: size, written: size, end: size, filling: size}
}

// Bounds returns what the buffer holds now.
func (b *Buffer) Bounds() Bounds {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return Bounds{Start: b.start, Written: b.written, End: b.end}
}

// Append copies batches of total bytes to the position at, which must be the end.
func (b *Buffer) Append(at int64, batches []record.Batch, total int64) {
	space := b.extend(at, total)
	parts := space.Parts
	for _, batch := range batches {
		for len(batch) > 0 {
			n := copy(parts[0], batch)
			batch, parts[0] = batch[n:], parts[0][n:]
			if len(parts[0]) == 0 {
				parts = parts[1:]
			}
		}
	}
	invariant.Check(len(parts) == 0, "an append is shorter than announced")
	space.Release()

	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	b.account.appended.Add(RoundUp(b.filling) - RoundUp(b.end))
	b.end = b.filling
}

// extend returns dirty memory for the next bytes.
func (b *Buffer) extend(at, bytes int64) *Lease {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if at != b.end {
		invariant.Check(false, "an append at %d to a tail that ends at %d", at, b.end)
	}
	b.filling = at + bytes
	covered := RoundDown(at)
	if n := len(b.chunks); n > 0 {
		last := b.chunks[n-1]
		covered = last.end()
		if b.cached == n && covered > at {
			p.unlink(last)
			b.cached--
			b.account.dirty.Add(last.size())
		}
	}
	for covered < b.filling {
		c := p.allocate(max(bytes*3/2, (b.end-b.written)/2, (b.end-b.start)/4))
		c.pos, c.owner = covered, b
		b.chunks = append(b.chunks, c)
		b.account.dirty.Add(c.size())
		covered = c.end()
	}
	return b.lease(at, b.filling)
}

// Written notes that the file has the bytes before pos, at a monotonic time. They stay cached.
func (b *Buffer) Written(pos int64, now time.Duration) {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	b.settle(pos, now)
	p.shrink()
}

func (b *Buffer) settle(pos int64, now time.Duration) {
	if pos < b.written || pos > b.end {
		invariant.Check(false, "written up to %d, outside the unwritten bytes [%d, %d)", pos, b.written, b.end)
	}
	b.account.settled.Add(RoundUp(pos) - RoundUp(b.written))
	b.written = pos
	for _, c := range b.chunks[b.cached:] {
		if min(c.end(), b.filling) > pos {
			break
		}
		c.cachedAt = now
		b.account.pool.link(c)
		b.account.dirty.Add(-c.size())
		b.cached++
	}
}

// Evict frees the cached chunks that hold none of the last keep written bytes.
func (b *Buffer) Evict(keep int64) {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	b.evict(keep)
}

func (b *Buffer) evict(keep int64) {
	for b.cached > 0 && min(b.chunks[0].end(), b.written) <= b.written-keep {
		b.account.pool.evict(b.chunks[0])
	}
}

// Reset discards everything, also what is unwritten. The file now has size bytes.
func (b *Buffer) Reset(size int64) {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	b.settle(b.end, 0)
	b.evict(0)
	invariant.Check(len(b.chunks) == 0, "a tail is reset during an append")
	b.start, b.written, b.end, b.filling = size, size, size, size
}

// Lease returns the part of [from, to) that is in memory. The file has the bytes between from and Lease.From.
func (b *Buffer) Lease(from, to int64) *Lease {
	p := b.account.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	from = min(max(from, b.start), to)
	return b.lease(from, max(from, min(to, b.end)))
}

func (b *Buffer) lease(from, to int64) *Lease {
	l := leases.Get().(*Lease)
	l.From, l.To = from, to
	i := sort.Search(len(b.chunks), func(i int) bool { return b.chunks[i].end() > from })
	for ; from < to; i++ {
		c := b.chunks[i]
		c.refs.Add(1)
		l.chunks = append(l.chunks, c)
		l.Parts = append(l.Parts, c.bytes[from-c.pos:min(to, c.end())-c.pos])
		from = c.end()
	}
	return l
}
