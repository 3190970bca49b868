package placement

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/space"
)

// rebalanceRoundsMax bounds the plans that Rebalance chains.
const rebalanceRoundsMax = 8

// Rebalance plans a whole rebalance at once, for an operator. It evens out the counts of replicas and leaders as Spread
// does, except on brokers that are short of disk space, and except for topics with traffic if even counts would leave
// a broker overloaded. Then it applies the goals of Plan.
//
// c.Partitions must be grouped by topic and in order. Rebalance sets their Replicas, and returns the reason of each
// change that it made for load.
func Rebalance(c *Cluster, o Options) map[protocol.TopicPartition]string {
	even := c.spreadWithinDisks(o, true)
	o.Throughput = even.overloaded(o)
	if o.Throughput {
		even = c.spreadWithinDisks(o, false)
		o.Throughput = even.overloaded(o)
	}
	*c, o.CopiesMax = *even, len(c.Partitions)
	reasons := map[protocol.TopicPartition]string{}
	for round := range rebalanceRoundsMax {
		moves := Plan(c, o).Moves
		if len(moves) == 0 {
			break
		}
		for _, m := range moves {
			if round > 0 {
				m.Detail += " after the other moves"
			}
			reasons[m.Partition] = string(m.Reason) + ": " + m.Detail
		}
		c.complete()
	}
	return reasons
}

// complete assumes that all moves have ended and the preferred replicas lead.
func (c *Cluster) complete() {
	for i := range c.Partitions {
		if p := &c.Partitions[i]; p.Leader != protocol.NoNode {
			p.Leader, p.ISR, p.Adding, p.Removing = p.Replicas[0], p.Replicas, nil, nil
		}
	}
}

// spreadWithinDisks calls spread for the live brokers, without those that it would leave short of disk space.
func (c *Cluster) spreadWithinDisks(o Options, all bool) *Cluster {
	var nodes []Node
	for _, b := range c.Brokers {
		if b.State == Live {
			nodes = append(nodes, b.Node)
		}
	}
	for {
		out, before := c.spread(nodes, all), len(nodes)
		for i, b := range out.Brokers {
			disk, added := c.Brokers[i].disk(), c.Brokers[i].Free-b.Free
			fills := b.Roomiest.Capacity == 0 && b.Capacity > 0 && added > disk.Room(space.Limit(o.DiskPercent), 0)
			if added > 0 && (fills || out.Full(&b, o.DiskPercent)) {
				nodes = slices.DeleteFunc(nodes, func(n Node) bool { return n.ID == b.ID })
			}
		}
		if len(nodes) == before {
			return out
		}
	}
}

// spread returns a copy of the cluster with even counts: of all topics, or of those without traffic.
func (c *Cluster) spread(nodes []Node, all bool) *Cluster {
	out, busy := &Cluster{slices.Clone(c.Brokers), slices.Clone(c.Partitions)}, map[protocol.TopicID]bool{}
	for _, p := range c.Partitions {
		busy[p.ID.Topic] = busy[p.ID.Topic] || p.measured && !p.Coordinator
	}
	var topics []Topic
	for i := range out.Partitions {
		if p := &out.Partitions[i]; all || !busy[p.ID.Topic] {
			if p.ID.Partition == 0 {
				topics = append(topics, Topic{ID: p.ID.Topic})
			}
			last := &topics[len(topics)-1]
			p.Replicas = slices.Clone(p.Replicas)
			last.Replicas = append(last.Replicas, p.Replicas)
		}
	}
	Spread(topics, nodes)
	added := map[protocol.NodeID]int64{}
	for i, p := range c.Partitions {
		for j, id := range p.Replicas {
			added[id] -= p.Size
			added[out.Partitions[i].Replicas[j]] += p.Size
		}
	}
	for i := range out.Brokers {
		out.Brokers[i].Free -= added[out.Brokers[i].ID]
	}
	out.complete()
	return out
}

// overloaded reports whether a live broker has so much traffic that a Balancer would act.
func (c *Cluster) overloaded(o Options) bool {
	live := newPlanner(c, o).live
	limit := max(o.RateMin, meanRate(live)*startPercent/100)
	return o.Throughput && slices.ContainsFunc(live, func(h *host) bool { return h.rate > limit })
}
