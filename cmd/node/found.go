package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node/internal/upgrade"
	"github.com/troupe-broker/troupe/transport/peer"
)

// Cluster is the one that a node with empty directories becomes part of.
type Cluster struct {
	ID string
	// Joined says that it was there before.
	Joined bool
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
	if belongs, err := belongs(e, c.Settings); belongs || err != nil || len(p.Join) == 0 {
		done(Cluster{}, err)
		return func() {}
	}
	f := &founder{expect: p.Expect, rand: e.Rand, done: done, known: map[protocol.NodeID]peer.Identity{}, wait: wait{log: c.Logger, trouble: map[string]trouble{}}}
	f.newID = c.newClusterID(e.Rand)
	f.voters, _ = config.ParseVoters(c.Settings.String("controller.quorum.voters")) // validated
	f.self = peer.Identity{Node: c.Settings.NodeID, Directory: NewID(e.Rand), Incarnation: newIncarnation(e.Rand), Reached: p.Reached}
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

// belongs reports whether a directory of the node is part of a cluster.
func belongs(e env.Env, b *config.Broker) (bool, error) {
	for _, path := range append(slices.Clone(b.LogDirs), b.MetadataLogDir) {
		files, err := e.LookFS(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return false, fmt.Errorf("directory %q: %w", path, err)
		}
		d := directory{fs: files}
		if err = errors.Join(d.look(), files.Close()); err != nil {
			return false, fmt.Errorf("directory %q: %w", path, err)
		}
		if d.meta.ClusterID != "" {
			return true, nil
		}
	}
	return false, nil
}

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
	case actors.RequestTimedOut:
		f.answered(m.ID, false)
	case foundAgain:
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
		if f.promised == m.Node && f.until > ctx.Mono() {
			f.until = ctx.Mono() + returnMax
		}
	case m.Peer.HasCluster():
		f.end(Cluster{m.Peer.Cluster, true})
	case len(f.voters) < 2 || slices.ContainsFunc(f.voters, func(v config.Voter) bool { return v.ID == m.Node }):
		f.known[m.Node] = m.Peer
	}
}

// promise decides whether another node may found the cluster.
func (f *founder) promise(now time.Duration, node protocol.NodeID) bool {
	if f.done == nil || f.until > now && f.promised != node {
		return false
	}
	f.promised, f.until = node, now+promiseKept
	return true
}

// ask asks all others to wait for this node, if it is the one to found and nothing is under way.
func (f *founder) ask(ctx *actors.Context) {
	if f.done == nil || f.until > ctx.Mono() || f.expect == 0 || len(f.known)+1 < f.expect {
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
		f.end(Cluster{ID: cmp.Or(f.newID, NewID(f.rand))})
	case len(f.asked) == 0:
		f.until = 0
	}
}

func (f *founder) end(c Cluster) {
	if f.done != nil {
		f.done(c, nil)
		f.done = nil
	}
}
