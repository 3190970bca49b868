package scenarios

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Plan is what a seed draws before anything runs: which faults there are and how often, how large things are, how fast. Zero means
// never; every class of faults is off in at least a third of the seeds, so that each can be seen alone and what one fault hides
// another seed shows.
type Plan struct {
	// Nodes is how many there are.
	Nodes   int
	Clients workload.Settings
	Link    sim.Link
	Timing  sim.Timing
	// Span is how long the phase with faults lasts.
	Span time.Duration
	// Settle is how long what nobody waits for may take to end when the clients have stopped; 0: as long as connections may hang.
	Settle time.Duration
	// AdminPace is the mean time between operations of the administrator.
	AdminPace time.Duration

	// The means of the times between faults of a class.
	Kills, PowerLosses, CleanStops, CrashPoints, Pauses, ClockJumps, WriteErrors, SyncErrors, ReadErrors, FullDisks, Descriptors, Splits time.Duration
	// Wires is the mean time between changes of how the network between the nodes is broken.
	Wires time.Duration
	// distance is added to the delay of each direction between two nodes.
	distance time.Duration
	// plot, if set, is played again and again, each time on a partition that is drawn.
	plot plot
	// Sicknesses is the mean time between slow or hung disks, wrong MTUs and starved nodes.
	Sicknesses time.Duration
	// Strikes is the mean time between faults of applications.
	Strikes time.Duration
	// Blackouts is the mean time between power losses of all nodes at once.
	Blackouts time.Duration
	// Unplugged is the only node that ever loses its power; 0: any may.
	Unplugged protocol.NodeID
	// NewDisk is the node that once comes back with an empty disk; 0: none. Where there are replicas what is promised holds all the same.
	NewDisk protocol.NodeID
	// Late is the node that joins while there is work; 0: all found the cluster.
	Late protocol.NodeID
	// Rot is the number of durable bits that rot: in a cluster on the first node alone, and nothing may be lost by it.
	Rot int
	// Downtime is the mean time between a crash and the next start.
	Downtime time.Duration
	// CrashInRecovery is the chance of a start to end in another crash, somewhere in its first disk operations.
	CrashInRecovery float64
	// Writeback is the chance of a write to make the kernel write some dirty page.
	Writeback float64
	Drift     float64
	// SegmentBytes overrides the segment size of every log, below what topic configurations allow.
	SegmentBytes int64
	IndexBytes   int32
	// LogDirs is log.dirs.
	LogDirs string
	// LogMoves is the mean time between requests that replicas of a node be in others of them.
	LogMoves time.Duration
	// Coordinators is set where there are clients of groups; the settings of the node then suit the span of a run.
	Coordinators bool
	// Queues are the settings of the share groups, if there are sharers.
	Queues []workload.Queue
	// Leisurely has nodes write checkpoints and look for old segments more rarely, so that more is in the page cache alone.
	Leisurely bool
	// JournalPause makes the journal pause between frames, which by default it does only under more load.
	JournalPause bool
	// WritePath is how segments are written. If it is zero, the run draws one.
	WritePath WritePath
	// Tiering, if set, gives the nodes an object store.
	Tiering *Tiering
	// NoErrors says that nothing is broken, so that an error answered is a violation.
	NoErrors bool
}

// DrawPlan draws the plan of a seed.
func DrawPlan(seed uint64) Plan {
	s := sim.NewStream(seed, "plan")
	some := func(p float64, low, high time.Duration) time.Duration {
		d := s.Duration(low, high) // always drawn, so that switching one class off does not shift the others
		if !s.Chance(p) {
			return 0
		}
		return d
	}
	p := Plan{
		Nodes: 1, Link: sim.DefaultLink, Timing: sim.DefaultTiming, Span: s.Duration(3*time.Second, 8*time.Second),
		AdminPace: s.Duration(30*time.Millisecond, 300*time.Millisecond),
		Kills:     some(0.4, time.Second, 5*time.Second), PowerLosses: some(0.5, time.Second, 5*time.Second),
		CleanStops: some(0.25, 2*time.Second, 6*time.Second), CrashPoints: some(0.4, time.Second, 4*time.Second),
		Pauses: some(0.3, time.Second, 4*time.Second), ClockJumps: some(0.3, time.Second, 4*time.Second),
		WriteErrors: some(0.2, 2*time.Second, 6*time.Second), SyncErrors: some(0.2, 2*time.Second, 6*time.Second),
		ReadErrors: some(0.15, 2*time.Second, 6*time.Second), FullDisks: some(0.2, time.Second, 5*time.Second),
		Splits: some(0.2, 2*time.Second, 6*time.Second), Downtime: s.Duration(time.Millisecond, time.Second),
		Writeback: []float64{0, 0.02, 0.3}[s.IntN(3)], SegmentBytes: s.Between(600, 16<<10), IndexBytes: int32(s.Between(0, 2000)),
	}
	if s.Chance(0.5) {
		p.CrashInRecovery = s.Float64() * 0.5
	}
	if s.Chance(0.3) {
		p.Drift = (s.Float64() - 0.5) / 20
	}
	p.LogDirs = []string{"/one", "/one", "/one,/two"}[s.IntN(3)]
	if s.Chance(0.08) {
		p.Rot = 1 + s.IntN(3)
	}
	drawNetwork(&p, s)
	drawTiming(&p, s)
	drawClients(&p, s)
	if own := sim.NewStream(seed, "plan/descriptors"); own.Chance(0.15) {
		p.Descriptors = own.Duration(time.Second, 5*time.Second)
	}
	p.JournalPause = sim.NewStream(seed, "plan/journal").Chance(0.2)
	if p.FullDisks+p.WriteErrors+p.Descriptors > 0 {
		// A producer that begins anywhere but at 0 is one whose past was deleted; when its first batch is refused nobody can know that
		// the next one is not the first.
		p.Clients.NearWrap = false
	}
	return p
}

// drawTransactions makes a plan one of transactional producers, with few others.
func drawTransactions(p *Plan, s *sim.Stream) {
	c := &p.Clients
	c.Transactors, c.Producers, c.Consumers = 1+s.IntN(3), s.IntN(2), 2+s.IntN(2)
	c.Deletes = c.Deletes && s.Chance(0.3)
	p.Span = s.Duration(4*time.Second, 12*time.Second)
	p.Rot = 0 // what is lost of the coordinator's own log would end its transactions for good
}

// drawGroups makes a plan one of clients of coordinators, with few others. Each kind is missing in some seeds.
func drawGroups(p *Plan, s *sim.Stream) {
	c := &p.Clients
	some := func(p float64, n int) int {
		if drawn := 1 + s.IntN(n); s.Chance(p) {
			return drawn
		}
		return 0
	}
	c.Producers, c.Consumers, c.Transactors = 1+s.IntN(2), s.IntN(2), some(0.3, 2)
	c.Committers, c.Members, c.ModernMembers, c.Copiers = some(0.6, 3), some(0.6, 5), some(0.5, 4), some(0.5, 3)
	c.Topics, c.Partitions = 2, 1+s.IntN(4)
	c.Pace = s.Duration(10*time.Millisecond, 60*time.Millisecond)
	c.Deletes, c.Plain = false, 0
	if c.Copiers > 0 {
		c.Trims, c.Retention, c.OS, c.FetchBytes = false, 0, 0, max(c.FetchBytes, 4000)
	}
	p.Span = s.Duration(4*time.Second, 12*time.Second)
	p.Rot, p.Coordinators = 0, true // what is lost of the coordinator's own log would end its transactions for good
	c.Migrants, c.RegexMembers = some(0.4, 4), some(0.3, 3)
	if tellers := some(0.5, 2); c.Copiers > 0 {
		c.Tellers = tellers
	}
}

// drawCluster makes a plan one of several nodes, whose network breaks too. Clients and faults are those of the kind that is drawn.
func drawCluster(p *Plan, s *sim.Stream) {
	switch s.IntN(4) {
	case 0, 1:
		drawTransactions(p, s)
	case 2:
		drawGroups(p, s)
	}
	c := &p.Clients
	p.Nodes, p.Rot = []int{3, 3, 3, 4, 5, 5, 6, 7}[s.IntN(8)], 0
	c.Racks, c.NearWrap = p.Nodes, false // see DrawPlan: a node refuses what comes before it hears that it leads
	p.Span = s.Duration(8*time.Second, 25*time.Second)
	c.FetchBytes = max(c.FetchBytes, 1000) // who reads one batch at a time does not keep up with producers over so long a time
	if c.Deletes {                         // a node that is cut off still has the topic of before, and a request by name cannot tell the two apart
		c.OldVersions = 0
	}
	if c.Replicas = min(p.Nodes, []int{1, 2, 3, 3, 3, 3, 4, 5}[s.IntN(8)]); c.Replicas > 1 {
		c.Retention = 0 // replicas drop old segments each in its own time, and the next leader may have them still
	}
	if c.Replicas > 2 || c.Replicas == 2 && s.Chance(0.2) {
		c.MinISR = 1 + s.IntN(2)
	}
	if c.OS > 0 && c.Replicas > 1 && s.Chance(0.7) { // else durability=os promises nothing
		c.MinISR, p.Unplugged = 2, protocol.NodeID(1+s.IntN(p.Nodes))
	}
	if wires := s.Duration(300*time.Millisecond, 4*time.Second); s.Chance(0.7) {
		p.Wires = wires
	}
	if blackouts := s.Duration(3*time.Second, 12*time.Second); s.Chance(0.4) && p.Unplugged == 0 {
		p.Blackouts = blackouts
	}
	// What is committed must be on another node then, whatever the administrator does; or be nothing of a transaction or a group.
	kept, alone := c.Replicas > 2 && c.MinISR == 2 && c.OS == 0 && !c.Reconfigures, c.Replicas == 1 && c.Transactors == 0
	if node := protocol.NodeID(1 + s.IntN(p.Nodes)); !p.Coordinators && (kept || alone) {
		p.NewDisk = node
	}
}

// drawLate has the last node of some clusters join when there is something to take over from the others.
func drawLate(p *Plan, s *sim.Stream) {
	if p.Clients.Replicas == 1 && p.Clients.OS > 0 {
		return // the checkers tell the tails of such a log apart by the power losses of its node, so it has to stay on one
	}
	if node := protocol.NodeID(p.Nodes); p.Nodes > 3 && p.NewDisk != node && s.Chance(0.6) {
		p.Late, p.Clients.Replicas = node, min(p.Clients.Replicas, p.Nodes-1)
	}
}

// drawFailover makes a plan of drawCluster one whose faults leave time to work in between: what a node takes over is worth something then.
func drawFailover(p *Plan, s *sim.Stream) {
	p.thin(10)
	if p.Kills+p.PowerLosses == 0 {
		p.Kills = s.Duration(5*time.Second, 20*time.Second)
	}
	p.Link.Reset, p.Link.Hang, p.CrashInRecovery = p.Link.Reset/10, p.Link.Hang/10, p.CrashInRecovery/2
	p.Span, p.Leisurely, p.AdminPace, p.SegmentBytes = time.Minute, true, 8*p.AdminPace, 2*p.SegmentBytes
	c := &p.Clients
	if p.Link.Hang+p.Link.Stall == 0 {
		p.Settle = 3 * time.Second
	}
	c.Producers, c.Volley = max(c.Producers, 2), 4
	c.Pace = time.Duration(c.Producers) * s.Duration(90*time.Millisecond, 150*time.Millisecond)
	c.PadMax, c.BatchMax = c.PadMax/4, (c.BatchMax+1)/2
}

// thin makes the faults of nodes rarer, so many times.
func (p *Plan) thin(times time.Duration) {
	for _, mean := range []*time.Duration{
		&p.Kills, &p.PowerLosses, &p.CleanStops, &p.CrashPoints, &p.Pauses, &p.ClockJumps, &p.WriteErrors, &p.SyncErrors, &p.ReadErrors, &p.FullDisks, &p.Descriptors,
		&p.Splits, &p.Wires, &p.Blackouts,
	} {
		*mean *= times
	}
}

// drawCompaction makes a plan one of compacted topics.
func drawCompaction(p *Plan, s *sim.Stream) {
	c := &p.Clients
	c.Producers, c.Transactors, c.Consumers = 1+s.IntN(3), s.IntN(3), 1+s.IntN(2)
	c.Compacted, c.Retention, c.OS, c.Plain = 0.5+s.Float64()/2, 0, 0, 0
	c.Trims = c.Trims && s.Chance(0.3) // refused where there is only compaction
	c.Deletes = c.Deletes && s.Chance(0.3)
	p.Rot, p.Span, p.Coordinators = 0, s.Duration(4*time.Second, 12*time.Second), true
}

func drawNetwork(p *Plan, s *sim.Stream) {
	if s.Chance(0.5) {
		p.Link.Reset = s.Float64() * 0.02
	}
	if s.Chance(0.3) {
		p.Link.Hang = s.Float64() * 0.002
	}
	if s.Chance(0.4) {
		p.Link.Delay = s.Duration(time.Millisecond, 20*time.Millisecond)
	}
	if s.Chance(0.3) {
		p.Link.Stall, p.Link.StallMean = s.Float64()*0.02, s.Duration(10*time.Millisecond, time.Second)
	}
}

func drawTiming(p *Plan, s *sim.Stream) {
	if s.Chance(0.5) {
		p.Timing.Stall, p.Timing.StallMean = s.Float64()*0.005, s.Duration(time.Millisecond, 100*time.Millisecond)
	}
	p.Timing.Work = []time.Duration{100 * time.Microsecond, 500 * time.Microsecond, 5 * time.Millisecond, 50 * time.Millisecond}[s.IntN(4)]
}

func drawClients(p *Plan, s *sim.Stream) {
	c := &p.Clients
	c.Producers, c.Consumers = 1+s.IntN(4), 1+s.IntN(3)
	c.Topics, c.Partitions = 1+s.IntN(4), 1+s.IntN(3)
	c.Deletes, c.Trims, c.Reconfigures = s.Chance(0.5), s.Chance(0.5), s.Chance(0.4)
	c.Pace = s.Duration(3*time.Millisecond, 40*time.Millisecond)
	c.BatchMax, c.PadMax = 1+s.IntN(8), s.IntN(600)
	c.FetchBytes = int32(s.Between(1, 20000))
	c.NearWrap = s.Chance(0.3)
	if s.Chance(0.5) {
		c.OldVersions = 0.5
	}
	if s.Chance(0.4) {
		c.OS = s.Float64()
	}
	if s.Chance(0.3) {
		c.LogAppendTime = 0.5
	}
	if s.Chance(0.5) {
		c.Plain = 0.5
	}
	if s.Chance(0.2) {
		c.Retention = 0.5
	}
}

// String lists what is on.
func (p Plan) String() string {
	var on []string
	for _, c := range []struct {
		name string
		mean time.Duration
	}{
		{"kills", p.Kills}, {"power losses", p.PowerLosses}, {"clean stops", p.CleanStops}, {"crash points", p.CrashPoints}, {"pauses", p.Pauses},
		{"clock jumps", p.ClockJumps}, {"write errors", p.WriteErrors}, {"sync errors", p.SyncErrors}, {"read errors", p.ReadErrors},
		{"full disks", p.FullDisks}, {"shortages of descriptors", p.Descriptors}, {"splits", p.Splits}, {"wires", p.Wires}, {"blackouts", p.Blackouts}, {"strikes", p.Strikes},
		{"moves of logs", p.LogMoves}, {"sicknesses", p.Sicknesses},
	} {
		if c.mean > 0 {
			on = append(on, fmt.Sprintf("%s/%v", c.name, c.mean.Round(time.Millisecond)))
		}
	}
	if p.Rot > 0 {
		on = append(on, fmt.Sprintf("%d rotten bits", p.Rot))
	}
	for _, q := range p.Queues {
		on = append(on, fmt.Sprintf("share group %+v", q))
	}
	if p.Tiering != nil {
		on = append(on, fmt.Sprintf("%d nodes, tiering %+v", p.Nodes, *p.Tiering))
	}
	if p.NewDisk > 0 {
		on = append(on, fmt.Sprintf("node %d gets a new disk", p.NewDisk))
	}
	if p.Unplugged > 0 {
		on = append(on, fmt.Sprintf("only node %d loses power", p.Unplugged))
	}
	return fmt.Sprintf("%v; link %+v; timing %+v; segments of %d; clients %+v", strings.Join(on, ", "), p.Link, p.Timing, p.SegmentBytes, p.Clients)
}
