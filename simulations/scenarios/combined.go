package scenarios

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/raft"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// How long the operator watches a fault, with all nodes up, before using its runbook.
const (
	quorumPatience = 15 * time.Second
	leaderPatience = 4 * time.Second
)

// combined is an operator who follows no procedure. Any step may follow any other, on any node, while automatic repair
// and balancing run. Only at the end are all nodes started and the runbooks applied.
type combined struct {
	*operator
	snapshots map[*node]diskFiles
	minISR    int
	wiped     bool // two empty nodes could bootstrap a second cluster, so one disk is replaced at most

	producerIDs map[int64]bool
	schemaIDs   map[int32]int // the serial in each schema's subject
	// excused are the records that the operator has exported, or whose last copy was on a disk that was overwritten.
	excused serials
	// reported are the records that a broker has shown as set aside.
	reported serials
	// gaveUp says that the operator has requested an unclean election or has recovered the quorum.
	gaveUp bool
}

// Combined checks that the cluster never removes the last copy of an acknowledged record, never issues an ID twice,
// and is not healthy while it lacks a record that one of its disks has, or that it has given up by itself.
func Combined(seed uint64, trace io.Writer) *Result { return runCombined(seed, nil, trace) }

func runCombined(seed uint64, tiering *Tiering, trace io.Writer) *Result {
	draw := sim.NewStream(seed, "combined")
	plan := Plan{
		Nodes: []int{3, 3, 4, 4, 5}[draw.IntN(5)], LogDirs: []string{"/one", "/one", "/one,/two"}[draw.IntN(3)],
		SegmentBytes: draw.Between(200, 800), IndexBytes: 100, Leisurely: draw.Chance(0.8), Tiering: tiering,
	}
	r := newRun(seed, plan, trace)
	c := &combined{
		operator:  &operator{run: r, draw: draw, conns: map[*node]*blockingConn{}, refused: map[*node]error{}},
		snapshots: map[*node]diskFiles{}, minISR: []int{1, 2, 2, 2}[draw.IntN(4)],
		producerIDs: map[int64]bool{}, schemaIDs: map[int32]int{}, excused: serials{}, reported: serials{},
	}
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	r.damage.all = true // a log on a full disk may fail to close
	for _, phase := range []func(){c.startNodes, c.play, c.heal, c.checkReported} {
		if c.ok() {
			phase()
		}
	}
	for _, count := range invariant.Snapshot() {
		r.seen["sometimes: "+count.Name] += int(count.Taken)
	}
	out := &Result{
		Scenario: "combined", Seed: seed, Hash: r.world.Trace.Hash(), Steps: r.world.Steps(), Virtual: r.world.Now(),
		Acked: r.stage.Acked, Read: c.read, Lives: r.lives, Seen: r.seen, Drawn: strings.Join(c.story, "; "),
	}
	for _, v := range r.world.Failures() {
		out.Violations = append(out.Violations, fmt.Sprintf("%s [%s]", v, out.Drawn))
	}
	return out
}

func (c *combined) startNodes() {
	gossip := newGossip(c.run)
	c.configure = func(n *node, cfg *broker.Config) {
		gossip.configure(n, cfg)
		cfg.Schemas = state.New()
	}
	setAsideBytes := []string{"1", "1073741824"}[c.draw.IntN(2)]
	snapshotBytes := []string{"400", "2000", "20000"}[c.draw.IntN(3)]
	for _, n := range c.nodes {
		n.restarting = true // only the operator starts nodes
		n.refused = func(err error) { c.refused[n] = err }
		n.overrides = map[string]string{
			"leader.recovery.timeout.ms": "500", "auto.replica.repair.after.ms": "1500",
			"auto.balance.interval.ms": "500", "min.insync.replicas": fmt.Sprint(c.minISR),
			"log.cleaner.backoff.ms": "2000", "log.cleaner.dedupe.buffer.size": "65536",
			"log.set.aside.bytes": setAsideBytes, "broker.rack": "",
			"metadata.log.max.record.bytes.between.snapshots": snapshotBytes,
		}
		c.start(n)
	}
	c.await(c.unhealthy)
	c.story = nil
	c.note("%d nodes, min ISR %d", len(c.nodes), c.minISR)
	c.createTopic()
	c.useClients()
}

// heal ends the faults, starts every node and applies the runbooks until the cluster serves all partitions.
func (c *combined) heal() {
	c.note("heal")
	c.healStore()
	c.reconnect()
	for _, n := range c.nodes {
		n.host.Disk.Capacity = 0
	}
	c.startStopped()
	controlled, led := c.world.Now(), c.world.Now()
	c.awaitFor(3*recoveryMax, func() error {
		c.restartExited()
		now := c.world.Now()
		if c.controller() != nil {
			controlled = now
		} else if now-controlled > quorumPatience {
			c.recoverQuorum()
			controlled = c.world.Now()
		}
		if len(c.leaderless()) == 0 || c.any(func(n *node) bool { return !n.ready() }) {
			led = now
		} else if now-led > leaderPatience {
			c.electUnclean()
			led = now
		}
		c.check()
		return c.unhealthy()
	})
}

// restartExited does what `troupe start` advises for each node that has exited, and starts it again.
func (c *combined) restartExited() {
	for _, n := range c.nodes {
		err := c.refused[n]
		if err == nil || n.host.Process() != nil {
			continue
		}
		switch {
		case errors.Is(err, broker.ErrRejoin), errors.Is(err, syscall.ENOSPC), errors.Is(err, cluster.ErrNotTaken):
		case errors.Is(err, raft.ErrRemoved):
			c.note("remove the metadata log of %d", n.id)
			c.restoreInEachDirectory(n, cluster.MetadataDir, nil)
		default:
			c.fail("node %d exits with an error that has no known fix: %v", n.id, err)
		}
		c.start(n)
	}
}

// recoverQuorum follows "The quorum is lost" in docs/recovery-metadata.md.
func (c *combined) recoverQuorum() {
	c.note("recover the quorum")
	c.count("quorums recovered")
	c.gaveUp = true
	var best *cluster.Salvaged
	var chosen *node
	for _, n := range c.nodes {
		n.crash(false)
		c.asSurvivor(n, func(s *broker.Survivor) error {
			found, err := s.Metadata()
			if err == nil && (best == nil ||
				slices.Compare([]uint64{found.Epoch, found.Offset}, []uint64{best.Epoch, best.Offset}) > 0) {
				best, chosen = found, n
			}
			return nil
		})
	}
	if chosen == nil {
		c.fail("no node has a metadata log")
		return
	}
	var id string
	c.asSurvivor(chosen, func(s *broker.Survivor) error {
		defer func() { id = s.ClusterID() }()
		return s.Rebuild(best)
	})
	for _, n := range c.nodes {
		if n != chosen {
			c.asSurvivor(n, func(s *broker.Survivor) error { return s.Follow(id) })
		}
	}
	for _, n := range c.nodes {
		c.start(n)
	}
}

// asSurvivor runs a step of `troupe cluster recover` on a stopped node, unless its disk is empty.
func (c *combined) asSurvivor(n *node, step func(*broker.Survivor) error) {
	settings, err := config.NewBroker(config.Values{Static: n.settings()})
	c.must(err)
	p := n.host.Boot()
	defer p.Exit()
	s, err := broker.OpenSurvivor(p.Env(), settings)
	if err == nil {
		err = errors.Join(step(s), s.Close())
	}
	if !errors.Is(err, broker.ErrNoMetadata) {
		c.must(err)
	}
}

// controller returns the node that is the active controller, or nil.
func (c *combined) controller() *node {
	for _, n := range c.nodes {
		if n.ready() && n.life.broker.Images().InTouch() && n.life.broker.Images().Load().ControllerID == n.id {
			return n
		}
	}
	return nil
}

func (c *combined) leaderless() (partitions []protocol.NamedPartition) {
	n := c.controller()
	if n == nil {
		return nil
	}
	img := n.life.broker.Images().Load()
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			if img.Leader(p) == protocol.NoNode {
				partitions = append(partitions, protocol.NamedPartition{Topic: t.Name, Partition: i})
			}
		}
	}
	return partitions
}
