package node

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/cmd/node/internal/upgrade"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
)

// addressesName is the file beside the metadata log that says where the other nodes were last: to learn it from the metadata takes a quorum, which
// must find itself first. A line is node.id and host:port.
const addressesName = "peers"

// addressesRest is after how long that file is written again if it could not be.
const addressesRest = 30 * time.Second

// links are the other nodes as this one reaches them. It implements cluster.Peers.
type links struct {
	node    protocol.NodeID
	system  *actors.System
	peer    *peer.Links                // nil before listen
	open    atomic.Pointer[peer.Links] // the same, for actors that start earlier
	metrics peer.Metrics
	linked  atomic.Pointer[map[protocol.NodeID]linkedNode]
	keeper  actors.PID
	clients actors.PID // the router of native ones in other nodes

	replication partition.Replication
	hints       membership.Hints // nil before listen, as is peer
}

// linkedNode is a node to which there is a link, with the PIDs that messages to it need all the time.
type linkedNode struct {
	peer.Identity
	routers map[string]actors.PID
}

func newLinkedNode(id peer.Identity) linkedNode {
	n := linkedNode{id, map[string]actors.PID{}}
	for _, name := range []string{protocol.ControllerRouter, protocol.PartitionsRouter, protocol.ReplicasRouter, protocol.CoordinatorsRouter, protocol.MonitorRouter} {
		n.routers[name] = id.Router(name)
	}
	return n
}

func newLinks(n *Node) (l *links, err error) {
	l = &links{node: n.id.node, system: n.system, replication: partition.Replication{LagMax: n.settings.Duration("replica.lag.time.max.ms")}}
	l.linked.Store(&map[protocol.NodeID]linkedNode{})
	l.keeper, err = n.system.Spawn(actors.Spec{Name: "links", New: func() actors.Actor {
		return &keeper{links: l, fs: n.metadata.fs, members: map[protocol.NodeID]uint64{}}
	}})
	if err != nil {
		return nil, err
	}
	if l.clients, err = n.spawnNativeRouter("clients", (*routes)(n)); err != nil {
		return nil, err
	}
	if l.replication.Puller, err = n.system.Spawn(partition.NewPuller(partition.PullerConfig{
		Node: l.node, Incarnation: n.self.Incarnation, Reach: l.Router, Table: n.table, Rate: func() int64 { return n.inForce().followerRate },
		MemoryBytes: n.settings.Int("log.tail.memory.bytes"), SeveralDirs: len(n.settings.LogDirs) > 1,
	})); err != nil {
		return nil, err
	}
	l.replication.Feeder, err = n.system.Spawn(partition.NewFeeder(partition.FeederConfig{
		Table: n.table, Controller: n.controller, Node: l.node, Incarnation: n.self.Incarnation, Rate: func() int64 { return n.inForce().leaderRate },
		MoveRate: func() int64 { return n.inForce().moveRate },
	}))
	return l, err
}

// link opens the port for other nodes and looks for them: where they were last, and where the settings say.
func (n *Node) link(coordinators, monitor actors.PID) error {
	l, p := n.links, n.settings.Peer
	partitions, err := n.system.Spawn(partition.NewRouter(n.table))
	if err != nil {
		return err
	}
	gossip, err := n.gossip()
	if err != nil {
		return err
	}
	routers := map[string]actors.PID{
		protocol.ControllerRouter: n.control, protocol.PartitionsRouter: partitions,
		protocol.ReplicasRouter: l.replication.Feeder, protocol.CoordinatorsRouter: coordinators,
		protocol.GossipRouter: gossip, protocol.ClientsRouter: l.clients, protocol.MonitorRouter: monitor,
	}
	if n.schemas != nil {
		routers[protocol.SchemasRouter] = n.schemas.Router()
	}
	if n.tables.Holds != nil {
		routers[protocol.TablesRouter] = n.tables.Holds.Router
	}
	if n.backups.Service != nil {
		routers[protocol.BackupsRouter] = n.backups.Service.Router()
	}
	l.peer, err = peer.Listen(n.system, peer.Config{
		Self: n.self, Secret: p.Secret, Address: p.Listener, Net: n.env.Net, Table: protocol.Table(), Metrics: &l.metrics, Subscriber: l.keeper,
		Routers:  routers,
		Accepted: acceptedSecrets(p),
		Unproved: n.auditWrongSecret,
	})
	if err != nil {
		return err
	}
	l.open.Store(l.peer)
	n.system.Send(l.keeper, linksOpen{l.peer, n.control, gossip})
	last := lastAddresses(n.metadata.fs)
	for _, node := range slices.Sorted(maps.Keys(last)) {
		l.Connect(node, last[node])
	}
	for _, address := range p.Join {
		l.peer.Seek(address)
	}
	return nil
}

// auditWrongSecret implements peer.Config.Unproved.
func (n *Node) auditWrongSecret(from netip.Addr) {
	if sink := n.audit.sink; sink != nil {
		login := audit.Login{Mechanism: "secret", Address: from.String(), Listener: "peer", Failure: "another secret"}
		sink(login.Entry(n.env.Clock.Now()))
	}
}

// acceptedSecrets returns peer.Config.Accepted.
func acceptedSecrets(p config.Peer) (out []string) {
	if p.Accepted != "" {
		out = append(out, p.Accepted)
	}
	if p.SecretOptional {
		out = append(out, "")
	}
	return out
}

// close gives up the port for other nodes. There may be no links.
func (l *links) close() error {
	if l == nil || l.peer == nil {
		return nil
	}
	return l.peer.Close()
}

// follow tells of a new image. There may be no links.
func (l *links) follow(img *image.Image, delta image.Delta) {
	if l != nil {
		l.system.Send(l.keeper, followNodes{img})
		l.system.Send(l.clients, native.ImageChanged{Image: img, Delta: delta})
	}
}

// Router implements cluster.Peers.
func (l *links) Router(node protocol.NodeID, name string) actors.PID {
	n, ok := (*l.linked.Load())[node]
	if pid, known := n.routers[name]; known || !ok {
		return pid
	}
	return n.Identity.Router(name)
}

// traffic implements cluster.MonitorConfig.Traffic.
func (l *links) traffic() map[protocol.NodeID]cluster.LinkTraffic {
	out := map[protocol.NodeID]cluster.LinkTraffic{}
	open := l.open.Load()
	if open == nil {
		return out
	}
	for _, s := range open.Stats() {
		t := out[s.Node]
		t.Packets += s.Packets
		t.PacketsLost += s.PacketsLost
		if s.Lane == peer.Bulk {
			t.Received = s.BytesIn
		}
		out[s.Node] = t
	}
	return out
}

// abandonRequests implements cluster.MonitorConfig.AbandonRequests.
func (l *links) abandonRequests() {
	open := l.open.Load()
	if open != nil {
		open.AbandonRequests()
	}
}

// Linked implements cluster.Peers.
func (l *links) Linked() []protocol.NodeID { return slices.Sorted(maps.Keys(*l.linked.Load())) }

// Connect implements cluster.Peers.
func (l *links) Connect(node protocol.NodeID, address string) {
	if node != l.node && node != protocol.NoNode && address != "" {
		l.peer.Connect(node, address)
	}
}

// Send implements cluster.Peers.
func (l *links) Send(member uint64, message []byte) {
	for _, n := range *l.linked.Load() {
		if cluster.MemberID(n.Directory) == member {
			l.system.Send(n.routers[protocol.ControllerRouter], &protocol.MemberMessage{Message: message})
			return
		}
	}
}

// keeper is the actor that keeps the links those of the metadata, and tells the controller what becomes of them.
type keeper struct {
	*links
	peer    *peer.Links // nil before there are any
	control actors.PID
	gossip  actors.PID      // zero: none
	looked  protocol.NodeID // at the address of which the hints were followed last
	looking bool
	members map[protocol.NodeID]uint64 // who was there last, to raft
	image   *image.Image               // newest
	fs      env.FS
	text    string                          // the addresses file as it should be
	written string                          // as it was written last
	writing bool                            // or resting after a failure
	dialed  map[protocol.NodeID]*image.Node // as they were registered when they were linked last
}

type (
	// linksOpen tells the keeper that there are links.
	linksOpen struct {
		peer            *peer.Links
		control, gossip actors.PID
	}
	// hinted tells the keeper that the hints say something new.
	hinted struct{}
	// lookAgain is the end of the pause after a look at an address.
	lookAgain struct{}
	// followNodes tells the keeper of a new image.
	followNodes struct{ image *image.Image }
	// wroteAddresses is the result of writing the addresses file.
	wroteAddresses struct{ err error }
	// writeAgain is the end of the rest after that has failed.
	writeAgain struct{}
)

// Receive implements actors.Actor.
func (k *keeper) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *peer.Changed:
		k.changed(ctx, m)
	case *peer.Sought:
		if m.Node == protocol.NoNode && m.End >= peer.EndedForeign {
			ctx.Logger().Warn("cannot use an address in peer.join", "address", m.Address, "reason", m.Why)
		}
	case linksOpen:
		k.peer, k.control, k.gossip = m.peer, m.control, m.gossip
		k.follow(ctx)
		k.hear(ctx)
	case hinted:
		k.hear(ctx)
	case lookAgain:
		k.looking = false
		k.hear(ctx)
	case followNodes:
		k.image = m.image
		k.follow(ctx)
		k.hear(ctx)
	case *wroteAddresses:
		if k.writing = m.err != nil; k.writing {
			ctx.Logger().Warn("cannot persist the addresses of the other nodes", "error", m.err, "again", addressesRest)
			ctx.After(addressesRest, writeAgain{})
		}
		k.write(ctx)
	case writeAgain:
		k.replace(ctx)
	}
}

func (k *keeper) changed(ctx *actors.Context, m *peer.Changed) {
	linked := maps.Clone(*k.linked.Load())
	delete(linked, m.Node)
	if m.Up {
		linked[m.Node], k.members[m.Node] = newLinkedNode(m.Peer), cluster.MemberID(m.Peer.Directory)
	}
	k.linked.Store(&linked)
	if m.Up && !k.gossip.IsZero() {
		ctx.Send(k.gossip, meet{m.Node})
	}
	news := &cluster.LinkChanged{Node: m.Node, Member: k.members[m.Node], Up: m.Up, Gone: m.End == peer.EndedGone}
	news.Earlier = m.Up && upgrade.IsEarlierRelease(m.Peer.Features)
	if !m.Up && m.End == peer.EndedDuplicate {
		news.Taken = m.Why
	}
	ctx.Send(k.control, news)
}

// follow links the registered nodes, and no others but those that are just coming.
func (k *keeper) follow(ctx *actors.Context) {
	if k.peer == nil || k.image == nil {
		return
	}
	var text strings.Builder
	dialed := map[protocol.NodeID]*image.Node{}
	for _, n := range k.image.Nodes() {
		if n.ID != k.node && n.Peer != "" {
			if k.dialed[n.ID] != n { // every call has a link that is down dial at once
				k.Connect(n.ID, n.Peer)
			}
			dialed[n.ID] = n
			fmt.Fprintf(&text, "%d %s\n", n.ID, n.Peer)
		}
	}
	for _, s := range k.peer.Stats() {
		if _, ok := k.image.Node(s.Node); !ok && s.Lane == peer.Control && !s.Up {
			k.peer.Prune(s.Node)
		}
	}
	k.text, k.dialed = text.String(), dialed
	k.write(ctx)
}

// write writes the addresses file if it has changed.
func (k *keeper) write(ctx *actors.Context) {
	if !k.writing && k.text != k.written {
		k.replace(ctx)
	}
}

func (k *keeper) replace(ctx *actors.Context) {
	k.writing, k.written = true, k.text
	files, content := k.fs, []byte(k.text)
	ctx.Offload(func() any {
		return &wroteAddresses{storage.ReplaceFile(files, cluster.MetadataDir, addressesName, content)}
	})
}

// lastAddresses reads the addresses file. One that cannot be read is as good as none.
func lastAddresses(files env.FS) map[protocol.NodeID]string {
	out := map[protocol.NodeID]string{}
	text, err := storage.ReadFile(files, cluster.MetadataDir+"/"+addressesName)
	if err != nil {
		return out
	}
	for line := range strings.Lines(string(text)) {
		id, address, ok := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.ParseInt(id, 10, 32); ok && err == nil {
			out[protocol.NodeID(n)] = address
		}
	}
	return out
}
