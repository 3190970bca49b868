package native

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/peer"
)

const (
	// followersMax bounds those who wait for news of a node.
	followersMax = 10_000
	// admittingMax bounds the bytes of the batches that are looked at beside the actors, but for the first.
	admittingMax = 64 << 20
)

// NewRouter is an actor of a node that native clients speak to: those of other nodes (protocol.ClientsRouter), or those of other processes, who are held to
// terms. What it takes it gives to whom routes name, who are of this node, but for coordinators. It is told of every image by
// ImageChanged. Only with rackAware are clients sent to replicas in their racks.
func NewRouter(name string, routes client.Routes, rackAware bool, terms *Terms) actors.Spec {
	return actors.Spec{Name: name, Bytes: admittingMax, New: func() actors.Actor {
		return &router{
			routes: routes, rackAware: rackAware, terms: terms, image: image.Empty(),
			followers: map[uint64]following{}, latest: map[string]uint64{}, relayed: map[uint64]relayed{},
			connections: map[string]*connection{}, loads: map[clientKey]*clientLoad{},
		}
	}}
}

// ImageChanged tells a router of the image in force, and what changed with it.
type ImageChanged struct {
	actors.Unrefused // clients would never hear of what changed with it
	Image            *image.Image
	Delta            image.Delta
}

type router struct {
	routes    client.Routes
	rackAware bool
	terms     *Terms
	told      time.Duration // when the log heard last of what they may not; 0: never
	image     *image.Image
	changes   changes
	followers map[uint64]following // by a number of the router's
	order     []uint64             // of the followers, oldest first
	latest    map[string]uint64    // the follower's number by whom it is answered to: a connection has one
	number    uint64
	admitting int // bytes
	looks     actors.Offloads
	relayed   map[uint64]relayed // by the router's own request

	connections map[string]*connection // by the ID of the connection's actor
	loads       map[clientKey]*clientLoad
	forgetAt    time.Duration // of idle loads
}

type (
	// admitted is a batch that was looked at.
	admitted struct {
		*protocol.Produce
		by    *caller
		bytes int
		took  time.Duration
		fault protocol.Fault
	}
	// following is who waits for news.
	following struct {
		*protocol.FollowRoutes
		by    *caller
		timer actors.TimerID
	}
	followDue struct{ number uint64 }
)

// Receive implements actors.Actor.
func (r *router) Receive(ctx *actors.Context, msg any) {
	var by *caller
	if m, ok := msg.(*peer.FromApplication); ok {
		msg, by = m.Question, newCaller(r.terms, m)
		r.noteRequest(ctx, msg, by)
		if r.overLimit(ctx, m.Question, by) {
			return
		}
		defer r.charge(ctx, by, ctx.System().Clock().Mono())
		if r.deny(ctx, msg, by) {
			return
		}
		if reason := invalidRequest(msg); reason != "" {
			fail(ctx, msg, protocol.Fault{Code: protocol.InvalidRequest, Reason: reason})
			return
		}
		by.correct(ctx.Mono(), msg)
	}
	switch m := msg.(type) {
	case *protocol.Produce:
		r.admit(ctx, m, by)
	case *admitted:
		r.produce(ctx, m)
	case *protocol.FetchRecords:
		r.fetch(ctx, m, by)
	case *protocol.FindOffset:
		r.findOffset(ctx, m, by)
	case *protocol.ExplainTopic:
		r.explainTopic(ctx, m)
	case *protocol.HeartbeatShare:
		r.heartbeatShare(ctx, m, by)
	case *protocol.ShareFetch:
		r.shareFetch(ctx, m, by)
	case response:
		r.respond(ctx, m)
	case actors.RequestTimedOut:
		r.endRelay(m.ID)
	case actors.Terminated:
		r.noteClosed(m.Who)
	case held:
		ctx.Send(m.to, m.answer)
	case *protocol.HeartbeatConsumer:
		r.coordinate(ctx, m.GroupID, m, &m.Head, by)
	case *protocol.HeartbeatStreams:
		r.heartbeatStreams(ctx, m)
	case *protocol.CreateTopics:
		r.create(ctx, m, by)
	case *protocol.DeleteRecords:
		r.purge(ctx, m, by)
	case *protocol.FetchOffsets:
		r.coordinate(ctx, m.GroupID, m, &m.Head, by)
	case *protocol.CommitOffsets:
		r.coordinate(ctx, m.GroupID, m, &m.Head, by)
	case *protocol.InitTransactions:
		r.transact(ctx, m.TransactionalID, m, &m.Head, by)
	case *protocol.EndTransaction:
		r.transact(ctx, m.TransactionalID, m, &m.Head, by)
	case *protocol.TakeProducerID:
		ctx.Send(r.routes.ProducerIDs(), m)
	case *protocol.FollowRoutes:
		r.follow(ctx, following{FollowRoutes: m, by: by})
	case ImageChanged:
		r.changed(ctx, m)
	case followDue:
		if f, ok := r.followers[m.number]; ok {
			defer r.charge(ctx, f.by, ctx.System().Clock().Mono())
			r.tell(ctx, m.number, f)
		}
	case actors.Refusable:
		ctx.Send(m.Refused(actors.RefusedUnknown))
	}
}

// meteredRoutes limit the decompression for each client.
type meteredRoutes interface {
	AdmitFrom(client netip.Addr, m *protocol.Produce, now time.Time) ([]byte, protocol.Fault)
	UnpackingOf(client netip.Addr) record.Unpacking
}

// admit has a batch looked at beside the actors, as connections do for theirs. A client has one batch of a partition under way, so that none
// overtakes. What only coordinators may say is refused.
func (r *router) admit(ctx *actors.Context, m *protocol.Produce, by *caller) {
	switch {
	case m.Internal:
		refuse(ctx, m, protocol.Fault{Code: protocol.InvalidRequest, Reason: "only coordinators can write transaction markers"})
		return
	case r.admitting > 0 && r.admitting+len(m.Batch) > admittingMax:
		ctx.Send(m.Refused(actors.RefusedOverload))
		return
	case by.hold(ctx, protocol.QuotaProduce, m, m.Deadline), by.hold(ctx, protocol.QuotaRequests, m, m.Deadline):
		return
	}
	by.use(ctx, protocol.QuotaProduce, float64(len(m.Batch)))
	m.TransactionVersion, m.Beside = 2, nil // it counts in transactions alone, which partitions join by themselves
	a, now, clock := &admitted{Produce: m, by: by, bytes: len(m.Batch)}, ctx.Now(), ctx.System().Clock()
	r.admitting += a.bytes
	r.looks.Run(ctx, func() any {
		began := clock.Mono()
		if routes, ok := r.routes.(meteredRoutes); ok && by != nil {
			a.Batch, a.fault = routes.AdmitFrom(by.address, m, now)
		} else {
			a.Batch, a.fault = r.routes.Admit(m.Partition, m.Batch, now)
		}
		a.took = clock.Mono() - began
		if !a.fault.Failed() && record.Batch(a.Batch).IsTransactional() != (m.TransactionalID != "") {
			a.fault = protocol.Fault{Code: protocol.InvalidTxnState, Reason: "a transactional batch requires a transactional id, and other batches must not have one"}
		}
		return a
	})
}

func (r *router) produce(ctx *actors.Context, a *admitted) {
	r.admitting -= a.bytes
	r.looks.Done(ctx)
	a.by.use(ctx, protocol.QuotaRequests, 100*a.took.Seconds())
	if !a.fault.Failed() {
		var leader actors.PID
		if leader, a.fault.Code = r.routes.Leader(a.Partition); a.fault.Code == protocol.None {
			if c := r.connections[a.ReplyTo.ID()]; c != nil && a.by != nil {
				a.Churning = a.by.Traffic.Churning(a.by.requester().Client, &c.producer, a.Batch)
			}
			r.relay(ctx, leader, a.Produce, &a.Head, a.by)
			return
		}
	}
	if a.by != nil {
		a.by.noteFault(ctx, r.summarize(a.Produce), a.fault)
	}
	refuse(ctx, a.Produce, a.fault)
}

func refuse(ctx *actors.Context, m *protocol.Produce, f protocol.Fault) {
	to, answer := m.Refused(actors.RefusedUnknown)
	answer.(*protocol.Produced).Fault = f
	ctx.Send(to, answer)
}

func (r *router) coordinate(ctx *actors.Context, group string, m peer.Question, head *protocol.Head, by *caller) {
	shard, code := r.routes.Coordinator(group)
	if code != protocol.None {
		ctx.Send(m.Refused(actors.RefusedUnknown)) // who asks comes back
		return
	}
	r.relay(ctx, shard, m, head, by)
}

func (r *router) transact(ctx *actors.Context, id string, m peer.Question, head *protocol.Head, by *caller) {
	shard, code := r.routes.Transactions(id)
	if code != protocol.None || id == "" {
		ctx.Send(m.Refused(actors.RefusedUnknown))
		return
	}
	r.relay(ctx, shard, m, head, by)
}

// follow answers at once what is news to who asks, and else with the next image. Who asks again is answered what it asked before: nobody takes the place
// of all others.
func (r *router) follow(ctx *actors.Context, m following) {
	if before := r.latest[m.ReplyTo.ID()]; before != 0 {
		r.tell(ctx, before, r.followers[before])
	}
	if len(r.followers) >= followersMax {
		ctx.Send(m.Refused(actors.RefusedOverload))
		return
	}
	r.number++
	r.order = append(r.order, r.number)
	if m.Known < r.image.MetadataOffset {
		r.tell(ctx, r.number, m)
		return
	}
	m.timer = ctx.After(max(0, m.Deadline-ctx.Mono()), followDue{r.number})
	r.followers[r.number], r.latest[m.ReplyTo.ID()] = m, r.number
}

func (r *router) changed(ctx *actors.Context, m ImageChanged) {
	r.image = m.Image
	r.changes.add(m.Image.MetadataOffset, &m.Delta)
	for _, n := range slices.Clone(r.order) {
		if f := r.followers[n]; f.Known < r.image.MetadataOffset {
			r.tell(ctx, n, f)
		}
	}
}

// tell answers a follower. One that knows more than this node is told what this one knows once it has waited in vain: it may have known another
// cluster.
func (r *router) tell(ctx *actors.Context, number uint64, m following) {
	ctx.Cancel(m.timer)
	delete(r.followers, number)
	delete(r.latest, m.ReplyTo.ID())
	i, _ := slices.BinarySearch(r.order, number)
	r.order = slices.Delete(r.order, i, i+1)
	if r.image.MetadataOffset < 0 {
		ctx.Send(m.Refused(actors.RefusedUnknown))
		return
	}
	rack := m.Rack
	if !r.rackAware {
		rack = ""
	}
	out := &protocol.RoutesFollowed{Answer: protocol.Answer{ID: m.ID}, Offset: r.image.MetadataOffset}
	for _, n := range r.image.Nodes() {
		address := n.Peer
		if m.by != nil {
			address = cmp.Or(m.by.advertised(n.ID), noAddress)
		}
		out.Nodes = append(out.Nodes, protocol.RouteNode{Node: n.ID, Address: address})
	}
	ids, ok := r.changes.since(m.Known)
	if out.Whole = !ok || m.Known > out.Offset; out.Whole {
		for t := range r.image.EachTopic {
			if m.by.sees(t) {
				out.Topics = append(out.Topics, routeOf(r.image, t, rack))
			}
		}
	} else {
		for _, id := range ids {
			if t, ok := r.image.TopicByID(id); ok {
				if m.by.sees(t) {
					out.Topics = append(out.Topics, routeOf(r.image, t, rack))
				}
			} else {
				out.Gone = append(out.Gone, id)
			}
		}
	}
	ctx.Send(m.ReplyTo, out)
}

func routeOf(img *image.Image, t *image.Topic, rack string) protocol.RouteTopic {
	out := protocol.RouteTopic{Name: t.Name, ID: t.ID, Leaders: make([]protocol.NodeID, 0, t.NumPartitions())}
	for number, p := range t.EachPartition {
		if out.Leaders = append(out.Leaders, p.Leader); rack != "" {
			out.Nearest = append(out.Nearest, img.Nearest(p, number, rack, p.Leader))
		}
	}
	return out
}
