package api

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// TxnOffsetCommit: v0-6. Commits offsets of a group as part of a transaction: they count when that commits.
//
// Behaviour:
//   - Offsets of partitions that do not exist are UNKNOWN_TOPIC_OR_PARTITION, the others are committed.
//   - A row for each partition; what is wrong with the group or the producer is said on every row. The empty group is INVALID_GROUP_ID, though
//     OffsetCommit takes it; a producer that is fenced is INVALID_PRODUCER_EPOCH, as in Produce.
//   - A producer id below zero, which would make it a commit outside of any transaction, is INVALID_PRODUCER_ID_MAPPING.
//
// Version history:
//   - v2: leader epochs; older clients take COORDINATOR_LOAD_IN_PROGRESS for fatal and get COORDINATOR_NOT_AVAILABLE
//   - v3: flexible, and the member is checked as in OffsetCommit (KIP-447); v4: TRANSACTION_ABORTABLE
//   - v5: the coordinator of the group adds its partition to the transaction (KIP-890)
//   - v6: topic ids (KIP-1319), and GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH, which are ILLEGAL_GENERATION before
//
// Source: KafkaApis.handleTxnOffsetCommitRequest.

const (
	txnOffsetAdds         = 5 // the first version whose clients speak TV2
	txnOffsetSinceTopicID = 6
)

func handleTxnOffsetCommit(c *Call) {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	if !c.read(req) {
		return
	}
	denied := cmp.Or(
		c.checkCoordinator(protocol.ACLWrite, protocol.ACLTransaction, req.TransactionalID),
		c.checkCoordinator(protocol.ACLRead, protocol.ACLGroup, req.Group),
	)
	cmd := c.txnOffsets(req, denied)
	done := func(reply any) {
		m, ok := reply.(*protocol.OffsetsCommitted)
		if !ok || len(m.Codes) != len(cmd.Offsets) {
			m, _ = cmd.Failed(protocol.CoordinatorNotAvailable).(*protocol.OffsetsCommitted)
		}
		c.noteCommits(req.Group, cmd, m.Codes)
		out, row := kmsg.NewPtrTxnOffsetCommitResponse(), 0
		out.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(req.Topics))
		for i := range req.Topics {
			t := &req.Topics[i]
			rows := make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(t.Partitions))
			for j := range t.Partitions {
				code := m.Codes[row]
				if c.Version < 2 && code == protocol.CoordinatorLoadInProgress {
					code = protocol.CoordinatorNotAvailable
				}
				rows[j].Partition, rows[j].ErrorCode = t.Partitions[j].Partition, c.failed(code)
				row++
			}
			out.Topics[i].Topic, out.Topics[i].TopicID, out.Topics[i].Partitions = t.Topic, t.TopicID, rows
		}
		c.reply(out)
	}
	if denied != protocol.None {
		done(cmd.Failed(denied))
		return
	}
	if req.Group == "" {
		done(cmd.Failed(protocol.InvalidGroupID))
		return
	}
	if req.ProducerID < 0 {
		done(cmd.Failed(protocol.InvalidProducerIDMapping))
		return
	}
	for i := range cmd.Offsets {
		if cmd.Offsets[i].Code == protocol.None {
			to, code := c.Conn.Coordinators.Group(req.Group)
			c.askCoordinator(to, code, cmd, done)
			return
		}
	}
	done(cmd.Failed(protocol.None)) // nothing to commit
}

// txnOffsets is the command for the group's coordinator.
func (c *Call) txnOffsets(req *kmsg.TxnOffsetCommitRequest, denied protocol.Code) *protocol.CommitOffsets {
	cmd := &protocol.CommitOffsets{
		Member:     protocol.Member{GroupID: req.Group, MemberID: req.MemberID, ClientID: c.Client, ClientHost: "/" + c.Conn.Peer.Remote.Addr().Unmap().String()},
		Generation: req.Generation, TransactionalID: req.TransactionalID, Retention: -1, AddPartition: c.Version >= txnOffsetAdds, Old: c.Version < txnOffsetSinceTopicID,
		ProducerID: protocol.ProducerID(req.ProducerID), ProducerEpoch: protocol.ProducerEpoch(req.ProducerEpoch),
	}
	if req.InstanceID != nil {
		cmd.InstanceID = *req.InstanceID
	}
	img := c.Conn.Images.Load()
	for i := range req.Topics {
		t := &req.Topics[i]
		topic, unknown := c.committedTopic(img, t.Topic, t.TopicID, c.Version >= txnOffsetSinceTopicID, denied)
		for j := range t.Partitions {
			p := &t.Partitions[j]
			row := protocol.CommitOffset{Topic: t.Topic, TopicID: t.TopicID, Partition: p.Partition, Offset: p.Offset, LeaderEpoch: protocol.LeaderEpoch(p.LeaderEpoch), Metadata: text(p.Metadata), Code: unknown}
			means(&row, topic)
			cmd.Offsets = append(cmd.Offsets, row)
		}
	}
	return cmd
}
