package cluster

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
)

const (
	// observationsPerInterval is how often gossip is read, so that no report is missed.
	observationsPerInterval = 5
	// replanIntervals is the longest time between plans: a rack move may have waited for disk space or a report.
	replanIntervals = 12
)

// BalancerStats is what this node has done as the active controller.
type BalancerStats struct {
	// ReplicaMoves and LeaderMoves count proposed moves since the node started.
	ReplicaMoves map[placement.Reason]int64
	LeaderMoves  int64
	// Unrepaired and PlanTime describe the last plan.
	Unrepaired int
	PlanTime   time.Duration
}

// Balancer returns the statistics of balancing and repair. The caller must not change them.
func (i *Images) Balancer() BalancerStats {
	if s := i.balancer.Load(); s != nil {
		return *s
	}
	return BalancerStats{}
}

// balancer runs a placement.Balancer for the decider. Plans are computed outside the controller's turn.
type balancer struct {
	machine    *placement.Balancer
	observeAt  time.Duration
	full, busy []protocol.NodeID
	dead       []protocol.NodeID // they also lose their votes in the metadata quorum
	running    *plan             // nil if there is none
	last       plan
	warning    string // logged last
}

// plan is one run of the planner, and the message that reports its end.
type plan struct {
	from     *image.Image
	settings placement.Settings
	began    time.Duration
	result   placement.Result // written by the offloaded work
	done     bool             // set by the actor
}

// balance starts a plan when one is due, and returns the records of one that has ended.
func (d *decider) balance(img *image.Image, now controller.Now) []image.Record {
	b := &d.balancer
	switch {
	case b.running != nil && b.running.done:
		b.last, b.running = *b.running, nil
		return d.startMoves(img, now, &b.last)
	case b.running == nil && now.Mono >= b.observeAt && len(img.Nodes()) > 1:
		d.observe(img, now)
	}
	return nil
}

func (d *decider) observe(img *image.Image, now controller.Now) {
	b, s := &d.balancer, controller.BalancerSettings(img, now)
	b.observeAt = now.Mono + s.Interval/observationsPerInterval
	enabled := s.Balance || s.RepairAfter >= 0
	o := placement.Observation{Now: now.Mono, Settings: s, Brokers: controller.Brokers(img)}
	o.Moving = func(tp protocol.TopicPartition) bool {
		_, p := img.Find(tp)
		return p != nil && p.Moving()
	}
	if d.cfg.Reports != nil {
		o.Reports = d.cfg.Reports()
	}
	round := b.machine.Observe(o)
	b.full, b.busy, b.dead = round.Full, round.Busy, round.Dead
	if (enabled || b.last.result.Unrepaired > 0) && now.Mono >= b.last.next(img, round) {
		p := &plan{from: img, settings: s, began: now.Mono}
		b.running = p
		d.ctx.Offload(func() any {
			p.result = round.Plan(controller.Partitions(img))
			return p
		})
	}
}

// next returns when the plan after p is due.
func (p *plan) next(img *image.Image, round *placement.Round) time.Duration {
	changed := p.from == nil || p.from.ChangeOffset != img.ChangeOffset
	switch {
	case changed && round.Due: // for example, the next repairs
		return p.began
	case changed || round.Due:
		return p.began + p.settings.Interval
	}
	return p.began + replanIntervals*p.settings.Interval
}

func (d *decider) startMoves(img *image.Image, now controller.Now, p *plan) (records []image.Record) {
	r := p.result
	if len(r.Moves) > 0 && r.Moves[0].Reason == placement.ForThroughput {
		// After a restart the preferred leaders restore the balance, and would later disturb any other.
		records, d.balancing = controller.Balance(img, now, recordsMax)
		if len(records) > 0 {
			d.ctx.Logger().Info("moving leadership back to preferred replicas", "partitions", len(records))
			r.Moves, r.Moving = nil, len(records)
		}
	}
	if len(r.Moves) > 0 {
		records, r.Moves = controller.StartMoves(img, now, p.from, r.Moves)
	}
	d.balancer.machine.Applied(now.Mono, p.settings, r)
	before := d.cfg.Images.Balancer()
	stats := &BalancerStats{map[placement.Reason]int64{}, before.LeaderMoves, r.Unrepaired, now.Mono - p.began}
	maps.Copy(stats.ReplicaMoves, before.ReplicaMoves)
	for _, m := range r.Moves {
		t, _ := img.Find(m.Partition)
		d.ctx.Logger().Info("moving a partition", "topic", t.Name, "partition", m.Partition.Partition, "from", m.From,
			"to", m.To, "leaderOnly", m.LeaderOnly, "reason", string(m.Reason), "detail", m.Detail)
		if m.LeaderOnly {
			stats.LeaderMoves++
		} else {
			stats.ReplicaMoves[m.Reason]++
		}
	}
	d.cfg.Images.balancer.Store(stats)
	if r.Unrepaired > 0 {
		d.warnOnce("cannot rebuild the replicas of an offline or full broker: "+r.Obstacle, "partitions", r.Unrepaired)
	} else {
		d.balancer.warning = ""
	}
	return records
}

func (d *decider) warnOnce(text string, attrs ...any) {
	if d.balancer.warning != text {
		d.balancer.warning = text
		d.ctx.Logger().Warn(text, attrs...)
	}
}
