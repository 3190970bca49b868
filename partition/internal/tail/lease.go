package tail

import "sync"

// Lease keeps the bytes [From, To) of a file valid until Release, even if they are evicted. Evicted memory is outside
// the budget, so a lease lasts for one copy or one system call, and never waits for a client.
type Lease struct {
	From, To int64
	// Parts are the bytes in order. The holder may reslice the elements.
	Parts [][]byte

	chunks []*chunk
}

var leases = sync.Pool{New: func() any { return new(Lease) }}

// CopyTo copies the bytes to the beginning of dst, which has room for them.
func (l *Lease) CopyTo(dst []byte) {
	for _, part := range l.Parts {
		copy(dst, part)
		dst = dst[len(part):]
	}
}

// Release ends the lease.
func (l *Lease) Release() {
	for _, c := range l.chunks {
		c.release()
	}
	clear(l.chunks)
	clear(l.Parts)
	l.chunks, l.Parts = l.chunks[:0], l.Parts[:0]
	leases.Put(l)
}
