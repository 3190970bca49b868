package peer

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Config is what the links of a node are made of. It is not changed after Listen.
type Config struct {
	Self    Identity     // Self.Address is the address of the actor system
	Secret  string       // the same on all nodes of a cluster; empty: anybody may say to be one. A client has none
	Address string       // host:port to listen at; port 0 picks a free one; empty: a client, at which nobody calls
	Net     env.Net      // carries the bytes; with TLS if that is wanted
	Table   *codec.Table // the messages that may cross
	// Routers are the actors that other nodes may send to, by the name that Identity.Router takes. Nobody else can be reached from outside.
	Routers map[string]actors.PID
	// Unproved, if not nil, is told of each node that connects with a wrong secret. It must not block.
	Unproved func(from netip.Addr)
	// Subscriber, if any, hears of every Changed and Sought.
	Subscriber actors.PID
	Metrics    *Metrics
	// Accepted are further secrets that other nodes may connect with; the empty string accepts those without one.
	Accepted []string

	applications actors.PID   // the router of switched connections; it gets FromApplication
	requests     *codec.Table // what sessions decode; nil: all of Table
}

// Links are all links of a node, and its port for other nodes.
type Links struct {
	sys      *actors.System
	hub      actors.PID
	listener env.Listener          // nil: a client's
	lanes    map[reflect.Type]Lane // of messages that do not take Control
	routes   atomic.Pointer[routes]
}

// routes are the links by node. A table is never changed.
type routes map[protocol.NodeID]*route

type route struct {
	address string
	lane    [lanes]actors.PID
	gauge   [lanes]*gauges
}

// Listen opens the port for other nodes and begins to carry messages to them. It is called once for a system, before anything is sent abroad.
func Listen(sys *actors.System, c Config) (*Links, error) {
	if at := c.Self.Address(); sys.Address() != at {
		return nil, fmt.Errorf("the actor system has the address %q, its node %q", sys.Address(), at)
	}
	l := &Links{sys: sys, lanes: lanesOf(c.Table)}
	l.routes.Store(&routes{})
	h := &hub{Config: &c, links: l, sessions: map[string]*guest{}, lines: map[End]*logLine{}}
	var err error
	if l.hub, err = sys.Spawn(actors.Spec{Name: "peers", New: func() actors.Actor { return h }}); err != nil {
		return nil, err
	}
	if c.Address != "" {
		if l.listener, err = c.Net.Listen(c.Address, func(conn env.Conn) { sys.Send(l.hub, &opened{conn: conn}) }); err != nil {
			sys.Stop(l.hub)
			return nil, fmt.Errorf("listening for other nodes: %w: check peer.listeners", err)
		}
	}
	sys.Carry(l.carrier)
	return l, nil
}

// lanesOf finds the messages of the bulk lane: those that carry records, and those that are answered by them.
func lanesOf(table *codec.Table) map[reflect.Type]Lane {
	out := map[reflect.Type]Lane{}
	for _, e := range table.Entries() {
		_, large := e.Message.(actors.Sized)
		if r, ok := e.Message.(actors.Refusable); ok && !large {
			_, answer := r.Refused(actors.RefusedLost)
			_, large = answer.(actors.Sized)
		}
		if large {
			out[reflect.TypeOf(e.Message)] = Bulk
		}
	}
	return out
}

// carrier is the actor that brings a message to another node. See actors.System.Carry.
func (l *Links) carrier(to actors.PID, msg any) actors.PID {
	if node, ok := nodeOf(to.Address()); ok {
		if r := (*l.routes.Load())[node]; r != nil {
			return r.lane[l.lanes[reflect.TypeOf(msg)]]
		}
	}
	return actors.PID{}
}

// Actor is the parent of all that carry messages: who outlives the other actors of the system brings their last words across.
func (l *Links) Actor() actors.PID { return l.hub }

// Address is where other nodes reach this one.
func (l *Links) Address() string { return l.listener.Address() }

// Connect keeps a link to a node from now on: it is dialed until it answers, and again whenever the link ends. Called again it changes the
// address, at once if there is no link.
func (l *Links) Connect(node protocol.NodeID, address string) {
	l.sys.Send(l.hub, connect{node: node, address: address})
}

// Seek finds out which node is at an address, for as long as it takes, and keeps a link to it from then on. Nothing comes of the node's own address.
// A node seeks at every address of a name that has several.
func (l *Links) Seek(address string) { l.sys.Send(l.hub, seek{address: address}) }

// Look is Seek with one attempt, of which nobody hears if it fails: for addresses that may be wrong.
func (l *Links) Look(address string) { l.sys.Send(l.hub, seek{address: address, once: true}) }

// Disconnect ends the link to a node.
func (l *Links) Disconnect(node protocol.NodeID) { l.sys.Send(l.hub, disconnect{node}) }

// Prune ends the link to a node unless that node is connected to this one. Such a node needs the link in return, and
// nothing would create it again while its connection lasts.
func (l *Links) Prune(node protocol.NodeID) { l.sys.Send(l.hub, prune{node}) }

// Close ends all links and closes the port. What is unanswered is refused.
func (l *Links) Close() error {
	l.sys.Stop(l.hub)
	if l.listener == nil {
		return nil
	}
	return l.listener.Close()
}

// Stats describes every lane of every link, by node.
func (l *Links) Stats() (out []Stats) {
	table := *l.routes.Load()
	for _, node := range slices.Sorted(maps.Keys(table)) {
		for lane, g := range table[node].gauge {
			out = append(out, g.stats(node, Lane(lane)))
		}
	}
	return out
}

type (
	connect struct {
		unasked // as all addresses are: the connections of strangers may fill a mailbox, and nobody says it again
		node    protocol.NodeID
		address string
	}
	disconnect struct{ node protocol.NodeID }
	prune      struct{ node protocol.NodeID }
	seek       struct {
		unasked
		address string
		once    bool
	}
	// found is a node that came by itself and can be reached.
	found struct{ connect } // without an address: nowhere
)

// greetingsMax bounds the connections that have not said yet whose they are. The next one takes the place of another: see lobby.
const greetingsMax = 128

// hub is the parent of the links and sessions of a node: it knows who is there.
type hub struct {
	*Config
	links    *Links
	lobby    lobby
	sessions map[string]*guest // by id of the actor
	lines    map[End]*logLine
	closing  []*closingLink // at most one per node
}

// closingLink is a control lane that was told to stop. The next link to its node waits until it has: otherwise the
// subscriber could hear that the new link is up, then that the old one is down, and consider the node unreachable.
type closingLink struct {
	pid  actors.PID
	node protocol.NodeID
	next *connect // nil: no new link is wanted
}

// guest is a session as the hub knows it.
type guest struct {
	pid      actors.PID
	host     string // it connected from
	admitted bool
	peer     Identity
	lane     Lane
	tab      *tab   // of an application
	login    *Login // nil unless it came by a Kafka listener
	// A session is let in when those have ended in whose place it comes: behind counts them, and successor is who waits for this one.
	behind    int
	successor *guest
}

// Receive implements actors.Actor.
func (h *hub) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case connect:
		h.connect(ctx, m)
	case seek:
		h.seek(ctx, m)
	case located:
		h.located(ctx, m)
	case linkFailed:
		h.linkFailed(ctx, m)
	case found:
		h.found(ctx, m.connect)
	case disconnect:
		h.disconnect(ctx, m.node)
	case abandon:
		h.abandon(ctx)
	case prune:
		h.prune(ctx, m.node)
	case *opened:
		h.accept(ctx, m.conn, m.switched)
	case authenticated:
		h.authenticated(ctx, m)
	case claim:
		h.claimed(ctx, m)
	case turnedDown:
		if h.log(ctx, m); m.why.End == EndedSecret && h.Unproved != nil {
			h.Unproved(addressOf(m.remote))
		}
	case actors.Terminated:
		h.linkClosed(ctx, m.Who)
		if g := h.sessions[m.Who.ID()]; g != nil {
			delete(h.sessions, m.Who.ID())
			h.lobby.leave(g)
			g.tab.settle()
			h.ended(ctx, g)
		}
	}
}

// found links a node that came by itself, unless it is linked or cannot be reached.
func (h *hub) found(ctx *actors.Context, m connect) {
	if m.address != "" && (*h.links.routes.Load())[m.node] == nil {
		h.connect(ctx, m)
	}
}

// postpone sets what follows the closing link to a node, and reports whether there is such a link.
func (h *hub) postpone(node protocol.NodeID, next *connect) bool {
	i := slices.IndexFunc(h.closing, func(c *closingLink) bool { return c.node == node })
	if i >= 0 {
		h.closing[i].next = next
	}
	return i >= 0
}

// linkClosed starts the link, if any, that waited for the end of an actor.
func (h *hub) linkClosed(ctx *actors.Context, pid actors.PID) {
	if i := slices.IndexFunc(h.closing, func(c *closingLink) bool { return c.pid.Equal(pid) }); i >= 0 {
		next := h.closing[i].next
		if h.closing = slices.Delete(h.closing, i, i+1); next != nil {
			h.connect(ctx, *next)
		}
	}
}

func (h *hub) connect(ctx *actors.Context, m connect) {
	if h.postpone(m.node, &m) {
		return
	}
	table := *h.links.routes.Load()
	if r := table[m.node]; r != nil {
		for _, pid := range r.lane {
			ctx.Send(pid, moved{address: m.address})
		}
		return
	}
	r := &route{address: m.address}
	for lane := range lanes {
		g := &gauges{}
		r.gauge[lane] = g
		l := newLink(h.Config, m.node, m.address, lane, g)
		l.hub = ctx.Self()
		r.lane[lane] = ctx.Spawn(actors.Spec{New: func() actors.Actor { return l }})
	}
	table = maps.Clone(table)
	table[m.node] = r
	h.links.routes.Store(&table)
}

func (h *hub) prune(ctx *actors.Context, node protocol.NodeID) {
	for _, g := range h.sessions {
		if g.admitted && g.peer.Node == node {
			return
		}
	}
	h.disconnect(ctx, node)
}

func (h *hub) disconnect(ctx *actors.Context, node protocol.NodeID) {
	h.postpone(node, nil)
	table := maps.Clone(*h.links.routes.Load())
	if r := table[node]; r != nil {
		h.closing = append(h.closing, &closingLink{pid: r.lane[Control], node: node})
		ctx.Watch(r.lane[Control]) // in case it has already ended
		delete(table, node)
		h.links.routes.Store(&table)
		for _, pid := range r.lane {
			ctx.Stop(pid)
		}
	}
}

// accept begins a session with whoever connected.
func (h *hub) accept(ctx *actors.Context, conn env.Conn, switched *Switched) {
	h.Metrics.Accepted.Add(1)
	if len(h.lobby) == greetingsMax {
		out := h.lobby.crowding()
		h.lobby.leave(out)
		ctx.Send(out.pid, crowdedOut{})
	}
	s := newSession(h.Config, h.links, ctx.Self(), conn)
	s.switched = switched
	pid := ctx.Spawn(actors.Spec{New: func() actors.Actor { return s }})
	g := &guest{pid: pid, host: hostOf(conn.Remote())}
	if switched != nil {
		g.login = switched.Login
		g.tab = &tab{Memory: switched.Memory, MessageMax: switched.MessageMax}
	}
	h.sessions[pid.ID()], h.lobby = g, append(h.lobby, g)
}

// hostOf is an address without its port.
func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// addressOf is that host; zero if the network has no such addresses.
func addressOf(address string) netip.Addr {
	a, _ := netip.ParseAddr(hostOf(address))
	return a.Unmap()
}

// lobby are those who have not said yet whose they are, in the order in which they came. A node is through in a moment; who stays is none, and may not keep
// nodes out.
type lobby []*guest

func (l *lobby) leave(g *guest) {
	if at := slices.Index(*l, g); at >= 0 {
		*l = slices.Delete(*l, at, at+1)
	}
}

// crowding is who goes for the next one: the first of the host that has most of them here.
func (l lobby) crowding() (out *guest) {
	of, most := map[string]int{}, 0
	for _, g := range l {
		of[g.host]++
	}
	for _, g := range l {
		if of[g.host] > most {
			out, most = g, of[g.host]
		}
	}
	return out
}

// claimed lets a node in whose identity is proved, unless admit refuses it. It waits for the end of the sessions in whose place it comes, so
// that what they brought is with its routers before anything that was sent later: a lane is in order whatever becomes of its connections.
func (h *hub) claimed(ctx *actors.Context, m claim) {
	g := h.sessions[m.by.ID()]
	if g == nil || !slices.Contains(h.lobby, g) {
		return // it has to go
	}
	replaced, err := h.admit(ctx, m)
	if err != nil {
		ctx.Send(m.by, admitted{err: err})
		return
	}
	g.admitted, g.peer, g.lane = true, m.peer, m.lane
	h.lobby.leave(g)
	for _, old := range replaced {
		old.successor = g
		ctx.Stop(old.pid)
	}
	if g.behind = len(replaced); g.behind == 0 {
		ctx.Send(m.by, admitted{tab: g.tab})
	}
	h.found(ctx, connect{node: m.peer.Node, address: m.peer.Reached}) // whoever has a link here is answered by one
}

// ended lets in who waited for the end of a session.
func (h *hub) ended(ctx *actors.Context, old *guest) {
	g := old.successor
	if g == nil || h.sessions[g.pid.ID()] != g {
		return
	}
	if g.behind--; g.behind == 0 {
		ctx.Send(g.pid, admitted{tab: g.tab})
	}
}

// admit decides whether a node may come in, given who is there, and in whose place: one that connects anew takes its own. Another process with the
// same directory is the node after a new start, or that of a copy, which must not speak for it: it has to wait until the earlier process is gone.
func (h *hub) admit(ctx *actors.Context, m claim) (replaced []*guest, err error) {
	for _, g := range h.sessionsOf(&m.peer, h.sessions[m.by.ID()].login) {
		switch {
		case g.peer.Directory != m.peer.Directory:
			return nil, &EndError{EndedDuplicate, fmt.Sprintf("node.id %d is in use by a node with a different directory (directory.id %s): give each a unique node.id",
				m.peer.Node, g.peer.Directory)}
		case g.peer.Incarnation != m.peer.Incarnation:
			ctx.Send(g.pid, doubted{})
			err = &EndError{EndedDuplicate, fmt.Sprintf("two processes run with the directory of node %d, or with copies of it (directory.id %s): "+
				"stop one of them; a separate node needs an empty log.dirs and a unique node.id", m.peer.Node, g.peer.Directory)}
		case g.lane == m.lane:
			replaced = append(replaced, g)
		}
	}
	return replaced, err
}

// sessionsOf returns the admitted sessions of a node or client, in a fixed order.
func (h *hub) sessionsOf(id *Identity, login *Login) (there []*guest) {
	for _, g := range h.sessions {
		if g.admitted && g.peer.same(id) && g.login.same(login) {
			there = append(there, g)
		}
	}
	slices.SortFunc(there, func(a, b *guest) int { return cmp.Compare(a.pid.ID(), b.pid.ID()) })
	return there
}

// logInterval is how often the log says that a connection was refused for a reason.
const logInterval = 10 * time.Second

type logLine struct {
	next    time.Duration
	skipped int
}

// log says who was turned down and why, without being filled by one who comes again and again.
func (h *hub) log(ctx *actors.Context, m turnedDown) {
	if m.why.End == EndedSelf { // all nodes are given the same addresses
		return
	}
	line := h.lines[m.why.End]
	if line == nil {
		line = &logLine{}
		h.lines[m.why.End] = line
	}
	if ctx.Mono() < line.next {
		line.skipped++
		return
	}
	ctx.Logger().Warn("refused a connection on peer.listeners",
		"end", m.why.End.String(), "reason", m.why.Reason, "remote", m.remote, "unlogged", line.skipped)
	*line = logLine{next: ctx.Mono() + logInterval}
}

// nonce is what makes a greeting unlike every other.
func nonce(ctx *actors.Context) (out [32]byte) {
	for i := 0; i < len(out); i += 8 {
		binary.BigEndian.PutUint64(out[i:], ctx.Rand())
	}
	return out
}
