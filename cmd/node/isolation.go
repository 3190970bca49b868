package node

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

// An isolated node cannot tell a network partition, in which its clients must leave, from the power loss of the other
// nodes, in which it must keep serving. Its clients can: each is redirected for redirectFor, and one that still comes
// back has found no other leader and is served. That repeats, as the network may change and clients may share a name.
const (
	redirectFor   = 10 * time.Second
	redirectEvery = time.Minute
	// redirectedMax bounds the clients that are remembered. Further ones share one schedule.
	redirectedMax = 100_000
)

type redirectedClient struct {
	host netip.Addr
	id   uint64 // hash of client.id
}

// redirects is the schedule of each client. It is safe for concurrent use.
type redirects struct {
	mu        sync.Mutex
	isolation uint64                             // that began belongs to
	began     map[redirectedClient]time.Duration // monotonic
}

func (r *redirects) due(isolation uint64, client redirectedClient, now time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isolation != isolation {
		r.isolation, r.began = isolation, map[redirectedClient]time.Duration{}
	}
	if _, known := r.began[client]; !known && len(r.began) >= redirectedMax {
		client = redirectedClient{}
	}
	if began, known := r.began[client]; !known || now-began >= redirectEvery {
		r.began[client] = now
	}
	return now-r.began[client] < redirectFor
}

// redirect implements api.Config.Redirect.
func (n *Node) redirect(host netip.Addr, clientID string) bool {
	isolation, isolated := n.images.Isolation()
	if !isolated {
		return false
	}
	return n.redirects.due(isolation, redirectedClient{host, xxhash.Sum64String(clientID)}, n.env.Clock.Mono())
}

// checkIsolation makes an isolated node unready.
func (n *Node) checkIsolation() error {
	if _, isolated := n.images.Isolation(); isolated {
		return errors.New("isolated from the controller, other brokers may lead its partitions; " +
			"run 'troupe cluster health' against another broker")
	}
	return nil
}
