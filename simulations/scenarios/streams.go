package scenarios

import (
	"fmt"
	"io"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Streams is Cluster, of three nodes, with instances of a streams application (actors/streams/ensemble), which die, stand still and are cut off like nodes.
func Streams(seed uint64, trace io.Writer) *Result {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "streams")
	drawCluster(&plan, s)
	drawStreams(&plan, s)
	r := RunPlan(seed, plan, trace)
	r.Scenario = "streams"
	return r
}

// drawStreams makes a plan of drawCluster one of a streams application and those who write its input. Everything stays that is acknowledged, so that all of it has results.
func drawStreams(p *Plan, s *sim.Stream) {
	old := p.Clients
	p.Nodes, p.Span, p.Strikes = 3, s.Duration(4*time.Second, 8*time.Second), s.Duration(500*time.Millisecond, 3*time.Second)
	p.Clients = workload.Settings{
		Performers: 2 + s.IntN(2), Producers: 1, Transactors: s.IntN(6) / 5, Topics: 2, Partitions: 2 + s.IntN(4)/3, Replicas: []int{1, 2, 2, 3}[s.IntN(4)],
		Racks: p.Nodes, Pace: s.Duration(100*time.Millisecond, 250*time.Millisecond), BatchMax: 6 + s.IntN(8), FetchBytes: max(old.FetchBytes, 4000),
	}
	if p.Clients.Replicas == 3 {
		p.Clients.MinISR = old.MinISR
	}
	p.thin(2) // or hardly a transaction would come to its end before all is healed
	p.Coordinators, p.Leisurely, p.NewDisk, p.Unplugged, p.AdminPace, p.SegmentBytes = true, true, 0, 0, 8*p.AdminPace, 2*p.SegmentBytes
	p.Link.Hang, p.Link.Stall, p.Settle = 0, 0, time.Second // of Kafka's clients, who are extras here
}

// prepare has the topics of a streams application made, if there is one.
func (r *run) prepare() bool {
	if r.plan.Clients.Performers == 0 {
		return true
	}
	r.audience = workload.StartAudience(r.stage, r.world.NewHost("audience"), r.bootstrap())
	if !r.until(setupMax, r.audience.Ready) {
		r.world.Fail("setup: the topics of the streams application are not ready after %v", setupMax)
	}
	return true
}

// startPerformers begins its instances, each on a machine of its own.
func (r *run) startPerformers() {
	for i := range r.plan.Clients.Performers {
		host := r.world.NewHost(fmt.Sprint("instance-", i+1))
		r.programs = append(r.programs, host)
		r.audience.Perform(host)
	}
	if r.audience != nil {
		r.coordinated = append(r.coordinated, r.audience)
	}
}

// curtain holds that results which were exact have stayed so while things came to rest, and ends the application.
func (r *run) curtain() bool {
	if r.audience == nil {
		return true
	}
	if !r.until(livenessMax, func() bool { return r.audience.Behind() == "" }) {
		r.world.Fail("drain: when all was done %s", r.audience.Behind())
		return false
	}
	r.audience.Leave()
	return true
}
