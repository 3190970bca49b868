package node

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// publishInterval is how often a node tells of its load at most, and loadUnit what of its free space is worth telling, in bytes.
	publishInterval = 10 * time.Second
	loadUnit        = 1 << 30
	// exchangeWait is how long another node may take to tell what it knows.
	exchangeWait = 2 * time.Second
	// lookPause is between two looks at addresses that only the hints know.
	lookPause = 500 * time.Millisecond
)

// gossip gives the links their hints, and returns the actor that other nodes' gossips speak to, if there is one: a simulated node hears nothing but
// what its test makes up.
func (n *Node) gossip() (router actors.PID, err error) {
	l := n.links
	changed := func() { n.system.Send(l.keeper, hinted{}) }
	switch {
	case n.config.Hints != nil:
		l.hints = n.config.Hints(changed)
		return router, nil
	case n.config.Dispatcher != nil:
		l.hints = membership.Silence{}
		return router, nil
	}
	list, err := membership.Start(membership.Config{
		Self:  membership.Member{Node: n.id.node, Address: n.self.Reached, Rack: n.settings.Rack},
		Links: grapevine{l}, Clock: n.env.Clock, Changed: changed, Logger: n.log,
	})
	if err != nil {
		return router, err
	}
	l.hints = list
	if router, err = n.system.Spawn(actors.Spec{Name: "gossip", New: func() actors.Actor { return &gossip{list: list, load: n.load} }}); err != nil {
		list.Stop()
	}
	return router, err
}

// load is what this node tells others of its load. It asks the file systems.
func (n *Node) load() (l membership.Load) {
	n.table.Each(func(h *partition.Handle) bool {
		if v := h.View(); v.Leader && v.Err == protocol.None {
			l.Led++
		}
		return true
	})
	for _, d := range n.logDirs() {
		if free, _, err := d.fs.Space(); err == nil {
			l.Free += free
		}
	}
	l.Free -= l.Free % loadUnit
	return l
}

// grapevine is the links as gossip uses them. It implements membership.Links.
type grapevine struct{ links *links }

// Send implements membership.Links.
func (g grapevine) Send(to protocol.NodeID, packet []byte) {
	if router := g.links.Router(to, protocol.GossipRouter); !router.IsZero() {
		g.links.system.Send(router, &protocol.GossipPacket{From: g.links.node, Packet: packet})
	}
}

var errUnlinked = errors.New("the node is not connected or does not respond")

// Exchange implements membership.Links.
func (g grapevine) Exchange(to protocol.NodeID, request []byte) ([]byte, error) {
	router := g.links.Router(to, protocol.GossipRouter)
	if router.IsZero() {
		return nil, errUnlinked
	}
	ctx, cancel := context.WithTimeout(context.Background(), exchangeWait)
	defer cancel()
	reply, err := g.links.system.AskWait(ctx, router, &protocol.ExchangeGossip{Known: request})
	if answer, ok := reply.(*protocol.GossipExchanged); ok && len(answer.Known) > 0 {
		return answer.Known, nil
	}
	return nil, errors.Join(errUnlinked, err)
}

// gossip is the actor between the gossip of this node and those of others.
type gossip struct {
	list      *membership.Gossip
	load      func() membership.Load // blocks
	published membership.Load
}

type (
	// meet asks for what a node knows that has just been linked.
	meet struct{ node protocol.NodeID }
	// publish is the timer of the node's load, published what was told of it.
	publish   struct{}
	published struct{ load membership.Load }
)

// Receive implements actors.Actor.
func (g *gossip) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		g.publish(ctx)
	case *protocol.GossipPacket:
		g.list.Deliver(m.From, m.Packet)
	case *protocol.ExchangeGossip:
		sys := ctx.System()
		g.list.Answer(m.Known, func(answer []byte) {
			sys.Send(m.ReplyTo, &protocol.GossipExchanged{Answer: protocol.Answer{ID: m.ID}, Known: answer})
		})
	case meet:
		list := g.list
		ctx.Offload(func() any {
			_ = list.Meet(m.node) // what it knows comes by others, or with the next exchange
			return nil
		})
	case publish:
		g.publish(ctx)
	case published:
		g.published = m.load
		ctx.After(publishInterval, publish{})
	case actors.Stopping:
		g.list.Stop()
	}
}

// publish tells the load if it is another than before.
func (g *gossip) publish(ctx *actors.Context) {
	list, load, last := g.list, g.load, g.published
	ctx.Offload(func() any {
		now := load()
		if now != last {
			list.Publish(now)
		}
		return published{now}
	})
}

// hear looks at the next address that only the hints know. Whoever answers there says who it is, so a wrong hint costs an attempt to connect and
// changes nothing; and one at a time, so many of them cost no more.
func (k *keeper) hear(ctx *actors.Context) {
	if k.peer == nil || k.looking {
		return
	}
	linked := map[protocol.NodeID]bool{k.node: true}
	for _, s := range k.peer.Stats() {
		linked[s.Node] = linked[s.Node] || s.Up
	}
	var next *membership.Member // the first after the one looked at last, or else the first
	for _, m := range k.hints.Members() {
		if n := k.dialed[m.Node]; n != nil && n.Peer == m.Address {
			continue // its link dials that address
		}
		if !linked[m.Node] && m.Address != "" && (next == nil || next.Node <= k.looked && m.Node > k.looked) {
			next = &m
		}
	}
	if next != nil {
		k.looking, k.looked = true, next.Node
		k.peer.Look(next.Address)
		ctx.After(lookPause, lookAgain{})
	}
}
