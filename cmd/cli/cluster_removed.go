package cli

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

const replaceAdvice = "start a replacement node and run 'troupe cluster rebalance', " +
	"or keep fewer replicas: troupe topic reassign TOPIC --replication N"

// removedNodes returns the nodes that are assigned replicas but are no longer registered.
func (s survey) removedNodes(l layout) []int32 {
	if !s.whole {
		return nil
	}
	registered := map[int32]bool{}
	for _, n := range s.nodes {
		registered[n.ID] = true
	}
	for _, p := range l.parts {
		for _, id := range p.isr { // a node that lacks this client's listener is not listed, but it replicates
			registered[id] = registered[id] || p.leader >= 0 || len(p.isr) > 1
		}
	}
	var out []int32
	for _, p := range l.parts {
		for _, id := range p.replicas {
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
			kept := lessNodes(all, removed)
			t.Replicas[i] = convertNodes[protocol.NodeID](append(kept, lessNodes(all, kept)...))
		}
	}
}

// feasible returns the moves that removed nodes do not prevent, and a problem that names the others.
func (all moves) feasible(l layout, removed []int32) (moves, error) {
	var blocked []topicPartition
	uses := func(nodes []int32) bool { return len(lessNodes(nodes, removed)) < len(nodes) }
	why, next := "no node is free to replace removed node "+nodeList(removed), replaceAdvice
	all = slices.DeleteFunc(all, func(m move) bool {
		at := topicPartition{m.Topic, m.Partition}
		if uses(m.Replicas) && l.parts[at].leader < 0 {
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
	return all, &problem{what: "cannot move " + partitionNames(blocked), why: why, next: next}
}
