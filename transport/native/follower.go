package native

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

const (
	// closeMax bounds the end of a client that did not come about, and the last words of one that did.
	closeMax = 5 * time.Second
	// followWait is how long a node may wait for news before it answers that there are none. It bounds how long
	// a client keeps the routes of a node that is isolated.
	followWait = 3 * time.Second
	// followGrace is how much later than its deadline the answer to FollowRoutes may come.
	followGrace = 5 * time.Second
	// retryWait is the pause before a node is asked again that could not answer.
	retryWait = 100 * time.Millisecond
)

// follower is the actor that keeps a client's routes those of the cluster: it always waits for the news of one node, and links to all.
type follower struct {
	*Client
	rack      string
	ready     func()                     // nil once it was called
	addresses map[protocol.NodeID]string // that the links were told
	asking    uint64                     // FollowRoutes under way; 0: none
	waits     bool                       // for askAgain
	checking  uint64                     // FollowRoutes under way to another node than the home; 0: none
	checked   protocol.NodeID            // that node

	onConnection func(lost error) // may be nil
}

type askAgain struct{}

// Receive implements actors.Actor.
func (f *follower) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *peer.Changed:
		f.changed(ctx, m)
	case *peer.Sought:
		if m.Node == protocol.NoNode {
			why := m.Address + ": " + m.Why
			f.trouble.Store(&why)
		}
	case *protocol.RoutesFollowed:
		if m.ID == f.asking {
			f.asking = 0
			f.followed(ctx, m)
		} else if m.ID == f.checking {
			f.compare(ctx, m)
		}
	case actors.RequestTimedOut:
		if m.ID == f.asking {
			f.asking = 0
			f.later(ctx)
		}
	case askAgain:
		f.waits = false
		f.ask(ctx)
	}
}

// changed takes a node that came or went. The home is kept as long as it is there, and not behind (check); what was asked of one that went is answered by its link.
func (f *follower) changed(ctx *actors.Context, m *peer.Changed) {
	now := *f.known.Load()
	now.linked = maps.Clone(now.linked)
	if delete(now.linked, m.Node); m.Up {
		if now.linked == nil {
			now.linked = map[protocol.NodeID]peer.Identity{}
		}
		now.linked[m.Node] = m.Peer
	} else {
		f.trouble.Store(&m.Why)
	}
	if _, ok := now.linked[now.home]; !ok {
		now.home = protocol.NoNode
		if there := slices.Sorted(maps.Keys(now.linked)); len(there) > 0 {
			now.home = there[ctx.Rand()%uint64(len(there))]
		}
	}
	before := f.known.Swap(&now)
	switch {
	case f.onConnection == nil || f.ready != nil:
	case len(before.linked) > 0 && len(now.linked) == 0:
		f.onConnection(errors.New(m.Why))
	case len(before.linked) == 0 && len(now.linked) > 0:
		f.onConnection(nil)
	}
	f.ask(ctx)
}

func (f *follower) ask(ctx *actors.Context) {
	now := f.known.Load()
	if home, ok := now.router(now.home); ok && f.asking == 0 && !f.waits {
		f.asking = ctx.Request(home, &protocol.FollowRoutes{Known: now.offset, Deadline: ctx.Mono() + followWait, Rack: f.rack}, followWait+followGrace)
	}
}

func (f *follower) later(ctx *actors.Context) {
	if !f.waits {
		f.waits = true
		ctx.After(retryWait, askAgain{})
	}
}

func (f *follower) followed(ctx *actors.Context, m *protocol.RoutesFollowed) {
	if m.Failed() {
		f.check(ctx)
		f.later(ctx)
		return
	}
	before := f.known.Load()
	if f.known.Store(before.learn(m)); m.Offset <= before.offset {
		f.check(ctx)
	}
	f.link(m.Nodes)
	if f.ready != nil {
		f.ready()
		f.ready = nil
	}
	f.ask(ctx)
}

// check asks another node whether there really is no news: a home that is cut off from the others hears none.
func (f *follower) check(ctx *actors.Context) {
	now := f.known.Load()
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(now.linked)), func(n protocol.NodeID) bool { return n == now.home })
	if len(others) > 0 {
		f.checked = others[ctx.Rand()%uint64(len(others))]
		to, _ := now.router(f.checked)
		f.checking = ctx.Request(to, &protocol.FollowRoutes{Known: now.offset, Deadline: ctx.Mono(), Rack: f.rack}, followGrace)
	}
}

// compare makes that node the home if it knows more.
func (f *follower) compare(ctx *actors.Context, m *protocol.RoutesFollowed) {
	f.checking = 0
	now := *f.known.Load()
	if _, linked := now.linked[f.checked]; linked && !m.Failed() && m.Offset > now.offset {
		now.home, f.asking = f.checked, 0
		f.known.Store(&now)
		f.followed(ctx, m)
	}
}

// link keeps links to the nodes there are.
func (f *follower) link(nodes []protocol.RouteNode) {
	gone := maps.Clone(f.addresses)
	for _, n := range nodes {
		delete(gone, n.Node)
		if n.Address != "" && f.addresses[n.Node] != n.Address {
			f.addresses[n.Node] = n.Address
			f.links.Connect(n.Node, n.Address)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(gone)) {
		delete(f.addresses, node)
		f.links.Disconnect(node)
	}
}
