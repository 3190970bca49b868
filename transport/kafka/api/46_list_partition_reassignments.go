package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// ListPartitionReassignments: v0. The partitions that move from broker to broker (KIP-455).
//
// Behaviour:
//   - Those asked for, or all (null topics), in order of name. Partitions that do not move, or do not exist, are not in the answer, as in Kafka.
//   - Partitions to which the controller adds replicas by itself are among them.
//
// Source: ReplicationControlManager.listPartitionReassignments.

func handleListPartitionReassignments(c *Call) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrListPartitionReassignmentsResponse()
	if denied := c.deniedCluster(protocol.ACLDescribe); denied.Failed() {
		out.ErrorCode, out.ErrorMessage = c.failed(denied.Code), messageOf(denied)
		c.reply(out)
		return
	}
	img := c.Conn.Images.Load()
	if _, ok := PinTagOf(&req.UnknownTags); ok {
		c.listPinned(img, out)
		c.reply(out)
		return
	}
	add := func(t *image.Topic, moving []kmsg.ListPartitionReassignmentsResponseTopicPartition) {
		if len(moving) > 0 {
			out.Topics = append(out.Topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name, Partitions: moving})
		}
	}
	if req.Topics == nil {
		for t := range img.EachTopic {
			var moving []kmsg.ListPartitionReassignmentsResponseTopicPartition
			for number, p := range t.EachPartition {
				moving = appendMoving(moving, number, p)
			}
			add(t, moving)
		}
	}
	for _, ask := range req.Topics {
		t, ok := img.Topic(ask.Topic)
		if !ok {
			continue
		}
		var moving []kmsg.ListPartitionReassignmentsResponseTopicPartition
		for _, number := range ask.Partitions {
			if p, ok := t.Partition(number); ok {
				moving = appendMoving(moving, number, p)
			}
		}
		add(t, moving)
	}
	c.reply(out)
}

// appendMoving adds a partition if it moves.
func appendMoving(to []kmsg.ListPartitionReassignmentsResponseTopicPartition, number int32, p *image.Partition) []kmsg.ListPartitionReassignmentsResponseTopicPartition {
	if !p.Moving() {
		return to
	}
	return append(to, kmsg.ListPartitionReassignmentsResponseTopicPartition{
		Partition: number, Replicas: numbers(p.Replicas), AddingReplicas: numbers(p.Adding()), RemovingReplicas: numbers(p.Removing()),
	})
}
