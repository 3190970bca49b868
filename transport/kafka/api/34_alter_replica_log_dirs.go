package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

// AlterReplicaLogDirs: v1-2. Has replicas of this broker move to others of its log directories (KIP-113).
//
// Behaviour:
//   - The answer comes before anything has moved; DescribeLogDirs shows the future replica until it has. The directory that a replica is in cancels its move.
//   - A replica that is not here, or not yet, is REPLICA_NOT_AVAILABLE, and Kafka's tool asks again. Kafka remembers the directory meanwhile; here the replica
//     moves once it is there.
//   - A move ends with its broker's process, where Kafka goes on with it.
//
// Version history:
//   - v2: flexible
//
// Source: KafkaApis.handleAlterReplicaLogDirsRequest, ReplicaManager.alterReplicaLogDirs.
func handleAlterReplicaLogDirs(c *Call) {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	if !c.read(req) {
		return
	}
	img, m := c.Conn.Images.Load(), &partition.AlterLogDirs{}
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			var id protocol.TopicID // of none
			if topic, ok := img.Topic(t.Topic); ok {
				id = topic.ID
			}
			for _, number := range t.Partitions {
				m.Replicas = append(m.Replicas, partition.WantedDir{Partition: protocol.TopicPartition{Topic: id, Partition: number}, Dir: d.Dir})
			}
		}
	}
	if denied := c.deniedCluster(protocol.ACLAlter); denied.Failed() {
		c.reply(c.alteredLogDirs(req, func(int) protocol.Code { return denied.Code }))
		return
	}
	c.Conn.Host.Ask(c.Conn.Partitions, m, alterWait, func(reply any, _ error) {
		c.reply(c.alteredLogDirs(req, func(i int) protocol.Code {
			if altered, ok := reply.(*partition.LogDirsAltered); ok {
				return altered.Codes[i]
			}
			return protocol.RequestTimedOut
		}))
	})
}

// alteredLogDirs is the answer, where code tells what became of each replica of the request, by its place there.
func (c *Call) alteredLogDirs(req *kmsg.AlterReplicaLogDirsRequest, code func(i int) protocol.Code) kmsg.Response {
	out, i := kmsg.NewPtrAlterReplicaLogDirsResponse(), 0
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			row := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, number := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: number, ErrorCode: c.failed(code(i))})
				i++
			}
			if len(row.Partitions) > 0 {
				out.Topics = append(out.Topics, row)
			}
		}
	}
	return out
}
