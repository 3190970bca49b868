package native

import (
	"fmt"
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
	fail         func(error)      // ends Connect; may be nil
	bootstrap    bootstrap
	outage       outage
	warnings     warnings

	authenticates bool // with SASL
	refresh       bool // ask for all routes: the groups of a new token may see other topics
}

type askAgain struct{}

// Receive implements actors.Actor.
func (f *follower) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *peer.Changed:
		f.changed(ctx, m)
	case *peer.Dialed:
		f.dialed(ctx, m)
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
	}
	if _, ok := now.linked[now.home]; !ok {
		now.home = protocol.NoNode
		if there := slices.Sorted(maps.Keys(now.linked)); len(there) > 0 {
			now.home = there[ctx.Rand()%uint64(len(there))]
		}
	}
	f.known.Store(&now)
	if m.Up {
		f.connected(ctx, m)
	}
	f.ask(ctx)
}

func (f *follower) connected(ctx *actors.Context, m *peer.Changed) {
	if f.outage.end() {
		ctx.Logger().Info("connected to the cluster again", "broker", m.Node)
		f.notify(nil)
	}
}

// dialed reports an attempt that failed: to Connect, as an outage, or as a warning.
func (f *follower) dialed(ctx *actors.Context, m *peer.Dialed) {
	if f.dialer != nil {
		f.dialer.note(m)
	}
	if f.ready != nil && f.fail != nil {
		if fatal := f.bootstrap.dialed(m); fatal != nil {
			f.fail(fmt.Errorf("%w to %w", errCannotConnect, causeOf(fatal)))
			return
		}
	}
	if m.Err == nil {
		f.refresh = f.authenticates
		return
	}
	cause := causeOf(m)
	f.trouble.Store(&cause)
	due := f.warnings.due(m, ctx.Mono())
	alone := f.ready == nil && len(f.known.Load().linked) == 0
	switch {
	case alone && !m.Seeking && m.Lane == peer.Control && f.outage.failed(m):
		ctx.Logger().Warn("no connection to any broker; retrying", "error", cause)
		f.notify(cause)
	case due:
		ctx.Logger().Warn("cannot connect to a broker; retrying", "error", cause)
	}
}

func (f *follower) notify(lost error) {
	if f.onConnection != nil {
		f.onConnection(lost)
	}
}

func (f *follower) ask(ctx *actors.Context) {
	now := f.known.Load()
	if home, ok := now.router(now.home); ok && f.asking == 0 && !f.waits {
		m := &protocol.FollowRoutes{Known: now.offset, Deadline: ctx.Mono() + followWait, Rack: f.rack}
		if f.refresh {
			m.Known, f.refresh = -1, false
		}
		f.asking = ctx.Request(home, m, followWait+followGrace)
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
	f.link(ctx, m.Nodes)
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
func (f *follower) link(ctx *actors.Context, nodes []protocol.RouteNode) {
	gone := maps.Clone(f.addresses)
	for _, n := range nodes {
		delete(gone, n.Node)
		if n.Address == "" || f.addresses[n.Node] == n.Address {
			continue
		}
		f.addresses[n.Node] = n.Address
		if n.Address == noAddress {
			ctx.Logger().Warn("a broker lacks the client's listener: its partitions are unavailable", "broker", n.Node)
		} else {
			f.links.Connect(n.Node, n.Address)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(gone)) {
		delete(f.addresses, node)
		f.links.Disconnect(node)
	}
}
