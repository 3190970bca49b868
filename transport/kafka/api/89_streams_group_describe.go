package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// StreamsGroupDescribe: v0-1. Streams groups with their topologies and members, all at once, each at its coordinator.
//
// Behaviour:
//   - Who may not describe a topic of the application is not told of its topology and members. For who asks for the description, the topics that only this names count, too.
//
// Version history:
//   - v1: the assignor (KIP-1357); the description of the topology, if a member has given one (KIP-1331)
//
// Source: KafkaApis.handleStreamsGroupDescribe.

// Source: StreamsGroupDescribeResponse, TopologyDescriptionStatus.
const (
	descriptionNotRequested = 0
	descriptionNotStored    = 1
	descriptionAvailable    = 3
)

func handleStreamsGroupDescribe(c *Call) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrStreamsGroupDescribeResponse()
	all := &join{left: 1, done: func() { c.reply(out) }}
	out.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(req.Groups))
	for i, id := range req.Groups {
		all.left++
		done := func(m *protocol.StreamsDescribed) {
			out.Groups[i] = c.streamsGroup(id, m, req)
			all.one()
		}
		cmd := &protocol.DescribeStreams{GroupID: id}
		if id == "" {
			done(cmd.Failed(protocol.InvalidGroupID).(*protocol.StreamsDescribed))
			continue
		}
		askGroup(c, id, cmd, groupWait, done)
	}
	all.one()
}

func (c *Call) streamsGroup(id string, m *protocol.StreamsDescribed, req *kmsg.StreamsGroupDescribeRequest) kmsg.StreamsGroupDescribeResponseGroup {
	row := kmsg.NewStreamsGroupDescribeResponseGroup()
	row.Group = id
	fault := m.Fault
	if !fault.Failed() && m.Topology != nil {
		fault = c.wrongTopology(m.Topology)
	}
	if !fault.Failed() && req.IncludeTopologyDescription && m.Description != nil {
		fault.Code = c.deniedTopicsOf(m.Description)
	}
	if fault.Failed() {
		row.ErrorCode, row.ErrorMessage = c.failed(fault.Code), textOrNull(fault.Reason)
		return row
	}
	row.State, row.Epoch, row.AssignmentEpoch, row.AssignorName = m.State, m.Epoch, m.AssignmentEpoch, &m.Assignor
	if m.Topology != nil {
		row.Topology = describedTopology(m.Topology)
	}
	for i := range m.Members {
		row.Members = append(row.Members, describedThread(&m.Members[i]))
	}
	if req.IncludeAuthorizedOperations {
		row.AuthorizedOperations = c.allowedOperations(protocol.ACLGroup, id)
	}
	switch {
	case !req.IncludeTopologyDescription:
		row.TopologyDescriptionStatus = descriptionNotRequested
	case m.Description == nil:
		row.TopologyDescriptionStatus = descriptionNotStored
	default:
		row.TopologyDescriptionStatus, row.TopologyDescription = descriptionAvailable, describedSteps(m.Description)
	}
	return row
}

// deniedTopicsOf is the error for who may not describe all topics that a description names.
func (c *Call) deniedTopicsOf(d *protocol.Description) protocol.Code {
	for _, s := range d.Steps() {
		for _, topic := range append([]string{s.Sink}, s.Sources...) {
			if topic == "" {
				continue
			}
			if code := c.denied(protocol.ACLDescribe, protocol.ACLTopic, topic); code != protocol.None {
				return code
			}
		}
	}
	return protocol.None
}

func describedSteps(d *protocol.Description) *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription {
	node := func(s *protocol.DescribedStep) kmsg.TopologyDescriptionNode {
		return kmsg.TopologyDescriptionNode{Name: s.Name, NodeType: int8(s.Kind), SourceTopics: s.Sources, SinkTopic: textOrNull(s.Sink), Stores: s.Stores, Successors: s.Next}
	}
	out := &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{}
	for _, p := range d.Parts {
		part := kmsg.TopologyDescriptionSubtopology{SubtopologyID: p.ID}
		for i := range p.Steps {
			part.Nodes = append(part.Nodes, node(&p.Steps[i]))
		}
		out.Subtopologies = append(out.Subtopologies, part)
	}
	for i := range d.Globals {
		s := &d.Globals[i]
		out.GlobalStores = append(out.GlobalStores, kmsg.TopologyDescriptionGlobalStore{Source: node(&s.Source), Processor: node(&s.Processor)})
	}
	return out
}

func describedTopology(t *protocol.Topology) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	out := &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: t.Epoch}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		out.Subtopologies = append(out.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.ID, SourceTopics: s.Sources, RepartitionSinkTopics: s.Sinks,
			StateChangelogTopics: topicInfos(s.Changelogs), RepartitionSourceTopics: topicInfos(s.Repartitions),
		})
	}
	return out
}

func describedThread(m *protocol.DescribedThread) kmsg.StreamsGroupDescribeResponseGroupMember {
	out := kmsg.NewStreamsGroupDescribeResponseGroupMember()
	out.MemberID, out.MemberEpoch, out.InstanceID, out.RackID = m.MemberID, m.MemberEpoch, textOrNull(m.InstanceID), textOrNull(m.Rack)
	out.ClientID, out.ClientHost, out.TopologyEpoch, out.ProcessID = m.ClientID, m.ClientHost, m.TopologyEpoch, m.Process
	if m.Endpoint != nil {
		out.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: m.Endpoint.Host, Port: m.Endpoint.Port}
	}
	for _, t := range m.Tags {
		out.ClientTags = append(out.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: t.Key, Value: t.Value})
	}
	out.TaskOffsets, out.TaskEndOffsets = taskOffsets(m.Offsets), taskOffsets(m.EndOffsets)
	out.Assignment, out.TargetAssignment = streamsAssignment(&m.Assigned), streamsAssignment(&m.Target)
	return out
}
