package admin

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const ReplaceAdvice = "start a replacement node and run 'troupe cluster rebalance', " +
	"or keep fewer replicas: troupe topic reassign TOPIC --replication N"

// RemovedNodes returns the nodes that are assigned replicas but are no longer registered.
func (s Cluster) RemovedNodes(l Layout) []int32 {
	if !s.whole {
		return nil
	}
	registered := map[int32]bool{}
	for _, n := range s.Nodes {
		registered[n.ID] = true
	}
	for _, p := range l.Parts {
		for _, id := range p.ISR { // a node that lacks this client's listener is not listed, but it replicates
			registered[id] = registered[id] || p.Leader >= 0 || len(p.ISR) > 1
		}
	}
	var out []int32
	for _, p := range l.Parts {
		for _, id := range p.Replicas {
			if !registered[id] && !slices.Contains(out, id) {
				out = append(out, id)
			}
		}
	}
	slices.Sort(out)
	return out
}

// demoteRemoved puts removed nodes last, because placement.Resize never drops a preferred leader.
func demoteRemoved(target []placement.Topic, removed []int32) {
	for _, t := range target {
		for i := range t.Replicas {
			all := convertNodes[int32](t.Replicas[i])
			kept := WithoutNodes(all, removed)
			t.Replicas[i] = convertNodes[protocol.NodeID](append(kept, WithoutNodes(all, kept)...))
		}
	}
}

// feasible returns the moves that removed nodes do not prevent, and a problem that names the others.
func (all Moves) feasible(l Layout, removed []int32) (Moves, error) {
	var blocked []TopicPartition
	uses := func(nodes []int32) bool { return len(WithoutNodes(nodes, removed)) < len(nodes) }
	why, next := "no node is free to replace removed node "+display.List(removed), ReplaceAdvice
	all = slices.DeleteFunc(all, func(m Move) bool {
		at := TopicPartition{m.Topic, m.Partition}
		if uses(m.Replicas) && l.Parts[at].Leader < 0 {
			why, next = "there is no leader to copy from", "troupe cluster health"
		} else if !uses(m.Target) {
			return false
		}
		blocked = append(blocked, at)
		return true
	})
	if len(blocked) == 0 {
		return all, nil
	}
	return all, &problem.Error{What: "cannot move " + PartitionNames(blocked), Why: why, Next: next}
}
