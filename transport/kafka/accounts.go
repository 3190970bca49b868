package kafka

import (
	"net/netip"
	"sync"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// accounts are those of the addresses that have connections to one port. Safe on any goroutine.
type accounts struct {
	memory *wire.Memory // of the port

	mu sync.Mutex
	of map[netip.Prefix]*account // guarded by mu
}

// account is what the connections of one address use.
type account struct {
	memory *wire.Memory
	conns  int   // guarded by the mu of accounts
	turn   int64 // guarded by the mu of Replies: when it had its last one
}

// newAccounts gives a port its share of the memory of a node.
func newAccounts(node *wire.Memory) *accounts {
	return &accounts{memory: node.Share(), of: map[netip.Prefix]*account{}}
}

// join counts one more connection of peer and returns what its address uses.
func (all *accounts) join(peer netip.Addr) *account {
	all.mu.Lock()
	defer all.mu.Unlock()
	network := networkOf(peer)
	a := all.of[network]
	if a == nil {
		a = &account{memory: all.memory.Share()}
		all.of[network] = a
	}
	a.conns++
	return a
}

func (all *accounts) leave(peer netip.Addr) {
	all.mu.Lock()
	defer all.mu.Unlock()
	network := networkOf(peer)
	if a := all.of[network]; a != nil {
		if a.conns--; a.conns == 0 {
			delete(all.of, network)
		}
	}
}
