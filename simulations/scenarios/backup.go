package scenarios

import (
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const backupKey = "0123456789abcdef0123456789abcdef"

// skewMax bounds the error of a node's clock. It is a quarter of the shortest delete.retention.ms, because a backup
// tolerates differences of half that time.
const skewMax = 5 * time.Millisecond

// backupFocus chooses the clients of a seed. All at once would make each run long, and each race rare.
type backupFocus int

const (
	onAnything backupFocus = iota
	onPipelines
	onCompaction
	onLosses
	focuses // their number
)

// backupRun is a cluster with continuous backup. Its clients are scripts that note all they do in a model, and every
// restore point is read when the bucket stores it.
type backupRun struct {
	*operator
	backupModel
	focus               backupFocus
	interval, retention time.Duration
	// pace is the mean pause of a client.
	pace    time.Duration
	skew    time.Duration // the most that a clock may be wrong
	scripts []*script
	// operation, unless nil, follows the faults while the workloads still run.
	operation func()
	// excludable are the topics that some node has been told to exclude.
	excludable []string
	// stopping ends the workloads.
	stopping bool
	// held is the node whose backup agent takes no step until heldUntil. holds counts those times.
	held      *node
	heldUntil time.Duration
	holds     int

	series  seriesState
	points  []*restorePoint // of all series, in the order of their entries
	copies  []*restoredTopic
	restore *protocol.Restore // of the cluster; nil before it
	// delivered, if set, sees every message to an actor.
	delivered func(n *node, msg any)
}

// Backup checks every restore point of a run against what the clients did.
func Backup(seed uint64, trace io.Writer) *Result {
	return runBackup("backup", seed, trace, func(b *backupRun) {
		b.underFaults(b.plan.Span, func() {
			b.planOperation()
			b.startWorkloads()
		})
		b.awaitPoint()
		if seed%8 == 0 {
			b.awaitCollection()
		}
	})
}

func runBackup(name string, seed uint64, trace io.Writer, play func(*backupRun)) *Result {
	draw := sim.NewStream(seed, name)
	focus := backupFocus(draw.IntN(int(focuses)))
	b := &backupRun{
		operator: &operator{run: newRun(seed, drawBackupPlan(draw, focus), trace), draw: draw}, focus: focus,
		interval: draw.Duration(100*time.Millisecond, 400*time.Millisecond),
		pace:     draw.Duration(40*time.Millisecond, 200*time.Millisecond),
	}
	b.retention = b.interval * time.Duration(1+draw.IntN(6))
	if focus == onCompaction {
		b.interval, b.retention, b.pace = b.interval/2, b.retention/4, b.pace/2
	}
	b.interval, b.retention = b.interval.Truncate(time.Millisecond), b.retention.Truncate(time.Millisecond)
	old := rand.Reader
	rand.Reader = b.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	drawn := fmt.Sprintf("focus %d, interval %v, retention %v, pace %v; %v",
		focus, b.interval, b.retention, b.pace, b.plan)
	b.world.Trace.Printf("plan: %s", drawn)
	b.setUp()
	play(b)
	b.endScripts()
	b.checkNoAlarm()
	b.checkUnexpired()
	for _, p := range b.points {
		b.judge(p)
	}
	b.countBucket()
	return &Result{
		Scenario: name, Seed: seed, Hash: b.world.Trace.Hash(), Steps: b.world.Steps(), Virtual: b.world.Now(),
		Acked: b.stage.Acked, Read: b.read, Lives: b.lives, Seen: b.seen, Drawn: drawn,
		Violations: slices.Clone(b.world.Failures()),
	}
}

func drawBackupPlan(s *sim.Stream, focus backupFocus) Plan {
	some := func(p float64) time.Duration {
		if d := s.Duration(700*time.Millisecond, 3*time.Second); s.Chance(p) {
			return d
		}
		return 0
	}
	nodes := [focuses][]int{
		onAnything: {1, 2, 3, 3, 4}, onPipelines: {1, 2, 2, 3, 3}, onCompaction: {1, 1, 1, 2, 3}, onLosses: {1, 1, 3},
	}[focus]
	p := Plan{
		Nodes: nodes[s.IntN(len(nodes))], LogDirs: "/one", Coordinators: true, Leisurely: true,
		Link: sim.DefaultLink, Timing: sim.DefaultTiming, Span: s.Duration(time.Second, 2500*time.Millisecond),
		Kills: some(0.3), PowerLosses: some(0.3), CleanStops: some(0.25), CrashPoints: some(0.15), Pauses: some(0.15),
		Downtime: s.Duration(time.Millisecond, 400*time.Millisecond), Writeback: []float64{0, 0.3}[s.IntN(2)],
		SegmentBytes: s.Between(300, 1500), IndexBytes: 200, Tiering: drawTiering(s),
	}
	if wires := some(0.3); p.Nodes > 1 {
		p.Wires = wires
	}
	if s.Chance(0.3) {
		p.Timing.Stall, p.Timing.StallMean = s.Float64()*0.005, s.Duration(time.Millisecond, 100*time.Millisecond)
	}
	t := p.Tiering
	t.Limits.ObjectBytes, t.Limits.SnapshotEvery = s.Between(300, 3000), s.Between(2, 5)
	t.Limits.UploadInterval = max(t.Limits.UploadInterval, 200*time.Millisecond)
	// A point needs dozens of requests in a row, and the run is short.
	t.Faults.Fail, t.Faults.SlowMean, t.Faults.LateMean = t.Faults.Fail/2, t.Faults.SlowMean/4, t.Faults.LateMean/2
	if focus != onCompaction || s.Chance(0.4) { // otherwise uploads in the background span several points
		t.Faults.Latency /= 4
	}
	if s.Chance(0.3) { // several transactions of a producer in one millisecond
		p.Timing.Work, p.Link.Delay, p.Link.Min = 20*time.Microsecond, 10*time.Microsecond, 5*time.Microsecond
	}
	return p
}

// setUp starts the cluster and creates the topics, without faults.
func (b *backupRun) setUp() {
	b.bucket.Contested, b.bucket.Changed = isEntryKey, b.objectChanged
	b.configure = func(n *node, c *broker.Config) {
		deliver := c.OnDeliver
		c.Restore, c.OnDeliver = b.restore, func(to actors.PID, msg any) {
			deliver(to, msg)
			if b.delivered != nil {
				b.delivered(n, msg)
			}
			if m, ok := msg.(*protocol.BackupStep); ok && to.ID() == agentActor {
				b.holdAgent(n, m)
			}
		}
		// The step checks of the other scenarios know nothing of unclean elections and restores.
		n.host.Process().Check = func() {
			if l := n.life; l != nil {
				b.noteLosses(l)
				l.traceStep()
			}
		}
	}
	ms := func(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }
	fragile := b.world.Stream("coordinators").Chance(0.15)
	for _, n := range b.nodes {
		n.overrides = map[string]string{
			"backup.enable": "true", "backup.encryption.key": backupKey, "backup.interval.ms": ms(b.interval),
			"backup.retention.ms": ms(b.retention), "log.cleaner.dedupe.buffer.size": "65536",
			"log.cleaner.backoff.ms": "250", "log.retention.check.interval.ms": "400",
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"broker.session.timeout.ms": "1000", "leader.recovery.timeout.ms": "300",
		}
		if fragile {
			n.overrides["offsets.topic.replication.factor"] = "1"
			n.overrides["transaction.state.log.replication.factor"] = "1"
			n.overrides["transaction.state.log.min.isr"] = "1"
		}
		n.boot()
	}
	b.await(b.unready)
	b.createTopics()
}

func (b *backupRun) unready() error {
	for _, n := range b.nodes {
		if !n.ready() {
			return fmt.Errorf("node %d is not ready", n.id)
		}
	}
	return nil
}

// underFaults runs the scripts that start begins for some time, and then ends the faults and the workloads.
func (b *backupRun) underFaults(span time.Duration, start func()) {
	if !b.ok() {
		return
	}
	m := b.unleash()
	b.stopping = false
	b.slowDownActors(m)
	if b.draw.Chance(0.3) {
		m.strike("skew", 100*time.Millisecond, func(n *node, s *sim.Stream) {
			n.host.Skew = s.Duration(-skewMax, skewMax)
		})
		b.skew = skewMax
	}
	if b.lossy != nil && b.restore == nil {
		b.spawn("loser", func(s *script) { s.loseRecords(m) })
	}
	start()
	b.sleep(span)
	m.heal()
	if b.operation != nil {
		b.operation()
	}
	b.stopping = true
}

// awaitPoint requires a complete restore point that was begun after this moment.
func (b *backupRun) awaitPoint() {
	now := b.world.Now()
	b.await(func() error {
		if n := len(b.points); n > 0 && b.points[n-1].after > now && len(b.points[n-1].Lacking) == 0 {
			return nil
		}
		return fmt.Errorf("there is no new restore point: %s", b.describeBackups())
	})
}

func (b *backupRun) describeBackups() (text string) {
	for _, n := range b.nodes {
		if n.life == nil || n.life.broker == nil {
			text += fmt.Sprintf("[node %d is down] ", n.id)
			continue
		}
		status, restores := n.life.broker.BackupStatus()
		text += fmt.Sprintf("[node %d: failure %q, problem %q, restores %+v] ",
			n.id, status.Failure, status.Problem, restores)
	}
	return text
}
