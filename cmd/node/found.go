package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node/internal/upgrade"
	"github.com/troupe-broker/troupe/transport/peer"
)

// Cluster is the one that a node with empty directories becomes part of.
type Cluster struct {
	ID string
	// Joined says that it was there before.
	Joined bool
	// Node is the ID that the cluster has given to a node without node.id; else nil.
	Node *protocol.NodeID
}

const (
	// promiseWait is how long a node may take to promise, and promiseKept how long it promises: longer than the one that asks waits for all. Once the
	// link to that one has ended it has returnMax to come back with the cluster.
	promiseWait = 2 * time.Second
	promiseKept = 2 * promiseWait
	returnMax   = 10 * time.Second
	foundPause  = 200 * time.Millisecond
)

// FindCluster finds the cluster of a node whose directories belong to none yet and that is to be part of one with others (peer.join): it joins one that
// it finds, or founds one with peer.bootstrap.expect nodes like itself. done is called at most once, on any thread: with the zero Cluster if there
// is nothing to look for. stop ends the search.
//
// Who founds: the node with the lowest node.id that it sees, once so many have promised to wait for it. A node promises that to one at a time, so two
// clusters would need two sets of nodes that have nobody in common.
func FindCluster(e env.Env, c Config, done func(Cluster, error)) (stop func()) {
	p := c.Settings.Peer
	if stored, err := storedIdentity(e, c.Settings); stored.ClusterID != "" || err != nil || len(p.Join) == 0 {
		done(Cluster{}, err)
		return func() {}
	}
	f := &founder{expect: p.Expect, rand: e.Rand, done: done, known: map[protocol.NodeID]peer.Identity{}, wait: wait{log: c.Logger, trouble: map[string]trouble{}}}
	f.newID, f.listed = c.newClusterID(e.Rand), len(p.Join)
	f.voters, _ = config.ParseVoters(c.Settings.String("controller.quorum.voters")) // validated
	f.self = peer.Identity{Node: c.Settings.NodeID, Directory: NewID(e.Rand), Incarnation: newIncarnation(e.Rand), Reached: p.Reached}
	if !c.Settings.NamesID() {
		f.self.Node, f.reservation.members = provisionalID(e.Rand), map[protocol.NodeID]peer.Identity{}
	}
	f.self.Features = []string{upgrade.Feature}
	if c.restores() {
		f.self.Cluster = peer.RestoringID(c.Restore)
	}
	system := actors.NewSystem(actors.Config{Address: f.self.Address(), Env: e, Dispatcher: c.Dispatcher, OnFailure: c.OnFailure})
	pid, err := system.Spawn(actors.Spec{Name: "founder", New: func() actors.Actor { return f }})
	if err == nil {
		f.links, err = peer.Listen(system, peer.Config{
			Self: f.self, Secret: p.Secret, Address: p.Listener, Net: e.Net, Table: protocol.Table(), Metrics: &peer.Metrics{}, Subscriber: pid,
			Routers: map[string]actors.PID{protocol.FoundingRouter: pid}, Accepted: acceptedSecrets(p),
		})
	}
	if err != nil {
		system.StopAll()
		done(Cluster{}, err)
		return func() {}
	}
	for _, address := range p.Join {
		f.links.Seek(address)
	}
	return func() {
		_ = f.links.Close()
		system.StopAll()
		if c.Dispatcher == nil { // the threads are the system's own
			ctx, cancel := context.WithTimeout(context.Background(), undoTimeout)
			defer cancel()
			_ = system.Shutdown(ctx)
		}
	}
}

func (c *Config) restores() bool { return c.Restore != nil && c.Restore.Series != "" }

// newClusterID is NewClusterID, except in a restore, where that may be the original's.
func (c *Config) newClusterID(r env.Rand) string {
	if c.restores() {
		return peer.RestoredID(c.Restore, NewID(r))
	}
	return c.NewClusterID
}

const notThisRestore = "that node is not part of this restore, and is left alone: list only the new cluster in " +
	"peer.join (--join), and give its nodes the same troupe restore flags; a single node needs --bootstrap-expect 1"

// founder is a node that belongs to no cluster yet.
type founder struct {
	self   peer.Identity
	expect int
	newID  string         // empty: random
	voters []config.Voter // if several, only they count: with other nodes, two disjoint sets could reach expect
	rand   env.Rand
	links  *peer.Links
	wait   wait
	done   func(Cluster, error) // nil once it was called

	known    map[protocol.NodeID]peer.Identity // linked, and in no cluster either
	promised protocol.NodeID                   // who may found, until a time on the monotonic clock; itself while it asks
	until    time.Duration
	asked    map[uint64]protocol.NodeID // for a promise
	granted  int

	reservation  reservation // its members are nil if the node has a node.id
	joining      string      // the cluster that was asked for an ID
	duplicateFor time.Duration
	listed       int // addresses in peer.join
}

type foundAgain struct{}

// Receive implements actors.Actor.
func (f *founder) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		ctx.After(foundPause, foundAgain{})
		ctx.After(waitingFirst, sayWaiting{})
	case *peer.Changed:
		f.changed(ctx, m)
	case *peer.Sought:
		why := m.Why
		if m.End == peer.EndedCluster && f.self.Cluster != "" {
			why = notThisRestore
		}
		f.wait.note(m.Address, m.Node != protocol.NoNode, m.End, why)
	case *protocol.PromiseFounding:
		ctx.Send(m.ReplyTo, &protocol.FoundingPromised{Answer: protocol.Answer{ID: m.ID}, Promised: f.promise(ctx.Mono(), m.Node)})
	case *protocol.FoundingPromised:
		f.answered(m.ID, m.Promised)
	case *protocol.BrokerRegistered:
		f.reserved(m)
	case actors.RequestTimedOut:
		f.reservation.request = 0
		f.answered(m.ID, false)
	case foundAgain:
		f.checkDuplicate()
		f.reserve(ctx)
		f.ask(ctx)
		ctx.After(foundPause, foundAgain{})
	case sayWaiting:
		f.wait.say(f.self.Node, slices.Sorted(maps.Keys(f.known)), f.expect)
		ctx.After(waitingAgain, sayWaiting{})
	}
}

func (f *founder) changed(ctx *actors.Context, m *peer.Changed) {
	f.wait.note(fmt.Sprint("node ", m.Node), m.Up, m.End, m.Why)
	switch {
	case !m.Up:
		delete(f.known, m.Node)
		delete(f.reservation.members, m.Node)
		if f.promised == m.Node && f.until > ctx.Mono() {
			f.until = ctx.Mono() + returnMax
		}
	case m.Peer.HasCluster() && f.reservation.members != nil:
		delete(f.known, m.Node)
		f.reservation.members[m.Node], f.joining = m.Peer, m.Peer.Cluster
	case m.Peer.HasCluster():
		f.end(Cluster{ID: m.Peer.Cluster, Joined: true})
	case len(f.voters) < 2 || slices.ContainsFunc(f.voters, func(v config.Voter) bool { return v.ID == m.Node }):
		f.known[m.Node] = m.Peer
	}
}

// promise decides whether another node may found the cluster.
func (f *founder) promise(now time.Duration, node protocol.NodeID) bool {
	if f.done == nil || f.joining != "" || f.until > now && f.promised != node {
		return false
	}
	f.promised, f.until = node, now+promiseKept
	return true
}

// ask asks all others to wait for this node, if it is the one to found and nothing is under way.
func (f *founder) ask(ctx *actors.Context) {
	if f.done == nil || f.joining != "" || f.until > ctx.Mono() || f.expect == 0 || len(f.known)+1 < f.expect {
		return
	}
	nodes := slices.Sorted(maps.Keys(f.known))
	if len(nodes) > 0 && nodes[0] < f.self.Node {
		return // that one founds
	}
	f.promised, f.until, f.granted, f.asked = f.self.Node, ctx.Mono()+promiseKept, 1, map[uint64]protocol.NodeID{}
	for _, node := range nodes {
		id := f.known[node]
		f.asked[ctx.Request(id.Router(protocol.FoundingRouter), &protocol.PromiseFounding{Node: f.self.Node}, promiseWait)] = node
	}
	f.judge()
}

func (f *founder) answered(id uint64, promised bool) {
	if _, ok := f.asked[id]; !ok {
		return
	}
	delete(f.asked, id)
	if promised {
		f.granted++
	}
	f.judge()
}

// judge founds when enough nodes wait for this one, and gives up when all have answered and they are too few.
func (f *founder) judge() {
	switch {
	case f.granted >= f.expect:
		f.warnOfMinority()
		f.end(Cluster{ID: cmp.Or(f.newID, NewID(f.rand))})
	case len(f.asked) == 0:
		f.until = 0
	}
}

// warnOfMinority says that the nodes which were not waited for may be a cluster already.
func (f *founder) warnOfMinority() {
	if f.wait.log != nil && f.done != nil && 2*f.expect <= f.listed {
		f.wait.log.Warn("forming a new cluster without most nodes of peer.join, which may have one already",
			"next", "remove peer.bootstrap.expect once the cluster exists, or set it to the number of nodes")
	}
}

func (f *founder) end(c Cluster)  { f.finish(c, nil) }
func (f *founder) fail(err error) { f.finish(Cluster{}, err) }

func (f *founder) finish(c Cluster, err error) {
	if f.done != nil {
		f.done(c, err)
		f.done = nil
	}
}

// A node without node.id keeps the ID in its directories. With empty ones it looks for its cluster under a provisional
// ID, and then asks the controller for a free one.

const (
	// provisionalFrom is the lowest provisional ID. Nodes with a node.id have lower ones, and so bootstrap the cluster.
	provisionalFrom = 1 << 30
	// duplicateMax is how long others may take an earlier process for this node. One that waited longer would get the
	// ID as soon as its owner restarts.
	duplicateMax = 10 * time.Second
)

func provisionalID(r env.Rand) protocol.NodeID {
	return protocol.NodeID(provisionalFrom + r.Uint64()%provisionalFrom)
}

// reservation is a founder's search for a free ID.
type reservation struct {
	members map[protocol.NodeID]peer.Identity // the linked nodes of a cluster
	request uint64                            // in flight; 0 is none
	tries   int
}

// reserve asks the linked members in turn. One that is not the controller names it.
func (f *founder) reserve(ctx *actors.Context) {
	r := &f.reservation
	if r.request != 0 || len(r.members) == 0 {
		return
	}
	r.tries++
	nodes := slices.Sorted(maps.Keys(r.members))
	member := r.members[nodes[r.tries%len(nodes)]]
	if upgrade.IsEarlierRelease(member.Features) {
		f.fail(fmt.Errorf("%w: node %d runs a release that cannot assign an ID: set node.id to a free one",
			cluster.ErrNotTaken, member.Node))
		return
	}
	f.joining = member.Cluster
	request := &protocol.ReserveNodeID{Request: f.self.Directory}
	r.request = ctx.Request(member.Router(protocol.ControllerRouter), request, promiseWait)
}

func (f *founder) reserved(m *protocol.BrokerRegistered) {
	f.reservation.request = 0
	switch {
	case !m.Failed():
		f.end(Cluster{ID: f.joining, Joined: true, Node: &m.Node})
	case m.Peer != "":
		f.links.Connect(m.Controller, m.Peer)
	}
}

// checkDuplicate ends the search once other nodes have refused the ID for duplicateMax. Call it every foundPause.
func (f *founder) checkDuplicate() {
	for _, where := range slices.Sorted(maps.Keys(f.wait.trouble)) {
		if t := f.wait.trouble[where]; t.end == peer.EndedDuplicate {
			f.duplicateFor += foundPause
			if f.duplicateFor > duplicateMax {
				f.fail(fmt.Errorf("%w: %s, or leave it out", cluster.ErrNotTaken, t.why))
			}
			return
		}
	}
	f.duplicateFor = 0
}
