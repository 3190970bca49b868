package scenarios

import (
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const (
	// resumeMax bounds a partition's pause after a disk or link has stalled.
	resumeMax = 10 * time.Second
	// isolateMax bounds the time until a slow node has left the ISRs.
	isolateMax = 30 * time.Second
	// unreportedMax is the longest pause of a partition of which the health checks may know nothing.
	unreportedMax = 7 * time.Second
	grayPace      = 250 * time.Millisecond
	grayTopic     = "orders"

	slowDiskNeeded = "a disk is slow, and another node dies"
)

// gray runs a steady load on a cluster with default timeouts, and makes nodes half alive.
type gray struct {
	*balancing
	acknowledged map[protocol.TopicPartition]time.Duration // when a client last got a response without error
	sick         []*node
}

// grayEvent is one fault, with what must follow from it.
type grayEvent struct {
	name  string
	nodes int // at least
	play  func(*gray)
}

var grayEvents = []grayEvent{
	{"the only disk hangs", 3, func(g *gray) { g.hang(1, "") }},
	{"the data disk hangs", 3, func(g *gray) { g.hang(1, "/one") }},
	{"one of two data disks hangs", 3, func(g *gray) { g.hang(1, "/two") }},
	{"the metadata disk hangs", 3, func(g *gray) { g.hang(1, "/metadata") }},
	{"disks hang on two nodes", 5, func(g *gray) { g.hang(2, "/one") }},
	{"a node's large packets are lost", 3, func(g *gray) { g.breakMTU(true, false) }},
	{"large packets to a node are lost", 3, func(g *gray) { g.breakMTU(false, true) }},
	{"one link is cut", 3, (*gray).cutLink},
	{"a disk is slow", 3, (*gray).slowDisk},
	{"a disk keeps hanging", 3, (*gray).hangRepeatedly},
	{"a node is starved", 3, (*gray).starve},
	{slowDiskNeeded, 3, (*gray).slowDiskAndDeath},
	{"all disks are slow", 3, (*gray).slowEverywhere},
	{"hiccups", 3, (*gray).hiccups},
	{"a disk hangs without automatic demotion", 3, (*gray).hangUnaided},
	{"a node's packets are lost at random", 3, (*gray).losePackets},
	{"a process keeps pausing", 3, (*gray).pauseRepeatedly},
	{"a node cannot create the logs of a new topic", 3, (*gray).refuseNewLogs},
}

// Gray checks liveness: while a healthy majority of a partition's replicas exists, writes resume within a bound, and
// whenever a partition makes no progress, the brokers report a reason. The usual checkers prove that nothing is lost.
func Gray(seed uint64, trace io.Writer) *Result {
	draw, event := sim.NewStream(seed, "gray"), grayEvents[seed%uint64(len(grayEvents))]
	r := newRun(seed, Plan{
		Nodes: max(event.nodes, 3+draw.IntN(3)), Link: sim.DefaultLink, Timing: sim.DefaultTiming, Leisurely: true,
		LogDirs: "/one,/two", Settle: grayPace, SegmentBytes: 64 << 10, IndexBytes: 1000,
		Clients: workload.Settings{Replicas: 3, MinISR: 2, Pace: grayPace, FetchBytes: 64 << 10, PadMax: 3000},
	}, trace)
	if event.name == slowDiskNeeded { // scaled sizes would make the load more than that disk can write
		r.plan.WritePath.Scale = 1
	}
	g := &gray{
		balancing:    &balancing{operator: &operator{run: r, draw: draw, conns: map[*node]*blockingConn{}}},
		acknowledged: map[protocol.TopicPartition]time.Duration{},
	}
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	g.note("%s, %d nodes", event.name, len(r.nodes))
	for _, phase := range []func(){g.startCluster, func() { event.play(g) }, g.cure, func() { g.drain() }} {
		if g.ok() {
			phase()
		}
	}
	r.count("gray: " + event.name)
	out := r.result()
	out.Scenario, out.Drawn = "gray", strings.Join(g.story, "; ")
	for i, v := range out.Violations {
		out.Violations[i] = fmt.Sprintf("%s [%s]", v, out.Drawn)
	}
	return out
}

func (g *gray) startCluster() {
	lagMax := []string{"2000", "10000"}[g.draw.IntN(2)]
	g.note("replica.lag.time.max.ms=%s", lagMax)
	for _, n := range g.nodes {
		n.overrides = map[string]string{
			"metadata.log.dir": "/metadata", "replica.lag.time.max.ms": lagMax, "auto.balance.enable": "false",
			"broker.stall.timeout.ms": "4000", "auto.demotion.recovery.ms": "5000",
		}
		n.boot()
	}
	g.await(g.unhealthy)
	g.stage.Acknowledged = func(t *workload.Topic, op *check.Op) {
		g.acknowledged[op.Key] = g.world.Now()
		g.audit(t, op)
	}
	g.startTopic(grayTopic, "producer")
	g.await(g.idle)
	g.sleep(g.draw.Duration(0, 2*time.Second))
}

// startTopic creates a topic of which every node leads a partition, and starts its producer.
func (g *gray) startTopic(name, producer string) {
	first := len(g.partitions)
	g.create(kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(len(g.nodes) + 1), ReplicationFactor: 3})
	var rates []workload.Rate
	for _, key := range g.partitions[first:] {
		rates = append(rates, workload.Rate{Partition: key, Records: 2})
	}
	g.producers = append(g.producers, workload.StartSteadyProducer(g.stage, producer, rates))
}

// choose picks the faulty nodes at random, with a bias towards the controller.
func (g *gray) choose(count int) []*node {
	nodes := g.shuffled(g.nodes)
	if g.draw.Chance(0.3) {
		i := slices.IndexFunc(nodes, func(n *node) bool { return n.id == g.controller() })
		nodes[0], nodes[max(i, 0)] = nodes[max(i, 0)], nodes[0]
	}
	g.sick = nodes[:count]
	for _, n := range g.sick {
		g.note("node %d is sick, the controller is %d", n.id, g.controller())
	}
	return g.sick
}

func (g *gray) hang(count int, dir string) {
	for _, n := range g.choose(count) {
		n.host.Disk.Sickness = sim.Sickness{Dir: dir, Hung: true}
	}
	pause := resumeMax
	if count > 1 { // the second one leaves the ISRs by replica.lag.time.max.ms
		pause += 15 * time.Second
	}
	g.watch(pause+5*time.Second, pause)
	g.requireSymptom(protocol.DiskStalled)
	for _, n := range g.sick {
		if g.ok() && n.life.broker.CheckReady() == nil {
			g.fail("node %d has a hung disk and is ready", n.id)
		}
	}
}

func (g *gray) breakMTU(sent, received bool) {
	g.choose(1)[0].loseLargePackets(sent, received)
	g.watch(25*time.Second, resumeMax)
}

// cutLink parts two nodes that both reach all others. Either of them may be demoted.
func (g *gray) cutLink() {
	ends := g.choose(2)
	g.sick = nil
	g.world.Wire(ends[0].host, ends[1].host).Cut = true
	g.world.Wire(ends[1].host, ends[0].host).Cut = g.draw.Chance(0.5)
	g.watch(20*time.Second, resumeMax)
}

// losePackets drops some of what a node sends, of what it receives, or of both.
func (g *gray) losePackets() {
	n, loss := g.choose(1)[0], float64(g.draw.Between(15, 25))/100
	directions := [][2]float64{{loss, 0}, {0, loss}, {loss, loss}}[g.draw.IntN(3)]
	g.note("loss out and in %v", directions)
	for _, other := range g.nodes {
		g.world.Wire(n.host, other.host).Loss = directions[0]
		g.world.Wire(other.host, n.host).Loss = directions[1]
	}
	g.requireIsolation()
}

// pauseRepeatedly stops a process for too short a time to be fenced, again and again.
func (g *gray) pauseRepeatedly() {
	n := g.choose(1)[0]
	for range 6 {
		n.host.Process().Pause()
		g.watch(g.draw.Duration(2100*time.Millisecond, 3*time.Second), resumeMax)
		n.heal()
		g.watch(g.draw.Duration(2*time.Second, 3*time.Second), resumeMax)
	}
	g.requireIsolation()
	g.requireSymptom(protocol.NodeStarved)
}

// refuseNewLogs takes a node's free inodes or file descriptors. Its open logs keep working.
func (g *gray) refuseNewLogs() {
	n, effect := g.choose(1)[0], []sim.Effect{sim.ENOSPC, sim.EMFILE}[g.draw.IntN(2)]
	n.wasFull = true
	n.fault(check.Fault{Kind: check.DiskFull})
	n.host.Disk.Inject(&sim.Rule{Op: sim.OpMkdir, Pattern: "*", Effect: effect})
	g.startTopic("payments", "second-producer")
	g.awaitFor(resumeMax, g.idle)
	g.watch(5*time.Second, resumeMax)
}

func (g *gray) slowDisk() {
	latency := g.draw.Duration(20*time.Millisecond, 500*time.Millisecond)
	g.choose(1)[0].host.Disk.Sickness = sim.Sickness{Dir: "/one", Latency: latency}
	g.note("latency %v", latency)
	g.requireIsolation()
	g.requireSymptom(protocol.DiskSlow)
}

// hangRepeatedly stops a disk for less than broker.stall.timeout.ms, again and again.
func (g *gray) hangRepeatedly() {
	n := g.choose(1)[0]
	for range 6 {
		n.host.Disk.Sickness = sim.Sickness{Dir: "/one", Hung: true}
		g.watch(g.draw.Duration(3*time.Second, 3500*time.Millisecond), resumeMax)
		n.heal()
		g.watch(g.draw.Duration(time.Second, 2*time.Second), resumeMax)
	}
	g.requireSymptom(protocol.DiskSlow)
	g.requireIsolation()
}

func (g *gray) starve() {
	g.choose(1)[0].host.Timing = starved
	g.requireIsolation()
}

// slowDiskAndDeath requires that the slow replica returns to the ISRs that need it.
func (g *gray) slowDiskAndDeath() {
	g.slowDisk()
	healthy := slices.DeleteFunc(g.shuffled(g.nodes), func(n *node) bool { return n == g.sick[0] })
	g.takeDown(healthy[0], "deaths beside a slow disk")
	g.sick = nil
	g.watch(resumeMax+5*time.Second, resumeMax)
	g.bringBack(healthy[0])
}

func (g *gray) slowEverywhere() {
	latency := g.draw.Duration(10*time.Millisecond, 100*time.Millisecond)
	for _, n := range g.nodes {
		n.host.Disk.Sickness = sim.Sickness{Latency: latency + g.draw.Duration(0, latency)}
	}
	g.onImage = g.forbidDemotion
	g.watch(25*time.Second, resumeMax)
}

// hiccups stops one node or its disk for a second, again and again.
func (g *gray) hiccups() {
	n, wholeProcess := g.choose(1)[0], g.draw.Chance(0.5)
	g.sick, g.onImage = nil, g.forbidDemotion
	for range 8 {
		if wholeProcess {
			n.host.Process().Pause()
		} else {
			n.host.Disk.Sickness.Hung = true
		}
		g.watch(time.Second, resumeMax)
		n.heal()
		g.watch(g.draw.Duration(time.Second, 3*time.Second), resumeMax)
	}
}

// hangUnaided leaves partitions stalled, which must then be reported.
func (g *gray) hangUnaided() {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "auto.demotion.enable", Value: kmsg.StringPtr("false")},
		},
	}}}
	insist(g.operator, req, func(r *kmsg.IncrementalAlterConfigsResponse) int16 { return r.Resources[0].ErrorCode })
	g.onImage = g.forbidDemotion
	g.choose(1)[0].host.Disk.Sickness = sim.Sickness{Dir: "/one", Hung: true}
	g.watch(15*time.Second, time.Hour)
	g.requireSymptom(protocol.DiskStalled)
}

// cure ends the faults, and requires that every node returns to service.
func (g *gray) cure() {
	g.note("cured")
	(&nemesis{run: g.run}).heal()
	g.healed, g.sick = true, nil
	g.awaitFor(2*recoveryMax, func() error {
		if demoted := g.newest.Demotions(); len(demoted) > 0 {
			return fmt.Errorf("still demoted: %v", demoted)
		}
		return g.unhealthy()
	})
	g.await(g.idle)
}
