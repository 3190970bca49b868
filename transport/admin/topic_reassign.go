package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ReassignOptions say where replicas go: on exactly Replicas, or spread over Nodes, with a new Replication factor.
// Cancel reverts the moves in progress instead. Partitions, unless empty, limits the change.
type ReassignOptions struct {
	Partitions, Replicas, Nodes []int32
	Replication                 int
	Cancel                      bool
}

// PlanReassign returns the moves that f asks for; for the zero value, those in progress.
func (c *Client) PlanReassign(ctx context.Context, topics []string, f ReassignOptions) (Moves, error) {
	if len(topics) == 0 && len(f.Replicas)+len(f.Nodes) > 0 {
		return nil, problem.Usage("select a topic", "a reassignment needs at least one topic")
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	l, err := readLayout(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 && f.Replication > 0 {
		l = l.withFewerReplicas(f.Replication)
	}
	if err := l.checkPartitions(topics, f.Partitions); err != nil {
		return nil, err
	}
	target, removed := l.placement(), []int32(nil)
	var s Cluster
	var disks diskState
	if len(f.Replicas)+len(f.Nodes)+f.Replication > 0 {
		if s, err = c.DescribeCluster(ctx); err != nil {
			return nil, err
		}
		disks = readDisks(ctx, c, s, l)
	}
	switch {
	case len(f.Replicas) > 0:
		for _, t := range target {
			for i := range t.Replicas {
				t.Replicas[i] = convertNodes[protocol.NodeID](f.Replicas)
			}
		}
	case len(f.Nodes)+f.Replication > 0:
		removed = s.RemovedNodes(l)
		if err := f.place(ctx, c, s, disks, target); err != nil {
			return nil, err
		}
	case f.Cancel:
		for i, name := range l.names() {
			for number := range target[i].Replicas {
				now := l.Parts[TopicPartition{name, int32(number)}]
				target[i].Replicas[number] = convertNodes[protocol.NodeID](WithoutNodes(now.Replicas, now.Adding))
			}
		}
	}
	planned := l.movesTo(ctx, c, target)
	planned, err = slices.DeleteFunc(planned, func(m Move) bool {
		return len(f.Partitions) > 0 && !slices.Contains(f.Partitions, m.Partition)
	}).feasible(l, removed)
	if err == nil {
		planned, err = disks.fitting(planned)
	}
	if err != nil {
		return nil, err
	}
	for i := range planned {
		if len(f.Replicas)+len(f.Nodes) > 0 {
			planned[i].pinning = protocol.Pin
		}
	}
	return planned, nil
}

// withFewerReplicas returns the layout of the topics that a replication factor only adds replicas to.
func (l Layout) withFewerReplicas(factor int) Layout {
	fewer := Layout{topics: maps.Clone(l.topics), Parts: maps.Clone(l.Parts)}
	most, least := map[string]int{}, map[string]int{}
	for at, p := range l.Parts {
		most[at.Topic] = max(most[at.Topic], len(p.Target))
		least[at.Topic] = min(cmp.Or(least[at.Topic], factor), len(p.Target))
	}
	enough := func(topic string) bool { return least[topic] >= factor || most[topic] > factor }
	maps.DeleteFunc(fewer.topics, func(topic string, _ protocol.TopicID) bool { return enough(topic) })
	maps.DeleteFunc(fewer.Parts, func(at TopicPartition, _ Placement) bool { return enough(at.Topic) })
	return fewer
}

func (l Layout) checkPartitions(topics []string, partitions []int32) error {
	for _, topic := range topics {
		for _, p := range partitions {
			if _, ok := l.Parts[TopicPartition{topic, p}]; !ok {
				return noPartition(topic, p)
			}
		}
	}
	return nil
}

// place has the topics on the nodes that may have them, with as many replicas as they shall have.
func (f *ReassignOptions) place(ctx context.Context, c *Client, s Cluster, disks diskState,
	target []placement.Topic,
) error {
	l, budget := disks.layout, disks.budget(f.Partitions...)
	if len(f.Nodes) == 0 { // else somebody says which
		s.Nodes.ask(ctx, c)
	}
	removed := s.RemovedNodes(l)
	nodes, leaving := s.Nodes.candidates(), convertNodes[protocol.NodeID](removed)
	if len(f.Nodes) > 0 {
		nodes = slices.DeleteFunc(nodes, func(n placement.Node) bool { return !slices.Contains(f.Nodes, int32(n.ID)) })
		for _, n := range s.Nodes {
			if !slices.Contains(f.Nodes, n.ID) {
				leaving = append(leaving, protocol.NodeID(n.ID))
			}
		}
	}
	if len(nodes) < len(f.Nodes) {
		return &problem.Error{What: "not all of the nodes " + display.List(f.Nodes) + " are available", Next: "troupe cluster nodes", Kind: problem.NotFound}
	}
	if f.Replication > len(nodes) {
		return &problem.Error{
			What: fmt.Sprintf("replication factor %d needs as many nodes, but there are %d", f.Replication, len(nodes)),
			Why:  "nodes that are down or cordoned do not count", Next: "troupe cluster nodes", Kind: problem.Invalid,
		}
	}
	if f.Replication > 0 {
		demoteRemoved(target, removed)
		l.dropOffline(target, f.Replication, s.Nodes)
		budget.Resize(target, f.Replication, nodes)
		if short := l.shortOf(target, f.Replication); len(short) > 0 {
			return disks.noRoom(short, "the other nodes")
		}
	}
	budget.Vacate(target, leaving, nodes)
	if len(f.Nodes) == 0 {
		return nil
	}
	if stuck := l.left(target, leaving...); len(stuck) > 0 {
		if budget.Refused {
			return disks.noRoom(stuck, "node "+display.List(f.Nodes))
		}
		return &problem.Error{What: "there are more replicas than nodes " + display.List(f.Nodes) + " of " + PartitionNames(stuck), Next: "fewer replicas, with --replication N, or more nodes", Kind: problem.Invalid}
	}
	budget.Spread(target, nodes)
	return nil
}

// dropOffline lowers partitions towards factor by removing their offline replicas, which no move could wait for.
// A replica in the ISR stays, since it may be the last with all records.
func (l Layout) dropOffline(target []placement.Topic, factor int, nodes Nodes) {
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			isr, surplus := l.Parts[TopicPartition{name, int32(number)}].ISR, len(replicas)-factor
			target[i].Replicas[number] = slices.DeleteFunc(replicas, func(id protocol.NodeID) bool {
				up := slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == int32(id) && n.State == NodeReady })
				if up || surplus <= 0 || slices.Contains(isr, int32(id)) {
					return false
				}
				surplus--
				return true
			})
		}
	}
}

// shortOf returns the partitions to which target gives fewer replicas than factor.
func (l Layout) shortOf(target []placement.Topic, factor int) (out []TopicPartition) {
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			if len(replicas) < factor {
				out = append(out, TopicPartition{name, int32(number)})
			}
		}
	}
	return out
}

// CancelMoves takes back what is under way.
func (c *Client) CancelMoves(ctx context.Context, planned Moves) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kadm.AlterPartitionAssignmentsReq{}
	for _, m := range planned {
		req.CancelAssign(m.Topic, m.Partition)
	}
	got, err := c.Admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return planned, c.Explain(err)
	}
	var bad failed
	for i := range planned {
		m := &planned[i]
		if m.State = MoveCancelled; got[m.Topic][m.Partition].Err != nil {
			m.fail(&bad, got[m.Topic][m.Partition].Err, got[m.Topic][m.Partition].ErrMessage)
		}
	}
	return planned, bad.err()
}
