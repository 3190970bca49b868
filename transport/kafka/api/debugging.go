package api

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
)

// debuggingReplica is the replica id with which Fetch and ListOffsets read the local replica, whether it is the leader,
// in the ISR or neither. They need a consumer's permissions, and Fetch ends at the replica's own high watermark.
// Source: ListOffsetsRequest.DEBUGGING_REPLICA_ID.
const debuggingReplica = -2

// replicaOf finds the local replica of a partition in any role.
func (s *Server) replicaOf(t *image.Topic, number int32) (*partition.Handle, protocol.Code) {
	if _, ok := t.Partition(number); !ok {
		return nil, protocol.UnknownTopicOrPartition
	}
	if h := s.Table.Get(protocol.TopicPartition{Topic: t.ID, Partition: number}); h != nil {
		return h, protocol.None
	}
	return nil, protocol.NotLeaderOrFollower
}

// debuggingView returns a copy of a view that serves reads in any role. It reports corruption as CORRUPT_MESSAGE, where
// a consumer would be sent to another replica.
func debuggingView(v *partition.View) *partition.View {
	own := *v.Local()
	own.Leader, own.Backed, own.EpochStartOffset = true, false, 0
	return &own
}

// listReplicaOffset is ListOffsets for the debugging replica id. The latest offset is the log end, with the leader
// epoch of the last record: what an unclean election compares.
func (c *Call) listReplicaOffset(topic string, number int32, epoch protocol.LeaderEpoch, ts int64) (
	partition.Position, protocol.Code,
) {
	if code := c.denied(protocol.ACLDescribe, protocol.ACLTopic, topic); code != protocol.None {
		return nowhere, code
	}
	t, ok := c.Conn.Images.Load().Topic(topic)
	if !ok {
		return nowhere, protocol.UnknownTopicOrPartition
	}
	h, code := c.Conn.replicaOf(t, number)
	if code != protocol.None {
		return nowhere, code
	}
	view := debuggingView(h.View())
	if code := view.Check(epoch); code != protocol.None {
		return nowhere, code
	}
	if ts != latestTimestamp {
		return lookUp(view, c.Conn.Unpacking, ts, false)
	}
	end := nowhere
	end.Offset = view.LogEndOffset
	if end.Offset > view.LogStartOffset {
		end.LeaderEpoch = protocol.LeaderEpoch(view.Log.Epochs().At(end.Offset - 1))
	}
	return end, protocol.None
}
