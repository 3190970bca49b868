package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// StreamsGroupTopologyDescriptionUpdate: v0. A member of a streams group says which steps its topology has, when the answer to a heartbeat asked for that (KIP-1331).
//
// Behaviour:
//   - The coordinator keeps it (group/internal/tasks): no plugin is needed, and none is used.
//   - It takes the right to read the group, as a heartbeat does, and none to the topics that are named.
//
// Source: KafkaApis.handleStreamsGroupTopologyDescriptionUpdate, GroupCoordinatorService.throwIfStreamsGroupTopologyDescriptionUpdateInvalid.

func handleStreamsGroupTopologyDescriptionUpdate(c *Call) {
	req := kmsg.NewPtrStreamsGroupTopologyDescriptionUpdateRequest()
	if !c.read(req) {
		return
	}
	reply := func(f protocol.Fault) {
		if f.Code == protocol.GroupMaxSizeReached { // which this request does not have
			f = protocol.Fault{Code: protocol.StreamsTopologyDescriptionUpdateFailed, Reason: "The description would exceed the broker's group.coordinator.max.member.bytes."}
		}
		out := kmsg.NewPtrStreamsGroupTopologyDescriptionUpdateResponse()
		out.ErrorCode, out.ErrorMessage = c.failed(f.Code), textOrNull(f.Reason)
		c.reply(out)
	}
	denied := c.checkCoordinator(protocol.ACLRead, protocol.ACLGroup, req.Group)
	switch {
	case denied != protocol.None:
		reply(protocol.Fault{Code: denied})
	case blank(req.MemberID) || blank(req.Group):
		reply(protocol.Fault{Code: protocol.InvalidRequest, Reason: "GroupId and MemberId can't be empty."})
	default:
		cmd := &protocol.UpdateDescription{GroupID: req.Group, MemberID: req.MemberID, TopologyEpoch: req.TopologyEpoch, Description: descriptionOf(&req.TopologyDescription)}
		askGroup(c, req.Group, cmd, groupWait, func(m *protocol.DescriptionUpdated) { reply(m.Fault) })
	}
}

func descriptionOf(wire *kmsg.TopologyDescription) (out protocol.Description) {
	step := func(n *kmsg.TopologyDescriptionNode) protocol.DescribedStep {
		return protocol.DescribedStep{Name: n.Name, Kind: protocol.StepKind(n.NodeType), Sources: n.SourceTopics, Sink: text(n.SinkTopic), Stores: n.Stores, Next: n.Successors}
	}
	for _, s := range wire.Subtopologies {
		part := protocol.DescribedPart{ID: s.SubtopologyID, Steps: make([]protocol.DescribedStep, len(s.Nodes))}
		for i := range s.Nodes {
			part.Steps[i] = step(&s.Nodes[i])
		}
		out.Parts = append(out.Parts, part)
	}
	for i := range wire.GlobalStores {
		s := &wire.GlobalStores[i]
		out.Globals = append(out.Globals, protocol.GlobalStore{Source: step(&s.Source), Processor: step(&s.Processor)})
	}
	return out
}
