package api

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// StreamsGroupHeartbeat: v0-1. The one request by which a thread of a Kafka Streams application joins, lives, changes and leaves (KIP-1071).
//
// Behaviour:
//   - What the request itself shows to be wrong is refused here, as are names that no topic can have; everything else is for the coordinator.
//   - Who may not describe a topic of the topology is refused.
//   - Internal topics that are missing are created with the rights of the client, before it is answered. If it may not create all, none is created, and the answer says so.
//     Those that controller_mutation_rate has no room for come with a later heartbeat. The connection does not pause for that: the member would lose its session.
//
// Version history:
//   - v1: the lag that a copy may have has 64 bits; the answer may ask for a description of the topology (KIP-1331)
//
// Source: KafkaApis.handleStreamsGroupHeartbeat, GroupCoordinatorService.throwIfStreamsGroupHeartbeatRequestIsInvalid.

func handleStreamsGroupHeartbeat(c *Call) {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	if !c.read(req) {
		return
	}
	cmd := streamsHeartbeatOf(req)
	cmd.Member = c.member(req.Group, req.MemberID, req.InstanceID)
	var fault protocol.Fault
	if code := c.checkCoordinator(protocol.ACLRead, protocol.ACLGroup, req.Group); code != protocol.None {
		fault = protocol.Fault{Code: code}
	} else if reason := wrongStreamsHeartbeat(req); reason != "" {
		fault = protocol.Fault{Code: protocol.InvalidRequest, Reason: reason}
	}
	if !fault.Failed() && cmd.Topology != nil {
		fault = c.wrongTopology(cmd.Topology)
	}
	if fault.Failed() {
		m := cmd.Failed(fault.Code).(*protocol.StreamsHeartbeat)
		m.Reason = fault.Reason
		c.streamsHeartbeat(m)
		return
	}
	askGroup(c, req.Group, cmd, groupWait, c.makeInternalTopics)
}

// wrongStreamsHeartbeat says why a request is invalid whoever sends it; empty if it is not.
func wrongStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) string {
	owned := len(req.ActiveTasks) + len(req.StandbyTasks) + len(req.WarmupTasks)
	joins, none := req.MemberEpoch == joiningEpoch, req.ActiveTasks == nil
	switch {
	case blank(req.MemberID):
		return "MemberId can't be empty."
	case blank(req.Group):
		return "GroupId can't be empty."
	case req.InstanceID != nil && blank(*req.InstanceID):
		return "InstanceId can't be empty."
	case req.RackID != nil && blank(*req.RackID):
		return "RackId can't be empty."
	case joins && req.RebalanceTimeoutMillis == -1:
		return "RebalanceTimeoutMs must be provided in first request."
	case joins && owned > 0:
		return "ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining."
	case joins && req.Topology == nil:
		return "Topology must be non-null when (re-)joining."
	case !joins && req.Topology != nil:
		return "Topology can only be provided when (re-)joining."
	case req.MemberEpoch == pausingEpoch && req.InstanceID == nil:
		return "InstanceId can't be null."
	case req.MemberEpoch < pausingEpoch:
		return "MemberEpoch is invalid."
	case none != (req.StandbyTasks == nil) || none != (req.WarmupTasks == nil):
		return "If one task-type is non-null, all must be non-null."
	}
	if req.Topology != nil {
		for i := range req.Topology.Subtopologies {
			if len(req.Topology.Subtopologies[i].SourceTopicRegex) > 0 {
				return "Regular expressions for source topics are not supported yet."
			}
		}
	}
	return ""
}

// wrongTopology says why the client cannot have an application with these topics.
func (c *Call) wrongTopology(t *protocol.Topology) protocol.Fault {
	var all []string
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		all = append(append(all, s.Sources...), s.Sinks...)
		for _, own := range slices.Concat(s.Changelogs, s.Repartitions) {
			all = append(all, own.Name)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	for _, name := range all {
		if protocol.IsInternal(name) || !validTopicName(name) {
			return protocol.Fault{Code: protocol.StreamsInvalidTopology, Reason: "A topology cannot use the internal or invalid topic name " + name + "."}
		}
	}
	for _, name := range all {
		if code := c.denied(protocol.ACLDescribe, protocol.ACLTopic, name); code != protocol.None {
			return protocol.Fault{Code: code}
		}
	}
	return protocol.Fault{}
}

// makeInternalTopics has the topics created that the answer names, and then sends it.
func (c *Call) makeInternalTopics(m *protocol.StreamsHeartbeat) {
	if m.Failed() || len(m.Missing) == 0 {
		c.streamsHeartbeat(m)
		return
	}
	explain := func(text string) {
		for i := range m.Statuses {
			if s := &m.Statuses[i]; s.Code == protocol.MissingInternalTopics {
				s.Detail += " " + text
			}
		}
		c.streamsHeartbeat(m)
	}
	var denied []string
	for _, t := range m.Missing {
		if c.deniedDeed(acl.CreateTopic, t.Name) != protocol.None {
			denied = append(denied, t.Name)
		}
	}
	if len(denied) > 0 {
		explain("Unauthorized to CREATE on topics " + strings.Join(denied, ", ") + ".")
		return
	}
	cmd := &protocol.CreateTopics{Topics: m.Missing, Timeout: autoCreateWait, Auto: true, By: c.requester(), Strict: true}
	c.Conn.askController(cmd, autoCreateWait, func(reply any, code protocol.Code) {
		created, ok := reply.(*protocol.TopicsCreated)
		if !ok {
			explain("They could not be created: " + code.Name() + ".")
			return
		}
		var failed []string
		for _, t := range created.Topics {
			if t.Failed() {
				failed = append(failed, t.Name+": "+t.Code.Name()+" "+t.Reason)
			}
		}
		if len(failed) > 0 {
			explain("They could not be created: " + strings.Join(failed, "; "))
			return
		}
		c.streamsHeartbeat(m)
	})
}

func (c *Call) streamsHeartbeat(m *protocol.StreamsHeartbeat) {
	out := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	out.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	if out.ErrorCode = c.failed(m.Code); m.Failed() {
		out.ErrorMessage = messageOf(m.Fault)
		c.reply(out)
		return
	}
	out.MemberID, out.MemberEpoch, out.HeartbeatIntervalMillis = m.MemberID, m.MemberEpoch, int32(m.Interval.Milliseconds())
	out.TaskOffsetIntervalMillis, out.AcceptableRecoveryLag, out.EndpointInformationEpoch = int32(m.OffsetInterval.Milliseconds()), m.AcceptableLag, m.EndpointEpoch
	out.TopologyDescriptionRequired = m.Describe
	for _, s := range m.Statuses {
		out.Status = append(out.Status, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(s.Code), StatusDetail: s.Detail})
	}
	if m.Tasks != nil {
		a := streamsAssignment(m.Tasks)
		out.ActiveTasks, out.StandbyTasks, out.WarmupTasks = a.ActiveTasks, a.StandbyTasks, a.WarmupTasks
	}
	if m.Endpoints != nil {
		out.PartitionsByUserEndpoint = []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	}
	for _, e := range m.Endpoints {
		row := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpoint()
		row.UserEndpoint.Host, row.UserEndpoint.Port = e.Endpoint.Host, e.Endpoint.Port
		for _, p := range e.Active {
			row.ActivePartitions = append(row.ActivePartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{Topic: p.Topic, Partitions: p.Partitions})
		}
		for _, p := range e.Standby {
			row.StandbyPartitions = append(row.StandbyPartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{Topic: p.Topic, Partitions: p.Partitions})
		}
		out.PartitionsByUserEndpoint = append(out.PartitionsByUserEndpoint, row)
	}
	c.reply(out)
}

// streamsHeartbeatOf is the command that a request means, but for who sends it.
func streamsHeartbeatOf(req *kmsg.StreamsGroupHeartbeatRequest) *protocol.HeartbeatStreams {
	cmd := &protocol.HeartbeatStreams{
		MemberEpoch: req.MemberEpoch, EndpointEpoch: req.EndpointInformationEpoch, Rack: text(req.RackID), RebalanceTimeout: -1, Process: text(req.ProcessID),
		TagsSet: req.ClientTags != nil, Offsets: offsetsOf(req.TaskOffsets), EndOffsets: offsetsOf(req.TaskEndOffsets), Shutdown: req.ShutdownApplication,
		Describes: req.Version >= 1,
	}
	if req.RebalanceTimeoutMillis >= 0 {
		cmd.RebalanceTimeout = time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond
	}
	if req.ActiveTasks != nil {
		cmd.Owned = &protocol.Tasks{Active: tasksOf(req.ActiveTasks), Standby: tasksOf(req.StandbyTasks), Warmup: tasksOf(req.WarmupTasks)}
	}
	if req.UserEndpoint != nil {
		cmd.Endpoint = &protocol.Endpoint{Host: req.UserEndpoint.Host, Port: req.UserEndpoint.Port}
	}
	for _, t := range req.ClientTags {
		cmd.Tags = append(cmd.Tags, protocol.ConfigEntry{Key: t.Key, Value: t.Value})
	}
	if req.Topology != nil {
		cmd.Topology = topologyOf(req.Topology)
	}
	return cmd
}
