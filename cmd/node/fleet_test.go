package node

import (
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/peer/peertest"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// fleet are nodes on simulated machines that can reach each other.
type fleet struct {
	t     *testing.T
	world *sim.World
	ships []*ship
}

// ship is one machine, and the node that runs on it.
type ship struct {
	*sim.Host
	fleet  *fleet
	id     int
	dirs   string // log.dirs
	node   *Node  // nil while it looks for its cluster
	ready  bool
	failed error
	log    []string
	more   []protocol.ConfigEntry
	hints  func(changed func()) membership.Hints

	publish func(membership.Load)
	wrap    func(dir string, fs env.FS) env.FS // replaces the file system of a directory

	journal int64 // Config.JournalSize
	loggers *Loggers
	schemas store.Machine
	errors  *strings.Builder // gets what is logged as one, if it is there
}

func newFleet(t *testing.T, n int) *fleet {
	f := &fleet{t: t, world: sim.NewWorld(1, nil)}
	seedRandom(t, f.world.Stream("crypto"))
	t.Cleanup(func() {
		for _, violation := range f.world.Failures() {
			t.Error(violation)
		}
	})
	for i := range n {
		f.ships = append(f.ships, &ship{Host: f.world.NewHost(fmt.Sprint("n", i+1)), fleet: f, id: i + 1, dirs: "logs"})
	}
	return f
}

// boot starts a process. Nodes know the addresses of all machines; expect is peer.bootstrap.expect.
func (s *ship) boot(expect int) {
	var all []string
	for _, other := range s.fleet.ships {
		all = append(all, other.Name+":9")
	}
	p := s.Boot()
	s.node, s.ready, s.failed = nil, false, nil
	set := func(key string, value any) protocol.ConfigEntry {
		return protocol.ConfigEntry{Key: key, Value: fmt.Sprint(value)}
	}
	c := Config{
		Settings: settings(s.fleet.t, append([]protocol.ConfigEntry{
			set("node.id", s.id), set("log.dirs", s.dirs), set("peer.listeners", s.Name+":9"), set("peer.join", strings.Join(all, ",")), set("peer.bootstrap.expect", expect),
		}, s.more...)...),
		Logger: p.Logger(func(m string) { s.log = append(s.log, m) }), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure, Hints: s.hints, JournalSize: s.journal, Loggers: s.loggers,
		Ready: func() { s.ready = true }, Failed: func(err error) { s.failed = err }, Schemas: s.schemas,
		Publish: s.publish,
	}
	if s.errors != nil {
		c.Logger = slog.New(slog.NewMultiHandler(c.Logger.Handler(), slog.NewTextHandler(s.errors, &slog.HandlerOptions{Level: slog.LevelError})))
	}
	e := p.Env()
	if s.wrap != nil {
		e.OpenFS, e.LookFS = s.wrapped(e.OpenFS), s.wrapped(e.LookFS)
	}
	var stop func()
	stop = FindCluster(p.Env(), c, func(found Cluster, err error) {
		build := func() {
			if c.Cluster = found; err == nil {
				s.node, err = Build(e, c)
			}
			if err == nil {
				err = s.serveClients(e.Net)
			}
			s.failed = err
		}
		if stop == nil {
			build()
			return
		}
		p.After(0, func() { stop(); build() })
	})
}

// serveClients accepts native clients at peertest.Address.
func (s *ship) serveClients(net env.Net) error {
	serve, err := s.node.ServeSwitched()
	if err != nil {
		return err
	}
	return peertest.Listen(net, s.Name, func(id protocol.NodeID) string { return fmt.Sprint("n", id) }, serve)
}

func (s *ship) wrapped(open func(string) (env.FS, error)) func(string) (env.FS, error) {
	return func(dir string) (env.FS, error) {
		fs, err := open(dir)
		if err != nil {
			return nil, err
		}
		return s.wrap(dir, fs), nil
	}
}

func (f *fleet) until(what string, done func() bool) {
	f.t.Helper()
	if !f.world.RunUntil(time.Minute, done) {
		var states []string
		for _, s := range f.ships {
			states = append(states, fmt.Sprintf("%s: ready %v, failed %v, log %q", s.Name, s.ready, s.failed, s.log[max(0, len(s.log)-5):]))
		}
		f.t.Fatalf("after a minute: not %s\n%s", what, strings.Join(states, "\n"))
	}
}

func (f *fleet) ready(ships ...*ship) {
	f.t.Helper()
	f.until("all ready", func() bool { return !slices.ContainsFunc(ships, func(s *ship) bool { return !s.ready }) })
}

// one is the cluster that all ships belong to.
func (f *fleet) one(ships ...*ship) string {
	f.t.Helper()
	id := ships[0].node.ClusterID()
	for _, s := range ships {
		if s.node.ClusterID() != id {
			f.t.Errorf("%s is in cluster %s, %s in %s", ships[0].Name, id, s.Name, s.node.ClusterID())
		}
	}
	return id
}

// create makes a topic by way of a ship, one partition on each live node, and returns it.
func (s *ship) create(name string, partitions int32, settings ...protocol.ConfigEntry) *protocol.TopicResult {
	s.fleet.t.Helper()
	topic := protocol.NewTopic{Name: name, Partitions: partitions, ReplicationFactor: -1, Configs: settings}
	return s.createTopic(topic)
}

func (s *ship) createUnreplicated(name string, partitions int32) *protocol.TopicResult {
	s.fleet.t.Helper()
	return s.createTopic(protocol.NewTopic{Name: name, Partitions: partitions, ReplicationFactor: 1})
}

func (s *ship) createTopic(topic protocol.NewTopic) *protocol.TopicResult {
	s.fleet.t.Helper()
	var row *protocol.TopicResult
	s.node.System().Ask(s.node.controller(), &protocol.CreateTopics{Topics: []protocol.NewTopic{topic}}, 0, func(reply any, err error) {
		if err == nil {
			row = &reply.(*protocol.TopicsCreated).Topics[0]
		}
	})
	s.fleet.until("an answer", func() bool { return row != nil })
	return row
}

func TestNodesFoundOneClusterWhateverTheyAreStartedBy(t *testing.T) {
	for _, c := range []struct{ nodes, expect int }{{1, 1}, {2, 2}, {3, 3}, {5, 3}, {5, 5}} {
		for _, pause := range []time.Duration{0, 40 * time.Millisecond, 700 * time.Millisecond} {
			t.Run(fmt.Sprintf("%d of %d, %v apart", c.expect, c.nodes, pause), func(t *testing.T) {
				f := newFleet(t, c.nodes)
				for _, s := range slices.Backward(f.ships) {
					s.boot(c.expect)
					f.world.RunFor(pause)
				}
				f.ready(f.ships...)
				id := f.one(f.ships...)
				for _, s := range f.ships {
					s.Process().Kill()
					s.boot(c.expect)
				}
				f.ready(f.ships...)
				if again := f.one(f.ships...); again != id {
					t.Errorf("after a restart the cluster is %s, it was %s", again, id)
				}
			})
		}
	}
}

func TestANodeKnowsWhetherItsLogsAreIntact(t *testing.T) {
	f := newFleet(t, 1)
	s := f.ships[0]
	restart := func(when string, want bool) {
		t.Helper()
		s.boot(1)
		f.ready(s)
		if s.node.intact != want {
			t.Errorf("%s: intact %v", when, s.node.intact)
		}
		f.world.RunFor(time.Second)
	}
	restart("at first", false)
	s.create("a", 1)
	s.Process().Kill()
	restart("after a kill", true)
	s.Process().PowerLoss(sim.Crash{})
	restart("after a power loss", false)
	s.Disk.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "logs/[^_]*-0/*.log", Times: 1, Effect: sim.EIO})
	producer, err := s.node.System().Spawn(client.Produce(client.Production{Routes: s.node.Client()}))
	if err != nil {
		t.Fatal(err)
	}
	s.node.System().Ask(producer, &protocol.ProduceRecords{Topic: "a", Records: []protocol.Record{{Value: []byte("v")}}}, 0, func(any, error) {})
	f.until("offline", func() bool { return s.node.checkPartitions() != nil })
	f.world.RunFor(time.Second)
	s.Process().Kill()
	restart("after a log failed", false)
}

func TestTooFewNodesFoundNothing(t *testing.T) {
	f := newFleet(t, 3)
	f.ships[0].boot(3)
	f.ships[1].boot(3)
	f.world.RunFor(30 * time.Second)
	if f.ships[0].node != nil || f.ships[1].node != nil {
		t.Error("two of three nodes founded a cluster")
	}
	f.ships[2].boot(3)
	f.ready(f.ships...)
	f.one(f.ships...)
}

// A founder that lost its disk has the same command line as ever. What it led is offline: nobody takes an empty log for the old one.
func TestAFounderWithoutItsDataJoins(t *testing.T) {
	f := newFleet(t, 3)
	for _, s := range f.ships {
		s.boot(3)
	}
	f.ready(f.ships...)
	id := f.one(f.ships...)
	if row := f.ships[1].createUnreplicated("t", 6); row.Failed() {
		t.Fatal(row.Fault)
	}
	f.world.RunFor(2 * time.Second) // until all three vote: before that the metadata is only the founder's
	first := f.ships[0]
	first.Process().Kill()
	first.dirs = "new"
	first.boot(3)
	f.ready(first)
	if again := f.one(f.ships...); again != id {
		t.Errorf("the cluster is %s, it was %s", again, id)
	}
	offline := 0
	topic, _ := f.ships[1].node.Images().Load().Topic("t")
	for _, p := range topic.EachPartition {
		if p.Leader == protocol.NoNode {
			offline++
		} else if p.Leader == 1 {
			t.Error("a node leads without its data")
		}
	}
	if offline != 2 {
		t.Errorf("%d partitions are offline, want 2", offline)
	}
	first.node.Table().Each(func(h *partition.Handle) bool {
		if h.View().Leader {
			t.Errorf("%v is led without its data", h.Partition)
		}
		return true
	})
}

func TestANodeOfAnotherClusterStaysOutside(t *testing.T) {
	f := newFleet(t, 3)
	stranger := f.ships[2]
	stranger.more = []protocol.ConfigEntry{{Key: "peer.join", Value: ""}}
	stranger.boot(0) // founds a cluster of its own
	f.ready(stranger)
	f.ships[0].boot(2)
	f.ships[1].boot(2)
	f.world.RunFor(5 * time.Second)
	if f.ships[0].node != nil {
		f.one(f.ships...) // they found a cluster that was there
		return
	}
	t.Error("nodes that see a cluster do not join it")
}

func TestASecondNodeWithTheIDOfALiveOneIsRefused(t *testing.T) {
	f := newFleet(t, 4)
	for _, s := range f.ships[:3] {
		s.boot(3)
	}
	f.ready(f.ships[:3]...)
	twin := f.ships[3]
	twin.id = 2
	twin.boot(3)
	f.world.RunFor(20 * time.Second)
	if twin.ready {
		t.Error("two nodes have node.id 2")
	}
	if row := f.ships[1].create("t", 3); row.Failed() {
		t.Errorf("the first of them is disturbed: %v", row.Fault)
	}
}

// A copy of a node's directories, started beside it, ends and says why. The node does not lose a link by it.
func TestACopyOfANodeEndsAndDisturbsNobody(t *testing.T) {
	f := newFleet(t, 4)
	for _, s := range f.ships[:3] {
		s.boot(3)
	}
	f.ready(f.ships[:3]...)
	original, twin := f.ships[1], f.ships[3]
	twin.id = original.id
	files, err := twin.Boot().Env().OpenFS(twin.dirs)
	if err != nil {
		t.Fatal(err)
	}
	copyTree(t, original.Disk.Inspect(original.dirs), files, ".")
	twin.Process().Kill()
	f.world.RunFor(time.Second)
	before := original.node.links.metrics.Lost.Load()
	twin.boot(3)
	f.until("an end of the copy", func() bool { return twin.failed != nil })
	if !errors.Is(twin.failed, cluster.ErrNotTaken) || !strings.Contains(twin.failed.Error(), "copies of it") {
		t.Errorf("it ended with %v", twin.failed)
	}
	if lost := original.node.links.metrics.Lost.Load() - before; lost > 0 || twin.ready {
		t.Errorf("the original lost %d links; the copy was ready: %v", lost, twin.ready)
	}
}

// copyTree copies the small files of a directory, without the lock.
func copyTree(t *testing.T, from, to env.FS, dir string) {
	t.Helper()
	entries, err := from.ReadDir(dir)
	for _, e := range entries {
		name := path.Join(dir, e.Name)
		if e.IsDir {
			if err = errors.Join(err, to.Mkdir(name)); err == nil {
				copyTree(t, from, to, name)
			}
			continue
		}
		content, failed := storage.ReadFile(from, name)
		if err = errors.Join(err, failed); e.Name != ".lock" && err == nil {
			err = storage.ReplaceFile(to, dir, e.Name, content)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A node that was removed while it was away comes back with its data, as in Kafka.
func TestARemovedNodeThatComesBackIsTakenIn(t *testing.T) {
	f := newFleet(t, 4)
	for _, s := range f.ships {
		s.boot(4)
	}
	f.ready(f.ships...)
	gone, at := f.ships[3], f.ships[0]
	if row := at.createUnreplicated("t", 8); row.Failed() {
		t.Fatal(row.Fault)
	}
	registered := func() bool { _, there := at.node.Images().Load().Node(4); return there }
	gone.Process().Kill()
	f.until("fenced", func() bool { n, _ := at.node.Images().Load().Node(4); return n.Fenced })
	at.node.System().Ask(at.node.controller(), &protocol.UnregisterBroker{Node: 4}, 0, func(reply any, err error) {
		if err != nil || reply.(*protocol.BrokerUnregistered).Failed() {
			t.Errorf("%+v, %v", reply, err)
		}
	})
	f.until("removed", func() bool { return !registered() })
	f.world.RunFor(time.Second)
	gone.boot(4)
	f.ready(gone)
	if gone.node.Table().Len() != 2 {
		t.Errorf("it has %d partitions, want 2", gone.node.Table().Len())
	}
}
