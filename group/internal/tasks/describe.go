package tasks

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Listed is the group as ListGroups shows it.
func (g *Group) Listed() protocol.ListedGroup {
	return protocol.ListedGroup{GroupID: g.id, ProtocolType: "streams", State: g.State(), Type: "streams"}
}

func (g *Group) describe(c *protocol.DescribeStreams) *protocol.StreamsDescribed {
	out := &protocol.StreamsDescribed{
		Answer: protocol.Answer{ID: c.ID}, GroupID: g.id, State: g.State(), Epoch: g.epoch, AssignmentEpoch: g.targetEpoch, Assignor: AssignorName, Topology: g.described(),
		Description: g.description.said,
	}
	for _, m := range g.order() {
		row := protocol.DescribedThread{
			Member: protocol.Member{GroupID: g.id, MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost},
			Rack:   m.rack, MemberEpoch: m.epoch, TopologyEpoch: m.topologyEpoch, Process: m.process, Tags: m.tags, Offsets: m.offsets, EndOffsets: m.endOffsets,
			Assigned: *m.assigned.tasks(), Target: *m.target.tasks(),
		}
		if endpoint := m.endpoint; endpoint.Host != "" {
			row.Endpoint = &endpoint
		}
		out.Members = append(out.Members, row)
	}
	return out
}

// described is the topology with the partitions that its internal topics have, or need.
func (g *Group) described() *protocol.Topology {
	if g.topology == nil {
		return nil
	}
	out := &protocol.Topology{Epoch: g.topology.Epoch}
	p := g.planFor(g.topology)
	if p.trouble != nil && p.trouble.Code != protocol.MissingInternalTopics {
		return out
	}
	out.Subtopologies = slices.Clone(g.topology.Subtopologies)
	for i := range out.Subtopologies {
		s := &out.Subtopologies[i]
		s.Changelogs, s.Repartitions = slices.Clone(s.Changelogs), slices.Clone(s.Repartitions)
		for _, own := range [][]protocol.InternalTopic{s.Changelogs, s.Repartitions} {
			for j := range own {
				own[j].Partitions = p.partitions[own[j].Name]
			}
		}
	}
	return out
}

// endpoints lists which partitions are in the stores behind each endpoint, by member. Source: EndpointToPartitionsManager.
func (g *Group) endpoints(t *protocol.Topology) []protocol.EndpointPartitions {
	out := []protocol.EndpointPartitions{}
	for _, m := range g.order() {
		if m.endpoint.Host != "" {
			out = append(out, protocol.EndpointPartitions{Endpoint: m.endpoint, Active: g.partitions(t, m.assigned[active]), Standby: g.partitions(t, m.assigned[standby])})
		}
	}
	return out
}

// partitions lists what the tasks read, by topic.
func (g *Group) partitions(t *protocol.Topology, tasks map[task]int32) (out []protocol.NamedPartitions) {
	p := g.planFor(t)
	read := map[string][]int32{}
	for _, row := range rowsOf(tasks) {
		for _, topic := range topicsRead(t, row.Subtopology) {
			for _, n := range row.Partitions {
				if n < p.partitions[topic] {
					read[topic] = append(read[topic], n)
				}
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(read)) {
		out = append(out, protocol.NamedPartitions{Topic: topic, Partitions: read[topic]})
	}
	return out
}

// topicsRead lists what a subtopology reads, each once.
func topicsRead(t *protocol.Topology, subtopology string) (out []string) {
	for i := range t.Subtopologies {
		if s := &t.Subtopologies[i]; s.ID == subtopology {
			out = append(out, s.Sources...)
			for _, r := range s.Repartitions {
				out = append(out, r.Name)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
