package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// ShareGroupHeartbeat: v1. The one request by which a member of a share group joins, lives, changes and leaves (KIP-932).
//
// Behaviour:
//   - What the request itself shows to be wrong is refused here; everything else is for the coordinator.
//   - Who may not describe a topic that it names is refused.
//
// Version history:
//   - v0: early access of Kafka 4.0, not served any more
//
// Source: GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid.

func handleShareGroupHeartbeat(c *Call) {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	if !c.read(req) {
		return
	}
	cmd := &protocol.HeartbeatShare{
		Member: c.member(req.GroupID, req.MemberID, nil), MemberEpoch: req.MemberEpoch, Rack: text(req.RackID),
		Topics: req.SubscribedTopicNames, TopicsSet: req.SubscribedTopicNames != nil,
	}
	var fault protocol.Fault
	if reason := wrongShareHeartbeat(req); reason != "" {
		fault = protocol.Fault{Code: protocol.InvalidRequest, Reason: reason}
	}
	if code := c.deniedSubscription(req.GroupID, req.SubscribedTopicNames); code != protocol.None {
		fault = protocol.Fault{Code: code}
	}
	if fault.Failed() {
		m := cmd.Failed(fault.Code).(*protocol.ConsumerHeartbeat)
		m.Reason = fault.Reason
		c.shareHeartbeat(m)
		return
	}
	askGroup(c, req.GroupID, cmd, groupWait, c.shareHeartbeat)
}

// wrongShareHeartbeat says why a request is invalid whoever sends it; empty if it is not.
func wrongShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) string {
	switch {
	case blank(req.MemberID):
		return "MemberId can't be empty."
	case blank(req.GroupID):
		return "GroupId can't be empty."
	case len(req.MemberID) > memberIDMax:
		return "MemberId is longer than a UUID."
	case req.RackID != nil && blank(*req.RackID):
		return "RackId can't be empty."
	case req.MemberEpoch == joiningEpoch && len(req.SubscribedTopicNames) == 0:
		return "SubscribedTopicNames must be set in first request."
	case req.MemberEpoch < leavingEpoch:
		return "MemberEpoch is invalid."
	}
	return ""
}

func (c *Call) shareHeartbeat(m *protocol.ConsumerHeartbeat) {
	out := kmsg.NewPtrShareGroupHeartbeatResponse()
	if out.ErrorCode = c.failed(m.Code); m.Failed() {
		out.ErrorMessage = messageOf(m.Fault)
		c.reply(out)
		return
	}
	out.MemberID, out.MemberEpoch, out.HeartbeatIntervalMillis = textOrNull(m.MemberID), m.MemberEpoch, int32(m.Interval.Milliseconds())
	if m.AssignmentSet {
		out.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, t := range m.Assignment {
			out.Assignment.TopicPartitions = append(out.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.Topic, Partitions: slices.Clone(t.Partitions)})
		}
	}
	c.reply(out)
}
