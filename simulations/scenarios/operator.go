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
	"github.com/troupe-broker/troupe/cluster"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const (
	recoveryTimeout = 2 * time.Second  // leader.recovery.timeout.ms
	recoveryMax     = 40 * time.Second // for anything that must succeed
)

// operator is a sequential script that stops nodes, changes their disks and starts them again. It is also the only
// client, so it knows exactly which records are committed. After the first violation its steps do nothing.
type operator struct {
	*run
	draw     *sim.Stream
	topics   []*trackedTopic
	conns    map[*node]*blockingConn
	refused  map[*node]error // why a process exited, until the fix is applied
	victim   *node           // the only node whose disk may be wiped
	snapshot diskFiles       // of the victim, some writes before the fault
	written  int
	read     int64
	story    []string // the steps so far, for violations

	lagging     bool // a node was down during the last writes
	rolledBack  bool // a majority of the nodes may lack the last metadata
	clientsWait bool // until the cluster is healthy
}

// Operator checks that, while one intact copy of a committed record exists, the cluster neither destroys it nor
// serves a log without it, and that all replicas recover.
func Operator(seed uint64, trace io.Writer) *Result {
	return runOperator(seed, operatorFaults[seed%uint64(len(operatorFaults))], nil, trace)
}

func runOperator(seed uint64, fault operatorFault, tiering *Tiering, trace io.Writer) *Result {
	draw := sim.NewStream(seed, "operator")
	plan := Plan{
		Nodes: 3 + fault.spareNodes, LogDirs: []string{"/one", "/one,/two"}[draw.IntN(2)],
		SegmentBytes: draw.Between(200, 500), IndexBytes: 100, Leisurely: draw.Chance(0.5), Tiering: tiering,
	}
	o := &operator{
		run: newRun(seed, plan, trace), draw: draw, conns: map[*node]*blockingConn{}, refused: map[*node]error{},
	}
	old := rand.Reader
	rand.Reader = o.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	o.damage.all = true // a corrupt log may fail to close
	o.bootstrap()
	if o.ok() {
		o.breakRequests()
		fault.play(o)
		o.awaitRecovery()
		o.work()
		o.awaitTiering()
		o.awaitRecovery()
	}
	o.count("operator: " + fault.name)
	out := &Result{
		Scenario: "operator", Seed: seed, Hash: o.world.Trace.Hash(), Steps: o.world.Steps(), Virtual: o.world.Now(),
		Acked: o.stage.Acked, Read: o.read, Lives: o.lives, Seen: o.seen, Drawn: strings.Join(o.story, "; "),
	}
	for _, v := range o.world.Failures() {
		out.Violations = append(out.Violations, fmt.Sprintf("%s: %s [%s]", fault.name, v, out.Drawn))
	}
	return out
}

func (o *operator) ok() bool { return len(o.world.Failures()) == 0 }

func (o *operator) fail(format string, args ...any) {
	if o.ok() {
		o.world.Fail(format, args...)
	}
}

func (o *operator) note(format string, args ...any) {
	if o.ok() {
		o.story = append(o.story, fmt.Sprintf(format, args...))
		o.world.Trace.Printf("operator: "+format, args...)
	}
}

func (o *operator) sleep(d time.Duration) {
	o.until(d, func() bool { return false })
	if o.loops() {
		o.fail("%d steps and no end", o.world.Steps())
	}
}

// await polls until pending returns nil, and reports its last error as a violation after recoveryMax.
func (o *operator) await(pending func() error) { o.awaitFor(recoveryMax, pending) }

func (o *operator) awaitFor(limit time.Duration, pending func() error) {
	end := o.world.Now() + limit
	for pause := 10 * time.Millisecond; o.ok(); pause = min(pause*3/2, time.Second) {
		err := pending()
		if err == nil {
			return
		}
		if o.world.Now() > end {
			if limit == recoveryMax {
				o.checkCopies()
			}
			o.fail("after %v: %v", limit, err)
		}
		o.sleep(pause)
	}
}

func (o *operator) shuffled(nodes []*node) []*node {
	nodes = slices.Clone(nodes)
	o.draw.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// bootstrap starts the cluster, sorts the voters to the end of o.nodes and creates topics on the first three nodes.
func (o *operator) bootstrap() {
	for _, n := range o.nodes {
		n.restarting = true // only the operator starts nodes
		n.refused = func(err error) { o.refused[n] = err }
		n.overrides = map[string]string{
			"leader.recovery.timeout.ms": fmt.Sprint(recoveryTimeout.Milliseconds()), "log.scrub.interval.ms": "3000",
			"transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "300",
			"auto.replica.rebalance.enable": "false", "log.cleaner.dedupe.buffer.size": "1048576",
		}
		o.start(n)
	}
	o.await(o.unhealthy)
	voters := o.voters()
	o.nodes = o.shuffled(o.nodes)
	if i := slices.IndexFunc(o.nodes, func(n *node) bool { return !slices.Contains(voters, n.id) }); i > 0 {
		o.nodes[0], o.nodes[i] = o.nodes[i], o.nodes[0]
	}
	for _, name := range []string{plainTopic, compactedTopic, transactionalTopic} {
		o.createTopic(name)
	}
	o.await(o.unhealthy)
	o.work()
	o.story = nil
}

func (o *operator) start(n *node) {
	if !o.ok() || n.host.Process() != nil {
		return
	}
	o.note("start %d", n.id)
	delete(o.refused, n)
	n.boot()
	if l := n.life; l != nil {
		// The step checks of the other scenarios assume that a disk keeps what was synced.
		l.process.Check = l.traceStep
	}
}

// stop ends a process by SIGTERM, SIGKILL or a power loss.
func (o *operator) stop(n *node) {
	if how := o.draw.IntN(4); how < 2 || !n.ready() {
		o.note("%s %d", []string{"kill", "power off"}[how%2], n.id)
		n.crash(how%2 == 1)
		return
	}
	o.note("stop %d", n.id)
	n.stopCleanly()
	o.until(2*stopMax, func() bool { return n.host.Process() == nil })
}

// startAll starts the stopped nodes in any order. Clients use the cluster in between, at times for so long that the
// controller gives up waiting for the nodes that are still down.
func (o *operator) startAll() {
	for _, n := range o.shuffled(o.nodes) {
		if n.host.Process() != nil {
			continue
		}
		if o.any(func(n *node) bool { return n.life != nil }) && o.draw.Chance(0.4) {
			pause := o.draw.Duration(0, 3*recoveryTimeout).Round(time.Millisecond)
			o.note("wait %v", pause)
			o.sleep(pause)
			o.probe()
		}
		o.start(n)
	}
}

// applyFixes does what `troupe start` advises for each refusal, and starts the node again.
func (o *operator) applyFixes() {
	for _, n := range o.nodes {
		err := o.refused[n]
		if err == nil || n.host.Process() != nil {
			continue
		}
		is := func(target error) bool { return errors.Is(err, target) }
		switch {
		case is(broker.ErrRejoin): // broker.Start starts again by itself
		case n != o.victim:
			o.fail("node %d has an intact disk and exits: %v", n.id, err)
		case is(syscall.ENOSPC): // space has been freed
		case is(broker.ErrIdentity), is(cluster.ErrClusterID):
			o.note("restore meta.properties of %d", n.id)
			o.restoreInEachDirectory(n, "meta.properties", o.snapshot)
		case is(broker.ErrDirectoryList):
			o.note("delete %s of %d", storage.SiblingsName, n.id)
			o.restoreInEachDirectory(n, storage.SiblingsName, nil)
		case is(broker.ErrMissing):
			o.note("give up the missing directory of %d", n.id)
			o.forgetMissingDirectory(n, err)
		case is(broker.ErrForeign), is(broker.ErrNotOurs):
			o.note("wipe %d", n.id)
			n.host.Disk.Replace()
			o.victim = nil
		default:
			o.fail("node %d exits with an error that has no known fix: %v", n.id, err)
		}
		o.count("refused starts")
		o.start(n)
	}
}
