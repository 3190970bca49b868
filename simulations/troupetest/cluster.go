package troupetest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/validate"
)

const (
	// nodesMax bounds the nodes of a cluster.
	nodesMax = 9
	// voters is how many nodes vote on the metadata, once there are so many.
	voters = 3
	// wait bounds everything that a test waits for here.
	wait = time.Minute
)

// Option changes what Start starts.
type Option func(*Cluster)

// Nodes is how many nodes there are; 1 unless set, 9 at most.
func Nodes(n int) Option { return func(c *Cluster) { c.nodes = make([]*node.Node, n) } }

// Racks are those of the nodes (broker.rack), in their order.
func Racks(names ...string) Option { return func(c *Cluster) { c.racks = names } }

// Set gives a setting to every node, by Kafka's name for it.
func Set(key, value string) Option { return func(c *Cluster) { c.settings[key] = value } }

// Restore starts the cluster from a restore point of a backup. It needs remote.storage.url and backup.encryption.key.
func Restore(from protocol.Restore) Option { return func(c *Cluster) { c.restore = &from } }

// Log has the nodes write what they have to say, from a level on, to the output of the test.
func Log(level slog.Level) Option {
	return func(c *Cluster) {
		c.log = slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: level}))
	}
}

// Cluster is the nodes of a test, which are numbered from 1 on, as their node.id is. Its methods fail the test if they cannot do what they are
// asked; they are for the test's goroutine.
type Cluster struct {
	restore *protocol.Restore

	t        testing.TB
	dir      string
	port     int // the first: node n has port+2(n-1) for clients, and the next one for nodes
	settings map[string]string
	racks    []string
	sockets  osenv.Sockets // nil: those of the system
	log      *slog.Logger
	nodes    []*node.Node // nil: down

	id       string
	registry atomic.Pointer[http.Handler] // nil until SchemaRegistry is called

	mu   sync.Mutex
	over bool // guarded by mu: the test must not hear of anything any more
}

// Start starts a cluster and returns when every node serves clients. It ends with the test.
func Start(t testing.TB, options ...Option) *Cluster {
	t.Helper()
	c := &Cluster{t: t, dir: t.TempDir(), settings: map[string]string{}, nodes: make([]*node.Node, 1), log: slog.New(slog.DiscardHandler)}
	for _, o := range options {
		o(c)
	}
	if n := len(c.nodes); n < 1 || n > nodesMax {
		t.Fatalf("a cluster has 1 to %d nodes, not %d", nodesMax, n)
	}
	first, release, err := c.ports()
	if err != nil {
		t.Fatal(err)
	}
	c.port = first
	t.Cleanup(func() {
		if err := errors.Join(c.end(), release()); err != nil {
			t.Errorf("the cluster did not end in good order: %v", err)
		}
	})
	id := protocol.TopicID{} // clusters have ids of the same form
	_, _ = rand.Read(id[:])
	c.id = id.String()
	errs := make([]error, len(c.nodes))
	var starting sync.WaitGroup
	for i := range c.nodes { // who founds is no question here
		starting.Go(func() { errs[i] = c.start(i, node.Cluster{ID: c.id, Joined: i > 0}) })
	}
	starting.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	if len(c.nodes) >= voters {
		c.awaitVoters()
	}
	return c
}

// ports finds some that are free: in memory all are.
func (c *Cluster) ports() (first int, release func() error, err error) {
	if c.sockets != nil {
		return 9092, func() error { return nil }, nil
	}
	return claim()
}

// awaitVoters waits until the metadata outlives any one node. Until then it is the first node's.
func (c *Cluster) awaitVoters() {
	testkit.Until(c.t, "enough nodes vote on the metadata", func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		q := c.nodes[0].Quorum(ctx)
		return q != nil && len(q.Voters) == voters
	})
}

func (c *Cluster) start(i int, found node.Cluster) error {
	settings, err := config.NewBroker(config.Values{Static: c.configure(i)})
	if err != nil {
		return fmt.Errorf("node %d: %w", i+1, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	how := node.Config{Version: "troupetest", Settings: settings, Cluster: found, Logger: c.log.With("at", i+1), OnFailure: func(f actors.Failure) { c.failed(i, f) }}
	how.Schemas, how.SchemaValidator, how.Restore = state.New(), validate.New, c.restore
	if c.sockets != nil {
		how.Listen = c.sockets.Listen
	}
	n, err := node.Start(ctx, c.Env(), how)
	if err != nil {
		return fmt.Errorf("node %d: %w", i+1, err)
	}
	c.nodes[i] = n
	return nil
}

// peerSecret keeps other processes out of the peer ports.
var peerSecret = rand.Text()

// configure is what the settings of a node are.
func (c *Cluster) configure(i int) (out []protocol.ConfigEntry) {
	n := len(c.nodes)
	all := map[string]string{
		"node.id": fmt.Sprint(i + 1), "log.dirs": filepath.Join(c.dir, fmt.Sprint("node-", i+1)), "listeners": "PLAINTEXT://" + c.kafka(i), "http.listener": "",
		"log.durability": "os", "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "4", "transaction.state.log.num.partitions": "4",
		"group.streams.initial.rebalance.delay.ms": "0",
		"peer.listeners": c.peer(i), "peer.secret": peerSecret, "default.replication.factor": fmt.Sprint(min(n, 3)),
	}
	if n > 1 {
		all["peer.join"], all["peer.bootstrap.expect"] = strings.Join(c.Peers(), ","), fmt.Sprint(n)
		all["min.insync.replicas"] = fmt.Sprint(min(n-1, 2))
	}
	if i < len(c.racks) {
		all["broker.rack"] = c.racks[i]
	}
	for key, value := range c.settings {
		all[key] = value
	}
	for key, value := range all {
		out = append(out, protocol.ConfigEntry{Key: key, Value: value})
	}
	return config.Sort(out)
}

func (c *Cluster) kafka(i int) string { return at(c.port + 2*i) }
func (c *Cluster) peer(i int) string  { return at(c.port + 2*i + 1) }

// failed hears of an actor that failed; those of a node that is killed may.
func (c *Cluster) failed(i int, f actors.Failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.t.Errorf("node %d: %v\n%s", i+1, f.Error(), f.Stack)
	}
}

// end stops everything. What still runs is not asked to hand anything over: there is nobody left for it.
func (c *Cluster) end() error {
	c.mu.Lock()
	c.over = true
	c.mu.Unlock()
	errs := make([]error, len(c.nodes))
	var ending sync.WaitGroup
	for i, n := range c.nodes {
		if n != nil {
			ending.Go(func() { errs[i] = n.Kill() })
		}
	}
	ending.Wait()
	return errors.Join(errs...)
}

// Bootstrap are the addresses for Kafka and native clients, host:port, of all nodes, whether they are up or not.
func (c *Cluster) Bootstrap() (out []string) {
	for i := range c.nodes {
		out = append(out, c.kafka(i))
	}
	return out
}

// Peers are the addresses for other nodes, likewise.
func (c *Cluster) Peers() (out []string) {
	for i := range c.nodes {
		out = append(out, c.peer(i))
	}
	return out
}

// Node is a node that is up.
func (c *Cluster) Node(id int) *node.Node {
	c.t.Helper()
	if id < 1 || id > len(c.nodes) || c.nodes[id-1] == nil {
		c.t.Fatalf("node %d is not up", id)
	}
	return c.nodes[id-1]
}

// Kill ends a node like kill -9 a process.
func (c *Cluster) Kill(id int) {
	c.t.Helper()
	c.down(id, (*node.Node).Kill)
}

// Stop ends a node in good order: others take over what it leads.
func (c *Cluster) Stop(id int) {
	c.t.Helper()
	c.down(id, func(n *node.Node) error {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		return n.Stop(ctx)
	})
}

func (c *Cluster) down(id int, how func(*node.Node) error) {
	c.t.Helper()
	n := c.Node(id)
	c.nodes[id-1] = nil
	c.rerouteRegistry()
	if err := how(n); err != nil {
		c.t.Fatalf("ending node %d: %v", id, err)
	}
}

// Restart starts a node that is down, with its data and addresses. It returns when its replicas have caught up: from then on another may go.
func (c *Cluster) Restart(id int) {
	c.t.Helper()
	if id < 1 || id > len(c.nodes) || c.nodes[id-1] != nil {
		c.t.Fatalf("node %d is not down", id)
	}
	if err := c.start(id-1, node.Cluster{}); err != nil {
		c.t.Fatal(err)
	}
	c.rerouteRegistry()
	testkit.Until(c.t, fmt.Sprintf("the replicas of node %d are in sync", id), func() bool {
		return c.inSync(c.Node(id).Images().Load())
	})
}

// inSync reports whether every replica on a node that is up is in sync.
func (c *Cluster) inSync(img *image.Image) bool {
	for t := range img.EachTopic {
		for _, p := range t.EachPartition {
			for _, r := range p.Replicas {
				if c.nodes[r-1] != nil && !slices.Contains(p.ISR, r) {
					return false
				}
			}
		}
	}
	return true
}

// any is a node that is up.
func (c *Cluster) any() *node.Node {
	c.t.Helper()
	for _, n := range c.nodes {
		if n != nil {
			return n
		}
	}
	c.t.Fatal("no node is up")
	return nil
}

// CreateTopic makes a topic with a replica on each node, on three at most, and waits until it is served.
func (c *Cluster) CreateTopic(name string, partitions int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	rows, err := c.any().CreateTopics(ctx, []protocol.NewTopic{{Name: name, Partitions: int32(partitions), ReplicationFactor: -1}})
	if err == nil && rows[0].Failed() {
		err = fmt.Errorf("%s: %s", rows[0].Code.Name(), rows[0].Reason)
	}
	if err != nil {
		c.t.Fatalf("creating topic %s: %v", name, err)
	}
}

// Leader is the node that leads a partition, once there is one that is up.
func (c *Cluster) Leader(topic string, partition int) (id int) {
	c.t.Helper()
	testkit.Until(c.t, fmt.Sprintf("partition %d of %s has a leader", partition, topic), func() bool {
		img := c.any().Images().Load()
		if t, ok := img.Topic(topic); ok {
			if p, ok := t.Partition(int32(partition)); ok {
				id = int(img.Leader(p))
			}
		}
		return id > 0 && c.nodes[id-1] != nil
	})
	return id
}
