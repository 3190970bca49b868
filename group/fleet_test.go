package group_test

import (
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/peer"
)

// fleet are three nodes in the simulator, each with its partitions and coordinators, and links between them. There is no controller: the
// test writes the metadata. Every topic has three partitions, and partition n is led by node n.
type fleet struct {
	t     *testing.T
	sim   *sim.World
	nodes []*member
	image *image.Image
	ids   protocol.ProducerID // given out so far
	asked []protocol.NewTopic // of the controller
	// delays of images; nil: there are none.
	delays *sim.Stream
}

// member is one node of a fleet.
type member struct {
	*fleet
	host    *sim.Host
	id      protocol.NodeID
	process *sim.Process
	self    peer.Identity
	sys     *actors.System
	table   *partition.Table
	images  *cluster.Images
	groups  *group.Directory
	links   map[protocol.NodeID]peer.Changed

	partitions, coordinators actors.PID

	metrics group.Metrics
	logger  *slog.Logger // for the next boot; nil is the default
}

func newFleet(t *testing.T, seed uint64, topics ...string) *fleet {
	f := &fleet{t: t, sim: sim.NewWorld(seed, nil), image: image.Empty()}
	var records []image.Record
	for i, name := range append(topics, protocol.OffsetsTopic, protocol.TransactionsTopic) {
		records = append(records, topic(name, protocol.TopicID{15: byte(i + 1)})...)
	}
	for id := range protocol.NodeID(3) {
		records = append(records, &image.BrokerRegistered{Node: id})
	}
	f.image, _ = f.image.Apply(0, records)
	for id := range protocol.NodeID(3) {
		f.nodes = append(f.nodes, &member{fleet: f, host: f.sim.NewHost(fmt.Sprintf("n%d", id)), id: id})
	}
	for _, n := range f.nodes {
		n.boot()
	}
	t.Cleanup(func() {
		for _, failure := range f.sim.Failures() {
			t.Errorf("seed %d: %s", seed, failure)
		}
	})
	return f
}

// boot starts a process of the node, with the metadata as it is.
func (n *member) boot() {
	p := n.host.Boot()
	logger := slog.New(slog.DiscardHandler)
	if testing.Verbose() {
		logger = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", n.id)
	}
	if n.logger != nil {
		logger = n.logger
	}
	n.process = p
	n.self = peer.Identity{Cluster: "c", Node: n.id, Directory: n.host.Name, Incarnation: [16]byte{byte(n.id), byte(p.Life >> 8), byte(p.Life), 1}}
	n.sys = actors.NewSystem(actors.Config{Address: n.self.Address(), Env: p.Env(), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure, Trace: p.OnDeliver, Logger: logger})
	n.table, n.images, n.links = partition.NewTable(), cluster.NewImages(), map[protocol.NodeID]peer.Changed{}
	n.groups = group.NewDirectory(n.id, n.sys, n.images)
	fs, err := p.Env().OpenFS("/data")
	if err != nil {
		n.t.Fatal(err)
	}
	n.partitions = n.spawn(partition.NewHost(partition.HostConfig{
		Node: n.id, Table: n.table, Clock: p.Env().Clock, Dirs: []partition.Dir{{Name: "/data", FS: fs}}, JournalSize: 32 << 10, Coordinator: n.groups.ReachTransaction,
		AddPartitionsBackoffMax: 100 * time.Millisecond,
	}))
	links, controller := n.links, n.spawn(actors.Spec{New: func() actors.Actor { return n.fleet }})
	n.coordinators = n.spawn(group.NewHost(group.Config{
		Node: n.id, Table: n.table, Images: n.images, Directory: n.groups, Controller: func() actors.PID { return controller }, ProducerIDs: controller,
		Metrics: &n.metrics,
		Reach: func(node protocol.NodeID, router string) actors.PID {
			if c := links[node]; c.Up {
				return c.Peer.Router(router)
			}
			return actors.PID{}
		},
	}))
	n.images.OnChange(func(d image.Delta) { n.sys.Send(n.coordinators, group.ImageChanged(d)) })
	n.listen(p, links)
	n.show(image.Delta{})
}

func (n *member) spawn(spec actors.Spec) actors.PID {
	pid, err := n.sys.Spawn(spec)
	if err != nil {
		n.t.Fatal(err)
	}
	return pid
}

func (n *member) listen(p *sim.Process, links map[protocol.NodeID]peer.Changed) {
	port, err := peer.Listen(n.sys, peer.Config{
		Self: n.self, Address: n.host.Name + ":9", Net: p.Env().Net, Table: protocol.Table(), Metrics: &peer.Metrics{},
		Routers:    map[string]actors.PID{protocol.PartitionsRouter: n.spawn(partition.NewRouter(n.table)), protocol.CoordinatorsRouter: n.coordinators},
		Subscriber: n.sys.Edge("links", func(msg any) { c := msg.(*peer.Changed); links[c.Node] = *c }),
	})
	if err != nil {
		n.t.Fatal(err)
	}
	for _, other := range n.nodes {
		if other != n {
			port.Connect(other.id, other.host.Name+":9")
		}
	}
}

// Receive implements actors.Actor, as the controller of all nodes: it gives out producer ids, and makes the topic that it is asked for the
// second time. Nodes see that later than the answer.
func (f *fleet) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *cluster.TakeProducerID:
		f.ids++
		ctx.Send(m.ReplyTo, &cluster.ProducerIDTaken{Answer: protocol.Answer{ID: m.ID}, ProducerID: f.ids})
	case *protocol.CreateTopics:
		if f.asked = append(f.asked, m.Topics...); len(f.asked) == 1 {
			ctx.Send(m.Refused(actors.RefusedLost))
			return
		}
		name, id := m.Topics[0].Name, protocol.TopicID{byte(len(f.asked))}
		f.sim.After(100*time.Millisecond, func() {
			if _, exists := f.image.Topic(name); !exists {
				f.change(topic(name, id)...)
			}
		})
		ctx.Send(m.ReplyTo, &protocol.TopicsCreated{Answer: protocol.Answer{ID: m.ID}, Topics: []protocol.TopicResult{{Name: name}}})
	}
}

// show has the node host what it leads, and then shows it the image: at once or, if there are delays, later than others may see theirs.
func (n *member) show(changed image.Delta) {
	broker, err := config.NewBroker(config.Values{})
	if err != nil {
		n.t.Fatal(err)
	}
	img, images, late := n.image, n.images, time.Duration(0)
	if n.delays != nil {
		late = n.delays.Exp(50 * time.Millisecond)
	}
	process := n.process
	n.hosts(changed, func() {
		process.After(late, func() {
			if images.Load().MetadataOffset < img.MetadataOffset {
				images.Put(img, broker, changed)
			}
		})
	})
}

// hosts has the node host what it leads.
func (n *member) hosts(changed image.Delta, then func()) {
	m := &protocol.HostPartitions{MetadataOffset: n.image.MetadataOffset}
	for _, t := range changed.TopicsDeleted {
		for number, p := range t.EachPartition {
			if p.Leader == n.id {
				m.Drop = append(m.Drop, protocol.TopicPartition{Topic: t.ID, Partition: number})
			}
		}
	}
	logs, err := config.Resolve(config.Values{}, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	for t := range n.image.EachTopic {
		for number, p := range t.EachPartition {
			if p.Leader == n.id {
				m.Host = append(m.Host, protocol.HostedPartition{
					Partition: protocol.TopicPartition{Topic: t.ID, Partition: number}, TopicName: t.Name, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
					Replicas: p.Replicas, ISR: p.ISR, Config: logs, New: true, Leader: p.Leader,
				})
			}
		}
	}
	n.sys.Ask(n.partitions, m, 0, func(any, error) { then() })
}

// decide changes the metadata. No node hears of it.
func (f *fleet) decide(records ...image.Record) (changed image.Delta) {
	f.image, changed = f.image.Apply(f.image.MetadataOffset+1, records)
	return changed
}

// change changes the metadata, on all nodes that run.
func (f *fleet) change(records ...image.Record) {
	changed := f.decide(records...)
	for _, n := range f.nodes {
		if !n.process.Dead() {
			n.show(changed)
		}
	}
}

// topic is the beginning of one: partition n is led by node n.
func topic(name string, id protocol.TopicID) []image.Record {
	records := []image.Record{&image.TopicCreated{Name: name, ID: id}}
	for n := range protocol.NodeID(3) {
		records = append(records, &image.PartitionAdded{Topic: id, Partition: int32(n), Leader: n, Replicas: []protocol.NodeID{n}})
	}
	return records
}

// leads is the record after which a node leads a partition in the next leader epoch.
func (f *fleet) leads(node protocol.NodeID, topic string, number int32) image.Record {
	t, _ := f.image.Topic(topic)
	p, _ := t.Partition(number)
	return &image.PartitionChanged{
		Topic: t.ID, Partition: number, Leader: node, LeaderEpoch: p.LeaderEpoch + 1, PartitionEpoch: p.PartitionEpoch + 1,
		Replicas: []protocol.NodeID{node}, ISR: []protocol.NodeID{node},
	}
}

// returns starts a node that died. Everything it leads has a new leader epoch, as the controller would decide.
func (n *member) returns() {
	var records []image.Record
	for t := range n.image.EachTopic {
		for number, p := range t.EachPartition {
			if p.Leader == n.id {
				records = append(records, n.leads(n.id, t.Name, number))
			}
		}
	}
	n.change(records...)
	n.boot()
}

func (f *fleet) until(what string, done func() bool) {
	f.t.Helper()
	if !f.sim.RunUntil(time.Minute, done) {
		f.t.Fatalf("seed %d: in vain: %s", f.sim.Seed, what)
	}
}

// partition is one, by topic and number.
func (f *fleet) partition(topic string, number int32) protocol.TopicPartition {
	t, ok := f.image.Topic(topic)
	if !ok {
		f.t.Fatalf("there is no topic %q", topic)
	}
	return protocol.TopicPartition{Topic: t.ID, Partition: number}
}

// named is an id that a node coordinates.
func named(prefix string, node protocol.NodeID) string {
	for i := 0; ; i++ {
		if id := fmt.Sprintf("%s%d", prefix, i); group.PartitionOf(id, 3) == int32(node) {
			return id
		}
	}
}

// asked is what a client gets from a node: false if the node is not there, or does not answer.
func asked[R actors.Reply](n *member, to func() (actors.PID, protocol.Code), m actors.Command) (out R, ok bool) {
	p := n.process
	if p.Dead() {
		return out, false
	}
	pid, code := to()
	if code != protocol.None {
		return out, false
	}
	done := false
	n.sys.Ask(pid, m, 30*time.Second, func(reply any, err error) {
		out, ok = reply.(R)
		done = true
	})
	n.until(fmt.Sprintf("an answer to %T", m), func() bool { return done || p.Dead() })
	return out, ok && !p.Dead()
}
