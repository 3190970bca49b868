package node

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

// An isolated node cannot tell a network partition, in which its clients must leave, from the power loss of the other
// nodes, in which it must keep serving. Its clients can: a stalled one is redirected for redirectFor; if it comes
// back it has found no other leader and is served. That repeats, as clients may share a name.
const (
	redirectFor   = 10 * time.Second
	redirectEvery = 30 * time.Second
	// redirectedMax bounds the clients that are remembered. Further ones share one schedule.
	redirectedMax = 100_000
)

type redirectedClient struct {
	host netip.Addr
	id   uint64 // hash of client.id
}

// redirects is the schedule of each client. It implements api.Isolation.
type redirects struct {
	node      *Node
	mu        sync.Mutex
	isolation uint64                             // that began belongs to
	began     map[redirectedClient]time.Duration // monotonic
}

// Isolated implements api.Isolation.
func (r *redirects) Isolated() bool {
	_, isolated := r.node.images.Isolation()
	return isolated || r.node.blocked()
}

// Redirect implements api.Isolation.
func (r *redirects) Redirect(host netip.Addr, clientID string, stalled bool) bool {
	client, now := redirectedClient{host, xxhash.Sum64String(clientID)}, r.node.env.Clock.Mono()
	r.mu.Lock()
	defer r.mu.Unlock()
	if isolation, _ := r.node.images.Isolation(); r.isolation != isolation || r.began == nil {
		r.isolation, r.began = isolation, map[redirectedClient]time.Duration{}
	}
	if _, known := r.began[client]; !known && len(r.began) >= redirectedMax {
		client = redirectedClient{}
	}
	began, known := r.began[client]
	if stalled && (!known || now-began >= redirectEvery) {
		r.began[client] = now
		return true
	}
	return known && now-began < redirectFor
}

// checkIsolation makes an isolated node unready.
func (n *Node) checkIsolation() error {
	if _, isolated := n.images.Isolation(); isolated {
		return errors.New("isolated from the controller, other brokers may lead its partitions; " +
			"run 'troupe cluster health' against another broker")
	}
	return nil
}

// blocked reports that no actor has run for so long that the controller has fenced this node, if there are others. The
// node cannot learn of that, because its heartbeats and its metadata depend on actors too.
func (n *Node) blocked() bool {
	const sessionTimeoutMin = 100 * time.Millisecond // spares requests the lookup of the setting
	d := n.system.Blocked()
	return d > sessionTimeoutMin && d > n.settings.Duration("broker.session.timeout.ms")
}

// checkBlocked makes a blocked node unready.
func (n *Node) checkBlocked() error {
	if n.blocked() {
		return errors.New("all actor workers are blocked, usually in writes to a hung disk; check the log directories")
	}
	return nil
}
