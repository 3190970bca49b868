package instance

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// The types of nodes. Source: StreamsGroupTopologyDescriptionUpdateRequest.
const sourceNode, processorNode, sinkNode = 1, 2, 3

// describe tells the group the steps of the topology, for tools to show (KIP-1331). It tries once: no work depends on it, and a group that still wants them asks again.
func (m *member) describe(ctx context.Context, id string) {
	req := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: m.group, MemberID: id, TopologyDescription: descriptionOf(m.topology.Outline())}
	if _, err := m.ask(ctx, req); err != nil && !passing(err) {
		m.Log.Warn("the group rejected the topology description", "application", m.group, "error", err)
	}
}

func descriptionOf(o streams.Outline) (out kmsg.TopologyDescription) {
	for _, p := range o.Parts {
		part := kmsg.TopologyDescriptionSubtopology{SubtopologyID: taskID{part: p.Number}.Subtopology()}
		for _, s := range p.Steps {
			n := kmsg.TopologyDescriptionNode{Name: s.Name, NodeType: processorNode, SourceTopics: s.Sources, Stores: s.Stores, Successors: s.Next}
			switch {
			case len(s.Sources) > 0:
				n.NodeType = sourceNode
			case s.Sink != "":
				n.NodeType, n.SinkTopic = sinkNode, &s.Sink
			}
			part.Nodes = append(part.Nodes, n)
		}
		out.Subtopologies = append(out.Subtopologies, part)
	}
	for _, store := range slices.Sorted(maps.Keys(o.Globals)) {
		table := "global table " + store
		out.GlobalStores = append(out.GlobalStores, kmsg.TopologyDescriptionGlobalStore{
			Source:    kmsg.TopologyDescriptionNode{Name: "read " + table, NodeType: sourceNode, SourceTopics: []string{o.Globals[store]}, Successors: []string{table}},
			Processor: kmsg.TopologyDescriptionNode{Name: table, NodeType: processorNode, Stores: []string{store}},
		})
	}
	return out
}
