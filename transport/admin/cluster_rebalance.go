package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// PlanRebalance returns the moves that balance replicas and leaders by count. If the plan is not nil it can be applied,
// and an error names the partitions that it leaves out.
func (c *Client) PlanRebalance(ctx context.Context) (Moves, error) {
	return c.planRebalance(ctx, false)
}

// PlanRebalanceByLoad is PlanRebalance that also balances disk usage and client traffic, if the brokers report them.
func (c *Client) PlanRebalanceByLoad(ctx context.Context) (Moves, error) {
	return c.planRebalance(ctx, true)
}

// RestoreRebalance prepares a plan that was decoded from JSON for Reassign. It fails if a partition has since moved
// anywhere but to its target.
func (c *Client) RestoreRebalance(ctx context.Context, saved Moves) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	moves, seen := slices.Clone(saved), map[TopicPartition]bool{}
	for i, m := range moves {
		at, name := TopicPartition{m.Topic, m.Partition}, fmt.Sprintf("partition %s:%d", m.Topic, m.Partition)
		if seen[at] || len(m.Target) == 0 {
			return nil, problem.Usage("", "the plan must have exactly one target for %s", name)
		}
		now, ok := l.Parts[at]
		if !ok || !slices.Equal(WithoutNodes(now.Replicas, now.Adding), m.Replicas) &&
			!slices.Equal(now.Target, m.Target) {
			return nil, &problem.Error{What: "the plan is out of date", Why: name + " has changed", Next: "plan again"}
		}
		seen[at], moves[i].State, moves[i].pinning = true, MovePlanned, protocol.KeepPin
	}
	return moves.ofNodes(), nil
}

func (c *Client) planRebalance(ctx context.Context, byLoad bool) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	s, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	s.Nodes.ask(ctx, c)
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	var reports map[protocol.NodeID]placement.Report
	if byLoad {
		if reports, err = c.LoadReports(ctx); err != nil {
			return nil, err
		}
	}
	target, removed := l.placement(), s.RemovedNodes(l)
	disks := readDisks(ctx, c, s, l)
	budget := disks.budget()
	budget.Vacate(target, convertNodes[protocol.NodeID](removed), s.Nodes.candidates())
	var reasons map[protocol.TopicPartition]string
	if len(reports) == 0 {
		budget.Spread(target, s.Nodes.candidates())
	} else {
		model := l.model(s.Nodes, target)
		model.Estimate(reports)
		reasons = placement.Rebalance(model, c.rebalanceOptions(ctx, s, reports))
		for _, t := range target {
			for i := range t.Replicas {
				t.Replicas[i], model.Partitions = model.Partitions[0].Replicas, model.Partitions[1:]
			}
		}
	}
	moves := l.movesTo(ctx, c, target)
	for i, m := range moves {
		id := protocol.TopicPartition{Topic: l.topics[m.Topic], Partition: m.Partition}
		moves[i].Reason = cmp.Or(reasons[id], m.countReason(s.Nodes, removed))
	}
	moves, err = moves.ofNodes().feasible(l, removed)
	moves, full := disks.fitting(moves)
	return moves, cmp.Or(err, full)
}

// model returns the planner's input, with the replicas of target.
func (l Layout) model(nodes Nodes, target []placement.Topic) *placement.Cluster {
	out, open := &placement.Cluster{}, nodes.candidates()
	for _, n := range nodes {
		b := placement.Broker{Node: placement.Node{ID: protocol.NodeID(n.ID), Rack: n.Rack}}
		if n.State != NodeReady {
			b.State = placement.Offline
		} else if n.Maintenance || !slices.Contains(open, b.Node) {
			b.State = placement.Cordoned
		}
		out.Brokers = append(out.Brokers, b)
	}
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			out.Partitions = append(out.Partitions, placement.Partition{
				ID:       protocol.TopicPartition{Topic: target[i].ID, Partition: int32(number)},
				Leader:   protocol.NodeID(l.Parts[TopicPartition{name, int32(number)}].Leader),
				Replicas: replicas, Coordinator: protocol.IsInternal(name),
			})
		}
	}
	return out
}

// rebalanceOptions returns the goals with the controller's limits. If those cannot be read, it warns and omits the load.
func (c *Client) rebalanceOptions(
	ctx context.Context, s Cluster, reports map[protocol.NodeID]placement.Report,
) placement.Options {
	o := placement.Options{Racks: true, DiskPercent: 100}
	resources, _ := c.Admin.DescribeBrokerConfigs(ctx, s.Info.Controller)
	for _, r := range resources {
		for _, setting := range r.Configs {
			if setting.Sensitive { // from a config provider
				continue
			}
			switch value, _ := strconv.ParseInt(setting.MaybeValue(), 10, 64); setting.Key {
			case "auto.balance.disk.percent":
				o.Disks, o.DiskPercent = true, int(value)
			case "auto.balance.min.rate":
				o.Throughput, o.RateMin = true, value
			}
		}
	}
	if !o.Disks {
		c.warn("cannot read the auto.balance settings of the controller: balancing by count only")
	}
	for _, n := range s.Nodes.candidates() {
		if _, reported := reports[n.ID]; !reported && o.Throughput {
			c.warn("node %d has not reported its load: the plan ignores throughput", n.ID)
			o.Throughput = false
		}
	}
	return o
}

// countReason explains a move that was not planned for load.
func (m Move) countReason(nodes Nodes, removed []int32) string {
	racks := func(ids []int32) int {
		used := map[string]bool{}
		for _, n := range nodes {
			if slices.Contains(ids, n.ID) {
				used[n.Rack] = true
			}
		}
		return len(used)
	}
	switch {
	case m.State == MoveMoving:
		return "already in progress"
	case len(WithoutNodes(m.Replicas, removed)) < len(m.Replicas):
		return "repair: a node was removed"
	case racks(m.Target) > racks(m.Replicas):
		return "rack: replicas share a rack"
	case len(m.added()) > 0:
		return "count: uneven replicas"
	}
	return "count: uneven leaders"
}
