package wire

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Way is what becomes of packets from one host to another. The zero value is a good cable.
type Way struct {
	Cut   bool          // nothing arrives, and nobody is told
	Loss  float64       // the share that is lost by chance
	Delay time.Duration // of every packet
	Rate  int           // bytes a second; 0 is as fast as it goes
	MTU   int           // larger packets are dropped, and their sender is not told; 0 is no limit
}

// slow reports whether packets wait.
func (w Way) slow() bool { return w.Delay > 0 || w.Rate > 0 }

// Network joins hosts. Host 0 is where the caller and all its processes are that were started nowhere else.
type Network struct {
	Hosts []*Host

	mu    sync.Mutex
	rng   *rand.Rand
	ways  [][]Way
	lanes [][]*lane // of ways that were slow once
	done  chan struct{}
}

// New is a network of host 0 and n others, all joined by good cables. Its error says why this machine can have none.
func New(n int, seed uint64) (*Network, error) {
	if outside != nil {
		return nil, outside
	}
	w := &Network{rng: rand.New(rand.NewPCG(seed, 5)), done: make(chan struct{})}
	for i := range n + 1 {
		h, err := newHost(netip.AddrFrom4([4]byte{10, 77, 0, byte(1 + i)}), i > 0)
		if err != nil {
			w.Close()
			return nil, err
		}
		w.Hosts = append(w.Hosts, h)
		w.ways, w.lanes = append(w.ways, make([]Way, n+1)), append(w.lanes, make([]*lane, n+1))
	}
	for i := range w.Hosts {
		go w.carry(i)
	}
	return w, nil
}

// Close takes the hosts away.
func (w *Network) Close() {
	close(w.done)
	for _, h := range w.Hosts {
		h.unplug()
	}
}

// Set has packets from one host to another go a way from now on.
func (w *Network) Set(from, to int, way Way) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ways[from][to] = way
	if way.slow() && w.lanes[from][to] == nil {
		l := &lane{to: w.Hosts[to].device, queue: make(chan packet, queueMax), done: w.done}
		w.lanes[from][to] = l
		go l.run()
	}
}

// Heal makes every way good again.
func (w *Network) Heal() {
	for from := range w.Hosts {
		for to := range w.Hosts {
			w.Set(from, to, Way{})
		}
	}
}

// carry brings what a host sends where it is addressed to.
func (w *Network) carry(from int) {
	buf := make([]byte, packetMax)
	for {
		n, err := w.Hosts[from].device.Read(buf)
		if err != nil {
			return
		}
		const source, destination, head = 12, 16, 20 // of IPv4
		if n < head || buf[0]>>4 != 4 {
			continue
		}
		to := int(buf[destination+3]) - 1
		if [3]byte(buf[destination:]) == [3]byte(buf[source:]) && to >= 0 && to < len(w.Hosts) {
			w.pass(from, to, buf[:n])
		}
	}
}

func (w *Network) pass(from, to int, p []byte) {
	w.mu.Lock()
	way, l := w.ways[from][to], w.lanes[from][to]
	lost := way.Cut || way.MTU > 0 && len(p) > way.MTU || way.Loss > 0 && w.rng.Float64() < way.Loss
	w.mu.Unlock()
	switch {
	case lost:
	case way.slow():
		l.enqueue(p, way)
	default:
		_, _ = w.Hosts[to].device.Write(p) // a host that takes none has lost it
	}
}
