// Package socket does to the TCP sockets of Kafka clients what package net does not offer. It knows no protocol.
//
// A connection carries at most one socket buffer per round trip, so a fixed size is too small for some link. The kernel
// sizes a buffer by the link (autotuning) until the application sets a size. It may choose several MiB, which count
// towards the memory limit of a cgroup, so this package bounds what autotuned buffers hold.
package socket

import (
	"net"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// checkInterval is the number of bytes read between two checks of a receive buffer. The kernel grows the buffer in
// proportion to what was read in a round trip.
const checkInterval = 32 << 10

// Growth charges a budget for the part of an autotuned receive buffer that exceeds a base size. Once the budget refuses
// an increase, the socket keeps a fixed size. The zero value does nothing. For one goroutine.
type Growth struct {
	tcp       *net.TCPConn // nil once the size is fixed
	budget    *wire.Memory
	base      int // bytes, as for SetReadBuffer
	charged   int // bytes of kernel memory
	unchecked int // bytes read since the last check
}

// BoundGrowth starts the accounting for a socket whose receive buffer size has not been set. Release ends it.
func BoundGrowth(tcp *net.TCPConn, base int, budget *wire.Memory) Growth {
	g := Growth{tcp: tcp, budget: budget, base: base}
	g.check()
	return g
}

// Received notes that n bytes were read from the socket.
func (g *Growth) Received(n int) {
	if g.tcp == nil {
		return
	}
	g.unchecked += n
	if g.unchecked >= checkInterval {
		g.check()
	}
}

// Release returns what the socket has taken from the budget.
func (g *Growth) Release() { g.charge(0) }

func (g *Growth) check() {
	g.unchecked = 0
	granted := g.charged
	excess, known := g.excess()
	g.charge(excess)
	if known && (excess <= granted || g.budget.Over() <= 0) {
		return
	}
	_ = g.tcp.SetReadBuffer(g.base + granted/overhead)
	excess, _ = g.excess() // less than granted if net.core.rmem_max is lower
	g.charge(excess)
	g.tcp = nil
}

// overhead is the factor by which Linux multiplies a requested buffer size. Source: socket(7).
const overhead = 2

// excess is the kernel memory that the buffer may use beyond its base size.
func (g *Growth) excess() (bytes int, known bool) {
	size, known := receiveBufferSize(g.tcp)
	return max(0, size-overhead*g.base), known
}

// charge sets the socket's share of the budget.
func (g *Growth) charge(bytes int) {
	switch {
	case bytes > g.charged:
		g.budget.Take(int64(bytes - g.charged))
	case bytes < g.charged:
		g.budget.Give(int64(g.charged - bytes))
	}
	g.charged = bytes
}
