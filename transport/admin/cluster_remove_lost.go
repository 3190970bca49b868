package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// lostWith counts the partitions whose committed records only a stopped node has. It warns of those whose other
// complete replicas are all on stopped nodes too.
func lostWith(ctx context.Context, c *Client, s Cluster, id int32) (lost int, _ error) {
	running := func(node int32) bool {
		return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.ID == node && n.State == NodeReady })
	}
	offline := func(p Placement) bool { return slices.Contains(p.Replicas, id) && !running(p.Leader) }
	l, err := c.ReadLayout(ctx, nil, kmsg.NewPtrListPartitionReassignmentsResponse())
	for _, p := range l.Parts {
		if offline(p) && len(p.Replicas) > 1 && !s.Info.Stale { // reassignments matter, and need the controller
			l, err = readLayout(ctx, c, nil)
			break
		}
	}
	if err != nil {
		return 0, err
	}
	unknown := func(node int32) bool { return !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.ID == node }) }
	var atRisk []TopicPartition
	var down []int32
	eligible := map[string]map[int32][]int32{}
	for at, p := range l.Parts {
		if !offline(p) {
			continue
		}
		if eligible[at.Topic] == nil && len(p.Replicas) > 1 {
			eligible[at.Topic], err = eligibleLeaders(ctx, c, at.Topic)
			if err != nil {
				return 0, err
			}
		}
		elr, registered := eligible[at.Topic][at.Partition], slices.DeleteFunc(slices.Clone(p.Replicas), unknown)
		sources := p.completeReplicas(elr, registered)
		if p.dependsOn(id, elr, registered) {
			lost++
		} else if slices.Contains(sources, id) && !slices.ContainsFunc(sources, running) {
			atRisk, down = append(atRisk, at), append(down, WithoutNodes(sources, []int32{id})...)
		}
	}
	if len(atRisk) > 0 {
		slices.Sort(down)
		c.warn("warning: all other complete replicas of %s are on nodes that are down (node %s); "+
			"unless one of them returns with its data, the removal loses %s",
			display.Count(len(atRisk), "partition"), display.List(slices.Compact(down)), PartitionNames(atRisk))
	}
	return lost, nil
}

// dependsOn reports whether no registered node but id has all committed records.
func (p Placement) dependsOn(id int32, eligible, registered []int32) bool {
	return slices.Equal(p.completeReplicas(eligible, registered), []int32{id})
}

// completeReplicas returns the registered nodes that have all committed records. A replica that a reassignment adds
// has none until it is in the ISR or the ELR.
func (p Placement) completeReplicas(eligible, registered []int32) []int32 {
	among := func(nodes []int32) []int32 { return WithoutNodes(registered, WithoutNodes(registered, nodes)) }
	sources := among(slices.Concat(p.ISR, eligible))
	if len(sources) == 0 { // the complete replicas were removed before
		sources = among(WithoutNodes(p.Replicas, p.Adding))
	}
	return sources
}

// eligibleLeaders returns the ELR (KIP-966) of each partition of a topic. It is empty if the brokers have none.
func eligibleLeaders(ctx context.Context, c *Client, topic string) (map[int32][]int32, error) {
	out, req := map[int32][]int32{}, kmsg.NewPtrDescribeTopicPartitionsRequest()
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, c)
	if err != nil || !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == req.Key()
	}) {
		return out, err
	}
	req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}
	for {
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil && display.OrEmpty(t.Topic) == topic {
				return nil, err
			}
			for _, p := range t.Partitions {
				out[p.Partition] = p.EligibleLeaderReplicas
			}
		}
		next := resp.NextCursor
		if next == nil || req.Cursor != nil && next.Partition <= req.Cursor.Partition {
			return out, nil
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
	}
}
