package peer

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// A name is looked up again and again, because a headless service lists nodes as they start. The pause doubles.
const (
	lookupPauseMin = 500 * time.Millisecond
	lookupPauseMax = 10 * time.Second
	lookupTimeout  = 10 * time.Second
	// resolvedMax bounds the addresses of one name that are dialed. The nodes found there know the others.
	resolvedMax = 64
)

// resolver is an env.Net that can list the addresses behind a name: see osenv.TCP.Resolve.
type resolver interface {
	Resolve(address string, limit time.Duration, done func(addresses []string))
}

type (
	lookUp   struct{}
	resolved struct {
		unasked
		addresses []string
	}
	// linkFailed tells the hub that a link has no connection to its node at an address.
	linkFailed struct {
		node    protocol.NodeID
		address string
	}
	// located is an address at which a node has just authenticated. The hub passes it on to the links to that node.
	located struct{ connect }
)

// seek starts the search for the nodes at an address.
func (h *hub) seek(ctx *actors.Context, m seek) {
	spawnSeeker(ctx, h.Config, ctx.Self(), m)
	named := !addressOf(m.address).IsValid() && hostOf(m.address) != "localhost"
	if r, ok := h.Net.(resolver); ok && named && !m.once && !h.Self.Client {
		n := &nameWatcher{config: h.Config, net: r, hub: ctx.Self(), name: m.address, seekers: map[string]actors.PID{}}
		ctx.Spawn(actors.Spec{New: func() actors.Actor { return n }})
	}
}

func spawnSeeker(ctx *actors.Context, c *Config, hub actors.PID, m seek) actors.PID {
	l := newLink(c, protocol.NoNode, m.address, Control, &gauges{})
	l.hub, l.once = hub, m.once
	return ctx.Spawn(actors.Spec{New: func() actors.Actor { return l }})
}

// located links a node, or offers its links the address. Without that, nodes that all return at new addresses would
// dial the old ones forever: changing the metadata takes a quorum.
func (h *hub) located(ctx *actors.Context, m located) {
	r := (*h.links.routes.Load())[m.node]
	if r == nil {
		h.connect(ctx, m.connect)
		return
	}
	for _, pid := range r.lane {
		ctx.Send(pid, m)
	}
}

// linkFailed redirects the links to a node that is connected to this one and advertises another address. All admitted
// sessions of a node belong to one process, so any of them will do.
func (h *hub) linkFailed(ctx *actors.Context, m linkFailed) {
	if (*h.links.routes.Load())[m.node] == nil {
		return
	}
	for _, g := range h.sessions {
		if g.admitted && g.peer.Node == m.node && g.peer.Reached != "" && g.peer.Reached != m.address {
			h.located(ctx, located{connect{node: m.node, address: g.peer.Reached}})
			return
		}
	}
}

// nameWatcher seeks a node at each address of a name that has several. Dialing the name reaches only the first.
type nameWatcher struct {
	config  *Config
	net     resolver
	hub     actors.PID
	name    string // host:port
	pause   time.Duration
	seekers map[string]actors.PID // by address; one that has found its node has stopped
}

// Receive implements actors.Actor.
func (n *nameWatcher) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started, lookUp:
		sys, self := ctx.System(), ctx.Self()
		n.net.Resolve(n.name, lookupTimeout, func(found []string) { sys.Send(self, resolved{addresses: found}) })
	case resolved:
		if len(m.addresses) > 1 {
			n.update(ctx, m.addresses[:min(len(m.addresses), resolvedMax)])
		}
		n.pause = min(max(2*n.pause, lookupPauseMin), lookupPauseMax)
		ctx.After(n.pause, lookUp{})
	}
}

func (n *nameWatcher) update(ctx *actors.Context, addresses []string) {
	for _, address := range slices.Sorted(maps.Keys(n.seekers)) {
		if !slices.Contains(addresses, address) {
			ctx.Stop(n.seekers[address])
			delete(n.seekers, address)
		}
	}
	for _, address := range addresses {
		if n.seekers[address].IsZero() {
			n.seekers[address] = spawnSeeker(ctx, n.config, n.hub, seek{address: address})
		}
	}
}
