package node

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/transport/kafka"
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
	return isolated || r.node.blocked() || r.node.images.Outdated()
}

// Redirect implements api.Isolation.
func (r *redirects) Redirect(host netip.Addr, clientID string, stalled bool) bool {
	if r.node.images.Outdated() {
		return true
	}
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
	if n.images.Outdated() {
		return errors.New("a hung disk keeps this broker from applying metadata; other brokers lead its partitions")
	}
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
		return errors.New("all actor workers are blocked; check the CPU and memory of the machine")
	}
	return nil
}

// spawnMonitor starts the actor that measures the node's progress. The address of the controller actor must be set.
func (n *Node) spawnMonitor() (actors.PID, error) {
	c := cluster.MonitorConfig{
		Node: n.id.node, Images: n.images, Controller: n.control, DisconnectClients: n.disconnectClients,
	}
	for _, d := range n.dirs {
		dir := cluster.MonitoredDir{Path: d.path, FS: d.fs, Metadata: d == n.metadata}
		if slices.Contains(n.logDirs(), d) {
			dir.Meter = &d.meter
		}
		c.Dirs = append(c.Dirs, dir)
	}
	if n.links != nil {
		c.Peers, c.Traffic, c.AbandonRequests = n.links, n.links.traffic, n.links.abandonRequests
	}
	return n.system.Spawn(cluster.NewMonitor(c))
}

func (n *Node) disconnectClients() { n.eachListener((*kafka.Listener).DisconnectClients) }

func (n *Node) disconnectRevoked() { n.eachListener((*kafka.Listener).DisconnectRevoked) }

func (n *Node) eachListener(do func(*kafka.Listener)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.kafka {
		do(l)
	}
}

// checkDisks makes a node unready while one of its directories is stalled.
func (n *Node) checkDisks() error {
	for _, s := range n.images.Progress().Symptoms {
		if s.Node == n.id.node && s.Kind == protocol.DiskStalled {
			return errors.New(s.String() + "; check the disk and the kernel log")
		}
	}
	return nil
}

// checkProgress names a demotion or a symptom that leaves the node ready.
func (n *Node) checkProgress() error {
	d, demoted := n.images.Load().Demotion(n.id.node)
	if demoted {
		return fmt.Errorf("demoted, because %s; run 'troupe cluster health'", d.Reason)
	}
	for _, s := range n.images.Progress().Symptoms {
		if s.Node == n.id.node && s.Kind != protocol.DiskStalled {
			return errors.New(s.String())
		}
	}
	return nil
}
