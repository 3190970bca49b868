package scenarios

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Bounds of the phases, in virtual time.
const (
	setupMax    = 30 * time.Second
	livenessMax = 2 * time.Minute
	drainMax    = 3 * time.Minute
	restartMax  = 30 * time.Second
	settleMax   = 15 * time.Second
	stepsMax    = 5_000_000 // of one run, for each node: more is a loop
)

// run is one world: the nodes of a cluster and their clients.
type run struct {
	world      *sim.World
	nodes      []*node // by id
	net        *sim.Network
	bucket     *sim.Bucket // nil without Plan.Tiering
	storeMover *storeMover // nil without Tiering.Moves
	plan       Plan
	stage      *workload.Stage
	env        *workload.Simulated
	crypto     io.Reader

	lives       int // of all nodes
	leaders     map[leadership]protocol.NodeID
	committed   map[protocol.TopicPartition]committed
	epochs      map[position]int32 // of records that were called committed
	newest      *image.Image       // of any node
	uploaded    map[protocol.TopicPartition]int64
	damage      damage
	healed      bool
	seen        map[string]int
	acks        int
	admin       *workload.Admin
	producers   []*workload.Producer
	transactors []*workload.Transactor
	consumers   []*workload.Consumer
	coordinated []workload.Coordinated
	programs    []*sim.Host        // of the applications
	audience    *workload.Audience // of the streams application; nil: there is none
	final       *workload.Reader

	configure func(*node, *broker.Config)      // if set, adjusts each process before it starts
	onImage   func(before, after *image.Image) // if set, is called when newest has changed
}

// Swarm runs a node under the clients and faults that the seed draws. crypto/rand.Reader belongs to the run meanwhile: one world at a
// time in one process.
func Swarm(seed uint64, trace io.Writer) *Result { return RunPlan(seed, DrawPlan(seed), trace) }

// Transactions is Swarm with transactional producers.
func Transactions(seed uint64, trace io.Writer) *Result {
	plan := DrawPlan(seed)
	drawTransactions(&plan, sim.NewStream(seed, "transactions"))
	r := RunPlan(seed, plan, trace)
	r.Scenario = "transactions"
	return r
}

// Groups is Swarm with clients of coordinators: members of groups of both generations, plain commits, exactly-once copies.
func Groups(seed uint64, trace io.Writer) *Result {
	plan := DrawPlan(seed)
	drawGroups(&plan, sim.NewStream(seed, "groups"))
	r := RunPlan(seed, plan, trace)
	r.Scenario = "groups"
	return r
}

// Cluster is Swarm, Transactions or Groups on three to five nodes that found a cluster, over a network that breaks.
func Cluster(seed uint64, trace io.Writer) *Result {
	plan := DrawPlan(seed)
	drawCluster(&plan, sim.NewStream(seed, "cluster"))
	drawLate(&plan, sim.NewStream(seed, "late"))
	drawSickness(&plan, sim.NewStream(seed, "sickness"))
	r := RunPlan(seed, plan, trace)
	r.Scenario = "cluster"
	return r
}

// Failover is Cluster with more work and rarer faults, for more than a minute.
func Failover(seed uint64, trace io.Writer) *Result {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "failover")
	drawCluster(&plan, s)
	drawFailover(&plan, s)
	drawLate(&plan, sim.NewStream(seed, "late"))
	drawSickness(&plan, sim.NewStream(seed, "sickness"))
	r := RunPlan(seed, plan, trace)
	r.Scenario = "failover"
	return r
}

// Compaction is Swarm with compacted topics.
func Compaction(seed uint64, trace io.Writer) *Result {
	plan := DrawPlan(seed)
	drawCompaction(&plan, sim.NewStream(seed, "compaction"))
	r := RunPlan(seed, plan, trace)
	r.Scenario = "compaction"
	return r
}

// RunPlan runs a plan.
func RunPlan(seed uint64, plan Plan, trace io.Writer) *Result {
	r := newRun(seed, plan, trace)
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	r.play()
	return r.result()
}

func newRun(seed uint64, plan Plan, trace io.Writer) *run {
	if plan.WritePath == (WritePath{}) {
		plan.WritePath = drawWritePath(seed)
	}
	w := sim.NewWorld(seed, trace)
	r := &run{
		world: w, net: w.NewNetwork(), plan: plan, crypto: w.Stream("crypto"),
		leaders: map[leadership]protocol.NodeID{}, committed: map[protocol.TopicPartition]committed{}, seen: map[string]int{},
		epochs: map[position]int32{}, newest: image.Empty(),
	}
	if plan.Tiering != nil {
		r.bucket, r.uploaded = newBucket(w), map[protocol.TopicPartition]int64{}
		if plan.Tiering.Moves {
			r.storeMover = newStoreMover(r)
		}
	}
	r.env = &workload.Simulated{World: w, Network: r.net}
	for i := range plan.Nodes {
		n := newNode(r, protocol.NodeID(i+1))
		r.nodes, r.env.Nodes = append(r.nodes, n), append(r.env.Nodes, n.reached())
	}
	r.stage = workload.NewStage(r.env, plan.Clients, w.Fail)
	r.stage.SetQueues(plan.Queues)
	r.stage.Acknowledged = r.audit
	r.stage.Excused = func(t *workload.Topic) bool {
		return r.mayLose(t) || r.damage.any()
	}
	r.stage.Replaced = func(key protocol.TopicPartition, n protocol.NodeID) bool {
		by := r.committed[key].by
		return by != 0 && by != n
	}
	r.stage.Home, r.stage.OutOfRange = r.home, r.outOfRange
	return r
}

// home is the partition whose leader coordinates a group, if any node knows of one.
func (r *run) home(id string) (key protocol.TopicPartition) {
	for _, n := range r.nodes {
		if n.life == nil || n.life.broker == nil {
			continue
		}
		if t, ok := n.life.broker.Images().Load().Topic(protocol.OffsetsTopic); ok {
			return protocol.TopicPartition{Topic: t.ID, Partition: group.PartitionOf(id, t.NumPartitions())}
		}
	}
	return key
}

// any reports whether something is true of a node.
func (r *run) any(is func(*node) bool) bool { return slices.ContainsFunc(r.nodes, is) }

// play goes through the phases; the first that fails ends the run, since what follows would only repeat it.
func (r *run) play() {
	r.world.Trace.Printf("plan: %v", r.plan)
	for _, phase := range []func() bool{r.setup, r.prepare, r.safety, r.liveness, r.drain, r.restart} {
		if !phase() || len(r.world.Failures()) > 0 {
			return
		}
	}
}

// loops reports more steps than a run has that ends.
func (r *run) loops() bool { return r.world.Steps() > uint64(len(r.nodes))*stepsMax }

func (r *run) until(limit time.Duration, done func() bool) bool {
	return r.world.RunUntil(limit, func() bool {
		return done() || r.loops() || len(r.world.Failures()) > 0
	}) && done()
}

// setup starts the nodes and creates the first topics, without faults.
func (r *run) setup() bool {
	for _, n := range r.nodes {
		if n.restarting = n.id == r.plan.Late; !n.restarting {
			n.boot()
		}
	}
	if !r.until(setupMax, func() bool { return !r.any(func(n *node) bool { return !n.ready() && !n.restarting }) }) {
		r.world.Fail("setup: not all nodes are ready after %v", setupMax)
		return false
	}
	r.admin = workload.StartAdmin(r.stage, r.plan.AdminPace)
	if !r.until(setupMax, func() bool { return len(r.stage.Topics()) >= r.plan.Clients.Topics }) {
		r.world.Fail("setup: %d of %d topics after %v", len(r.stage.Topics()), r.plan.Clients.Topics, setupMax)
		return false
	}
	if r.plan.NewDisk == 0 {
		return true
	}
	voting := false // of two voters none may lose its disk, nor while the third becomes one
	r.admin.AwaitVoters(3, func() { r.world.After(time.Second, func() { voting = true }) })
	if !r.until(setupMax, func() bool { return voting }) {
		r.world.Fail("setup: fewer than three nodes vote after %v", setupMax)
	}
	return voting
}

// safety lets clients and faults loose.
func (r *run) safety() bool {
	nemesis := r.unleash()
	if r.plan.Late != 0 {
		r.world.After(r.world.Stream("late").Duration(0, r.plan.Span/2), r.nodes[r.plan.Late-1].join)
	}
	for i := range r.plan.Clients.Producers {
		r.producers = append(r.producers, workload.StartProducer(r.stage, fmt.Sprint("producer-", i)))
	}
	for i := range r.plan.Clients.Transactors {
		r.transactors = append(r.transactors, workload.StartTransactor(r.stage, fmt.Sprint("transactor-", i)))
	}
	for i := range r.plan.Clients.Consumers {
		r.consumers = append(r.consumers, workload.StartConsumer(r.stage, fmt.Sprint("consumer-", i)))
	}
	if r.plan.Coordinators {
		r.coordinated = r.stage.StartCoordinated()
	}
	r.startApplications()
	r.startPerformers()
	r.until(r.plan.Span, func() bool { return false })
	nemesis.heal()
	return len(r.world.Failures()) == 0
}

// liveness requires, with all faults healed, that everything works again: a log that went offline is one restart away.
func (r *run) liveness() bool {
	r.healed = true
	heals := func(n *node) bool {
		return n.host.Disk.Injected == 0 && r.plan.Rot == 0 && n.host.Process() != nil && n.life.wounded()
	}
	if !r.until(livenessMax, func() bool { return !r.any(heals) }) {
		r.world.Fail("liveness: something is offline %v after refusals that pass", livenessMax)
		return false
	}
	for _, n := range r.nodes {
		if n.host.Process() == nil || n.life.wounded() {
			n.crash(false)
		}
	}
	if r.plan.NewDisk > 0 {
		r.until(livenessMax, func() bool { return !r.any(func(n *node) bool { return !n.ready() }) })
		r.nodes[r.plan.NewDisk-1].noteLost()
	}
	if r.damage.any() { // it may be all there is
		led := r.plan.NewDisk == 0
		if !led {
			r.admin.Recover(func() { led = true })
		}
		if !r.until(livenessMax, func() bool { return led && !r.any(func(n *node) bool { return !n.ready() }) }) {
			r.world.Fail("liveness: not all nodes are ready, or a partition has no leader after an unclean election (all led: %v)", led)
		}
		return true
	}
	before := r.stage.Acked
	if !r.until(livenessMax, func() bool {
		return r.stage.Acked >= before+int64(len(r.producers)+len(r.transactors)) || len(r.stage.Topics()) == 0
	}) {
		r.world.Fail("liveness: %d batches acknowledged in %v after all faults were healed", r.stage.Acked-before, livenessMax)
		return false
	}
	return true
}

// drain ends the clients and reads everything.
func (r *run) drain() bool {
	r.stage.Stop()
	if !r.until(drainMax, func() bool {
		return !slices.ContainsFunc(r.producers, func(p *workload.Producer) bool { return !p.Idle() }) &&
			!slices.ContainsFunc(r.transactors, func(t *workload.Transactor) bool { return !t.Idle() }) &&
			!slices.ContainsFunc(r.coordinated, func(c workload.Coordinated) bool { return !c.Idle() })
	}) {
		r.world.Fail("drain: producers still wait for answers after %v", drainMax)
		return false
	}
	if behind := ""; !r.until(livenessMax, func() bool { behind = r.behind(); return behind == "" }) {
		r.world.Fail("drain: after %v without faults %s", livenessMax, behind)
		return false
	}
	r.stage.Halt()
	r.world.RunFor(cmp.Or(r.plan.Settle, settleMax)) // what nobody waits for (acks=0, connections that hang) ends too
	if !r.curtain() {
		return false
	}
	if !r.until(livenessMax, func() bool { return r.straggler() == "" }) {
		r.world.Fail("drain: after %v without faults %s", livenessMax, r.straggler())
		return false
	}
	if !r.awaitUploads() {
		return false
	}
	r.compareReplicas()
	final := r.finish("final", workload.StartReader(r.stage, "final", true))
	if final == nil {
		return false
	}
	// What nobody ended ends by its timeout, so in the end nothing is undecided.
	if (len(r.transactors) > 0 || r.plan.Coordinators) && r.finish("committed", workload.StartCommittedReader(r.stage, "committed")) == nil {
		return false
	}
	if look := r.look("last"); look == nil {
		return false
	} else {
		look.NoteCopied()
	}
	r.seen["records read"] = int(final.Reads)
	r.final = final
	r.countRemoteRead()
	return r.awaitUploads()
}

// behind describes a consumer that has not caught up.
func (r *run) behind() string {
	for _, c := range r.consumers {
		if behind := c.Behind(); behind != "" {
			return behind
		}
	}
	for _, c := range r.coordinated {
		if behind := c.Behind(); behind != "" {
			return behind
		}
	}
	return ""
}

// look asks for every committed offset once more; nil if that did not end.
func (r *run) look(name string) *workload.LastLook {
	look := workload.StartLastLook(r.stage, name+"-look")
	if !r.until(drainMax, look.Done) {
		r.world.Fail("%s look at offsets: not finished after %v: %s", name, drainMax, look.Left())
		return nil
	}
	return look
}

// finish waits for a final read; nil if it did not end.
func (r *run) finish(name string, reader *workload.Reader) *workload.Reader {
	reader.Skip = func(key protocol.TopicPartition) bool { return r.damage.of(key) }
	if !r.until(drainMax, reader.Done) {
		r.world.Fail("%s read: not finished after %v:%s", name, drainMax, reader.Left())
		return nil
	}
	return reader
}

// restart stops or crashes all nodes once more and compares what they recover with what was read.
func (r *run) restart() bool {
	if r.audience != nil {
		return true // it says nothing about the application, and would be a fifth of the cost
	}
	clean, lives := r.nodes[0].down.Chance(0.5), r.lives
	for _, n := range r.nodes {
		if clean {
			n.stopCleanly()
		} else {
			n.crash(n.down.Chance(0.5))
		}
	}
	if !r.until(restartMax, func() bool { return !r.any(func(n *node) bool { return !n.ready() || n.life.server.Life <= lives }) }) {
		r.world.Fail("restart: not all nodes are back after %v", restartMax)
		return false
	}
	again := r.finish("second", workload.StartReader(r.stage, "second", false))
	if again == nil {
		return false
	}
	for _, key := range r.final.Order {
		t, from := r.topic(key), int64(0)
		if t.Replicated { // another replica leads, perhaps, and has what nobody said was deleted, or no longer has it
			from = r.stage.Trimmed(key)
		}
		if !r.damage.of(key) && !t.Compacted && (clean || !r.mayLose(t)) && !r.final.Same(again, key, from) {
			r.world.Fail("restart: %v reads differently after it (clean %v)", key, clean)
		}
	}
	if r.look("second") == nil {
		return false
	}
	verified := false
	r.admin.Verify(func() { verified = true })
	if !r.until(restartMax, func() bool { return verified }) && len(r.world.Failures()) == 0 {
		r.world.Fail("restart: no metadata after %v", restartMax)
	}
	return r.awaitUploads()
}

// topic is the one of a partition; nil if clients do not use it, or no more.
func (r *run) topic(key protocol.TopicPartition) *workload.Topic {
	if i := slices.IndexFunc(r.stage.Topics(), func(t *workload.Topic) bool { return t.ID == key.Topic }); i >= 0 {
		return r.stage.Topics()[i]
	}
	return nil
}

// mayLose reports whether the power losses there were may have taken acknowledged records of a topic.
func (r *run) mayLose(t *workload.Topic) bool {
	unplugged := slices.ContainsFunc(r.nodes, func(n *node) bool { return n.powerLosses > 0 })
	return t.Durability == protocol.DurabilityOS && !t.Replicated && unplugged || r.stage.Rec.History().Unkept(&t.Topic)
}

// result closes the books.
func (r *run) result() *Result {
	out := &Result{
		Scenario: "swarm", Seed: r.world.Seed, Hash: r.world.Trace.Hash(), Steps: r.world.Steps(), Virtual: r.world.Now(), Acked: r.stage.Acked,
		Violations: slices.Clone(r.world.Failures()), Lives: r.lives, Seen: r.seen, Drawn: r.plan.String(),
	}
	if r.loops() {
		out.Violations = append(out.Violations, fmt.Sprintf("%d steps and no end", r.world.Steps()))
	}
	if r.final != nil {
		out.Read = r.final.Reads
	}
	for _, counts := range []map[string]int{r.stage.Seen, r.stage.Answers} {
		for k, n := range counts {
			r.seen[k] += n
		}
	}
	r.countBucket()
	out.Violations = append(out.Violations, r.unwelcome()...)
	if r.seen["log: corrupt batch on disk"] > 0 && r.plan.Rot == 0 { // a repair would hide it
		out.Violations = append(out.Violations, "a node called a batch damaged though nothing has rotted")
	}
	for _, a := range r.stage.Rec.History().Check() {
		out.Violations = append(out.Violations, a.String())
	}
	for _, c := range invariant.Snapshot() {
		r.seen["sometimes: "+c.Name] += int(c.Taken)
	}
	return out
}

// unwelcome are the errors that a healthy node must not answer.
func (r *run) unwelcome() (out []string) {
	if !r.plan.NoErrors {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.stage.Answers)) {
		_, code, _ := strings.Cut(name, " ")
		switch code {
		case "NONE", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "NOT_LEADER_FOR_PARTITION", "OFFSET_OUT_OF_RANGE": // of deleted topics and records
		default:
			out = append(out, fmt.Sprintf("a healthy node answered %d times %s", r.stage.Answers[name], name))
		}
	}
	return out
}

func (r *run) count(what string) { r.seen[what]++ }
