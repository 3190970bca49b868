package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// AlterShareGroupOffsets: v0. Moves where a share group without members begins, and forgets how often records behind that were delivered. A group that does not exist is
// made.
//
// Behaviour:
//   - Partitions that do not exist are an error of their row; the rest is altered. An error of the group is that of every row.
//
// Source: GroupCoordinatorService.alterShareGroupOffsets, KafkaApis.handleAlterShareGroupOffsetsRequest.

func handleAlterShareGroupOffsets(c *Call) {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	if !c.read(req) {
		return
	}
	img := c.Conn.Images.Load()
	cmd := &protocol.AlterShares{GroupID: req.GroupID}
	out := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	for i := range req.Topics {
		t := &req.Topics[i]
		topic, _ := img.Topic(t.Topic)
		denied := c.denied(protocol.ACLRead, protocol.ACLTopic, t.Topic)
		row := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		if topic != nil && denied == protocol.None {
			row.TopicID = topic.ID
		}
		for _, p := range t.Partitions {
			code := denied
			switch {
			case code != protocol.None:
			case !hasPartition(topic, p.Partition):
				code = protocol.UnknownTopicOrPartition
			case p.StartOffset < 0:
				code = protocol.InvalidRequest
			default:
				cmd.Starts = append(cmd.Starts, protocol.ShareStart{Partition: protocol.TopicPartition{Topic: topic.ID, Partition: p.Partition}, Offset: p.StartOffset})
			}
			row.Partitions = append(row.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: c.failed(code)})
		}
		out.Topics = append(out.Topics, row)
	}
	done := func(m *protocol.SharesAltered) {
		if out.ErrorCode = c.failed(m.Code); m.Failed() {
			out.ErrorMessage, out.Topics = messageOf(m.Fault), nil
		}
		c.reply(out)
	}
	c.alterShares(cmd, protocol.ACLRead, done)
}

// alterShares has the coordinator of a group do it, if the client may and there is anything to do.
func (c *Call) alterShares(cmd *protocol.AlterShares, right protocol.ACLOperation, done func(*protocol.SharesAltered)) {
	c.of, c.name = protocol.ACLGroup, cmd.GroupID
	fault := protocol.Fault{Code: c.checkCoordinator(right, protocol.ACLGroup, cmd.GroupID)}
	if blank(cmd.GroupID) {
		fault = protocol.Fault{Code: protocol.InvalidGroupID}
	}
	shard, code := c.Conn.Coordinators.Group(cmd.GroupID)
	anything := len(cmd.Starts)+len(cmd.Forget) > 0
	if !fault.Failed() && anything {
		fault.Code = code
	}
	if fault.Failed() || !anything {
		m := cmd.Failed(fault.Code).(*protocol.SharesAltered)
		m.Reason = fault.Reason
		done(m)
		return
	}
	askShard(c, shard, cmd, groupWait, done)
}
