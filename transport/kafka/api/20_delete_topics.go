package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/partition"
)

// DeleteTopics: v1-6.
//
// Behaviour:
//   - By name, from v6 also by id; both or neither is INVALID_REQUEST, as is a topic that is named twice, be it by name and by id.
//   - The answer comes when Metadata no longer shows the topic.
//   - By name it takes the right to describe the topic, too, which that to delete it gives unless a rule denies it.
//   - DELETE on the cluster stands for both. Unlike in Kafka only if a rule allows it, not allow.everyone.if.no.acl.found, and no rule denies DELETE on the topic.
//   - An id that the metadata does not have, but a log directory of this broker, is a stray (see DescribeLogDirs). Its data is deleted, on
//     other brokers too, where Kafka knows no such topic.
//   - With an authorizer any other id that this broker does not know is UNKNOWN_TOPIC_ID at once. The controller may know it already, and asks for no right.
//
// Version history:
//   - v4: flexible; v5: error message and THROTTLING_QUOTA_EXCEEDED (KIP-599); v6: topic ids (KIP-516)
//
// Source: ControllerApis.deleteTopics.

func handleDeleteTopics(c *Call) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	if !c.read(req) {
		return
	}
	if c.Version < 6 {
		for i := range req.TopicNames {
			req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &req.TopicNames[i]})
		}
	}
	out := kmsg.NewPtrDeleteTopicsResponse()
	cmd := &protocol.DeleteTopics{Timeout: timeout(req.TimeoutMillis), By: c.requester(), Strict: c.Version >= 5}
	counts, strays := map[protocol.TopicRef]int{}, strayTopics(c.Conn.Table.Strays())
	for _, t := range req.Topics {
		counts[refOf(t)]++
	}
	for _, t := range req.Topics {
		ref := refOf(t)
		fault := badRef(t, counts[ref])
		if !fault.Failed() {
			fault.Code = c.deniedDelete(ref, strays[ref.ID])
		}
		switch {
		case counts[ref] == 0: // told already
		case fault.Failed():
			counts[ref] = 0
			out.Topics = append(out.Topics, c.deletedRow(protocol.TopicResult{Name: ref.Name, ID: ref.ID, Fault: fault}, t.Topic))
		default:
			ref.Stray = strays[ref.ID]
			cmd.Topics = append(cmd.Topics, ref)
		}
	}
	if len(cmd.Topics) == 0 {
		c.reply(out)
		return
	}
	c.Conn.askController(cmd, cmd.Timeout, func(reply any, code protocol.Code) {
		deleted, _ := reply.(*protocol.TopicsDeleted)
		if deleted != nil {
			c.Conn.pauseFor(protocol.QuotaMutations, c.Client, deleted.Wait)
		}
		for i, ref := range cmd.Topics {
			result := protocol.TopicResult{Name: ref.Name, ID: ref.ID, Fault: protocol.Fault{Code: code}}
			if deleted != nil && i < len(deleted.Topics) {
				result = deleted.Topics[i]
			}
			name := textOrNull(result.Name)
			if name == nil && ref.ID.IsZero() {
				name = new(string)
			}
			out.Topics = append(out.Topics, c.deletedRow(result, name))
		}
		c.reply(out)
	})
}

// deniedDelete is denied for a topic that is to go. What is left of one that nobody knows is the cluster's.
func (c *Call) deniedDelete(ref protocol.TopicRef, stray bool) protocol.Code {
	topic := topicByID(c.Conn.Images.Load(), ref.ID)
	if topic == nil && stray {
		return c.deniedCluster(protocol.ACLAlter).Code
	}
	if topic == nil && !ref.ID.IsZero() && c.rights != nil {
		return protocol.UnknownTopicID
	}
	name := ref.Name
	if topic != nil {
		name = topic.Name
	}
	if name == "" {
		return protocol.None
	}
	v := c.deedVerdict(acl.DeleteTopic, name)
	if ref.Name != "" && v.Allowed && !v.ByCluster() && !c.may(protocol.ACLDescribe, protocol.ACLTopic, name) {
		return c.denied(protocol.ACLDescribe, protocol.ACLTopic, name)
	}
	return c.deniedBy(v, protocol.ACLDelete, protocol.ACLTopic, name)
}

func strayTopics(strays []partition.Stray) map[protocol.TopicID]bool {
	out := map[protocol.TopicID]bool{}
	for i := range strays {
		out[strays[i].Partition.Topic] = true
	}
	return out
}

func refOf(t kmsg.DeleteTopicsRequestTopic) (ref protocol.TopicRef) {
	ref.ID = t.TopicID
	if t.Topic != nil {
		ref.Name = *t.Topic
	}
	return ref
}

// badRef is what is wrong with how a topic is named.
func badRef(t kmsg.DeleteTopicsRequestTopic, times int) protocol.Fault {
	reason := ""
	switch byID := t.TopicID != [16]byte{}; {
	case byID && t.Topic != nil:
		reason = "You may not specify both topic name and topic id."
	case !byID && t.Topic == nil:
		reason = "Neither topic name nor id were specified."
	case times > 1 && byID:
		reason = "Duplicate topic id."
	case times > 1:
		reason = "Duplicate topic name."
	default:
		return protocol.Fault{}
	}
	return protocol.Fault{Code: protocol.InvalidRequest, Reason: reason}
}

func (c *Call) deletedRow(r protocol.TopicResult, name *string) kmsg.DeleteTopicsResponseTopic {
	row := kmsg.NewDeleteTopicsResponseTopic()
	row.Topic, row.TopicID, row.ErrorCode, row.ErrorMessage = name, r.ID, c.failed(r.Code), messageOf(r.Fault)
	if row.Topic == nil && c.Version < 6 {
		row.Topic = new(string)
	}
	return row
}
