package scenarios

import (
	"io"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Shares is Swarm or Cluster with members of share groups.
func Shares(seed uint64, trace io.Writer) *Result {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "shares")
	if s.Chance(0.7) {
		drawCluster(&plan, s)
	}
	drawShares(&plan, s)
	r := RunPlan(seed, plan, trace)
	r.Scenario = "shares"
	return r
}

// drawShares makes a plan one of share groups, with few others. Everything stays that is acknowledged, so that all of it is to be delivered.
func drawShares(p *Plan, s *sim.Stream) {
	old := p.Clients
	p.Clients = workload.Settings{
		Sharers: 2 + s.IntN(5), Producers: 1 + s.IntN(2), Topics: 1 + s.IntN(2), Partitions: 1 + s.IntN(3), Replicas: old.Replicas, MinISR: old.MinISR,
		Pace: s.Duration(10*time.Millisecond, 60*time.Millisecond), BatchMax: old.BatchMax, PadMax: old.PadMax, FetchBytes: max(old.FetchBytes, 4000),
	}
	for range workload.ShareGroups {
		p.Queues = append(p.Queues, drawQueue(s))
	}
	p.Nodes, p.Span = min(p.Nodes, 3), s.Duration(4*time.Second, 12*time.Second)
	p.Clients.Replicas = min(p.Clients.Replicas, p.Nodes)
	p.Coordinators, p.NewDisk, p.Unplugged, p.Rot = true, 0, 0, 0
}

// drawQueue draws the settings of a share group. One with dead letters gives records up soon.
func drawQueue(s *sim.Stream) (q workload.Queue) {
	q.Deliveries, q.KeyOrder = workload.ShareDeliveries, s.Chance(0.5)
	if q.DeadLetters = s.Chance(0.6); q.DeadLetters {
		q.Deliveries, q.Copied, q.Made = int16(2+s.IntN(3)), s.Chance(0.6), s.Chance(0.7)
	}
	if s.Chance(0.5) {
		q.Backoff = int64(time.Duration(20+s.IntN(300)) * time.Millisecond)
		q.BackoffMax = q.Backoff * int64(1+s.IntN(4))
	}
	return q
}
