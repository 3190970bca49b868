// Package buffer pools the buffers that carry records between sockets and files. Zeroing and garbage-collecting new
// ones would cost as much as the transfer itself.
//
// A Buffer is returned to its pool exactly once, by the Release that takes its references to zero; under the build tag "invariants" its bytes are
// overwritten then, so that a view that outlived it is seen. One without an Account that is never released is simply collected.
package buffer

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/invariant"
)

// Buffers come in sizes 2^k and 1.5*2^k bytes, so that one wastes at most a third. Larger ones are not pooled.
const (
	SizeMin    = 4 << 10 // bytes
	PooledMax  = 8 << 20 // bytes
	classFirst = 12      // log2 of SizeMin
	classes    = 2*(23-classFirst) + 1
)

var pools [classes]sync.Pool

// Buffer is a pooled block of bytes with a reference count. It starts with one reference. Retain and Release are safe on any
// goroutine; the bytes are not: whoever fills them does so before handing out views.
type Buffer struct {
	bytes   []byte
	refs    atomic.Int32
	class   int8    // -1: not pooled
	account Account // may be nil
}

// Account keeps count of the bytes that are lent.
type Account interface {
	Take(bytes int64)
	Give(bytes int64)
}

// Get returns a buffer of at least size bytes, holding one reference. Its bytes are not zeroed. It counts for the account, which may be nil, until it is released.
func Get(size int, account Account) (b *Buffer) {
	class, capacity := classOf(size)
	if account != nil {
		account.Take(int64(capacity))
	}
	if class >= 0 {
		b, _ = pools[class].Get().(*Buffer)
	}
	if b == nil {
		b = &Buffer{bytes: make([]byte, capacity), class: int8(class)}
	}
	b.account = account
	b.refs.Store(1)
	return b
}

// classOf is the smallest size class that holds size bytes: 2^k is class 2(k-12), 1.5*2^(k-1) the odd one before it.
func classOf(size int) (class, capacity int) {
	if size <= SizeMin {
		return 0, SizeMin
	}
	if size > PooledMax {
		return -1, size
	}
	k := bits.Len(uint(size - 1)) // 2^(k-1) < size <= 2^k
	if half := 3 << (k - 2); size <= half {
		return 2*(k-classFirst) - 1, half
	}
	return 2 * (k - classFirst), 1 << k
}

// Bytes is the whole buffer. A view of it is valid while its holder holds a reference.
func (b *Buffer) Bytes() []byte { return b.bytes }

// Sibling is Get for the account of b. The caller holds a reference to b.
func (b *Buffer) Sibling(size int) *Buffer { return Get(size, b.account) }

// Alone reports whether the caller holds the only reference; then nobody can add one behind its back.
func (b *Buffer) Alone() bool { return b.refs.Load() == 1 }

// Retain adds a reference for one more holder.
func (b *Buffer) Retain() {
	if n := b.refs.Add(1); n <= 1 {
		invariant.Check(false, "a released buffer was retained: %d references", n)
	}
}

// Release gives up one reference; the last one returns the buffer to its pool.
func (b *Buffer) Release() {
	n := b.refs.Add(-1)
	if n > 0 {
		return
	}
	if n < 0 {
		invariant.Check(false, "a buffer was released too often: %d references", n)
	}
	if invariant.Enabled {
		poison(b.bytes)
	}
	account := b.account
	b.account = nil
	if b.class >= 0 {
		pools[b.class].Put(b)
	}
	if account != nil {
		account.Give(int64(len(b.bytes)))
	}
}

func poison(b []byte) {
	b[0] = 0xdd
	for n := 1; n < len(b); n *= 2 { // a simulation spends a third of its time here if it goes byte by byte
		copy(b[n:], b[:n])
	}
}
