package node

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
)

// ErrNoClientSecret means that a port for applications would bypass the node's security settings.
var ErrNoClientSecret = errors.New("with SASL, TLS, an authorizer or peer.secret, native clients need " +
	"peer.client.secret")

// applicationPort is a loopback port for native clients only. Unlike peer.listeners it is not in the metadata.
type applicationPort struct {
	mu     sync.Mutex
	router actors.PID  // zero before ServeApplications
	links  *peer.Links // nil unless the port is open

	routers []actors.PID // router and that of the Kafka listeners, once they exist
}

// ServeApplications opens a loopback port for native clients on a started node, and returns its address. Port 0 picks
// a free one. Nodes cannot connect to it. others are the cluster's nodes in this process, whose ports clients discover.
// After an error it may be called again with another port.
func (n *Node) ServeApplications(port uint16, others ...*Node) (address string, err error) {
	s, p := n.settings, &n.applications
	secured := slices.ContainsFunc(s.Listeners, func(l config.Listener) bool {
		return l.Authenticates() || l.Encrypts()
	})
	if s.Peer.Clients == "" && (secured || s.Rights != nil || s.Peer.Secret != "") {
		return "", ErrNoClientSecret
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links != nil {
		return "", errors.New("applications are already served at " + p.links.Address())
	}
	if p.router.IsZero() {
		terms, nodes := n.applicationTerms(), append([]*Node{n}, others...)
		terms.Address = func(id protocol.NodeID) string { return applicationAddress(nodes, id) }
		p.router, err = n.addApplicationRouter("local-applications", terms)
		if err != nil {
			return "", err
		}
	}
	p.links, err = peer.ListenForApplications(n.system, peer.Config{
		Self: n.self, Clients: s.Peer.Clients, Address: fmt.Sprint("127.0.0.1:", port), Net: n.env.Net,
		Table: protocol.Table(), Metrics: &peer.Metrics{}, Applications: p.router,
		Door: door{n, kafka.NewDoor(n.server, n.bounds.admission, n.bounds.memory)},
	})
	if err != nil {
		return "", err
	}
	return p.links.Address(), nil
}

// serveSwitched returns kafka.ListenerConfig.Native.
func (n *Node) serveSwitched() (func(*peer.Switched), error) {
	if !n.settings.Bool("native.clients.enable") {
		return nil, nil
	}
	n.applications.mu.Lock()
	defer n.applications.mu.Unlock()
	router, err := n.addApplicationRouter("listener-applications", n.applicationTerms())
	if err != nil {
		return nil, err
	}
	return peer.ServeSwitched(n.system, n.self, router)
}

// addApplicationRouter spawns a router on a running node. The caller holds applications.mu.
func (n *Node) addApplicationRouter(name string, terms *native.Terms) (actors.PID, error) {
	terms.AutoCreate = n.autoCreatesTopics
	router, err := n.spawnApplicationRouter(name, terms)
	if err != nil {
		return actors.PID{}, err
	}
	n.applications.routers = append(n.applications.routers, router)
	n.system.Send(router, native.ImageChanged{Image: n.images.Load()})
	return router, nil
}

func (n *Node) autoCreatesTopics() bool { return n.apiSettings().AutoCreateTopicsEnable }

// applicationAddress is a node's port for applications, or the empty string if it has none among nodes.
func applicationAddress(nodes []*Node, id protocol.NodeID) string {
	i := slices.IndexFunc(nodes, func(n *Node) bool { return n.id.node == id })
	if i < 0 {
		return ""
	}
	p := &nodes[i].applications
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links == nil {
		return ""
	}
	return p.links.Address()
}

func (n *Node) notifyApplications(delta image.Delta) {
	p := &n.applications
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, router := range p.routers {
		n.system.Send(router, native.ImageChanged{Image: n.images.Load(), Delta: delta})
	}
}

func (p *applicationPort) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	links := p.links
	p.links = nil
	if links == nil {
		return nil
	}
	return links.Close()
}

func (n *Node) applicationTerms() *native.Terms {
	return &native.Terms{
		Principal: n.settings.String("peer.client.principal"), Policy: n.settings.Rights, Image: n.images.Load,
		Usage: n.server.Usage, Audit: n.audit.sink, Incidents: n.incidents.Add, Traffic: n.server.Traffic(),
		Denied: func() { n.server.Metrics.Denied.Add(1) }, Throttled: n.server.Metrics.Throttle,
	}
}

// spawnApplicationRouter spawns a router with a reader of its own. Listeners that open later announce its features.
func (n *Node) spawnApplicationRouter(name string, terms *native.Terms) (actors.PID, error) {
	if !slices.Contains(n.self.Features, native.FeatureExtended) {
		n.self.Features = append(n.self.Features, native.FeatureExtended)
	}
	reader := partition.NewReader(n.table)
	reader.Name = name + "-reader"
	reads, err := n.system.Spawn(reader)
	if err != nil {
		return actors.PID{}, err
	}
	rackAware := n.settings.String("replica.selector.class") == config.RackAwareSelector
	return n.system.Spawn(native.NewRouter(name, outside{(*routes)(n), reads}, rackAware, terms))
}
