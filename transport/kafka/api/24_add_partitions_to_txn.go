package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// AddPartitionsToTxn: v0-5.
//
// Behaviour:
//   - v0-3 come from producers, v4+ from brokers that lead partitions: some transactions at once, which they may ask only to be verified.
//     Our own partitions ask by messages of their own; whoever sends v4+ is taken for another broker, and needs CLUSTER_ACTION.
//   - One partition that does not exist fails its transaction: it is UNKNOWN_TOPIC_OR_PARTITION, the others OPERATION_NOT_ATTEMPTED.
//   - No producer adds an internal topic, whose log would get the marker: TOPIC_AUTHORIZATION_FAILED, also without an authorizer. Nor does a
//     broker, but for __consumer_offsets, whose markers go through its shards; Kafka lets it.
//
// Version history:
//   - v2: PRODUCER_FENCED (KIP-588); v3: flexible; v4: batches and verification (KIP-890); v5: TRANSACTION_ABORTABLE
//
// Source: KafkaApis.handleAddPartitionsToTxnRequest.

// addPartitionsBatched is the first version for brokers.
const addPartitionsBatched = 4

func handleAddPartitionsToTxn(c *Call) {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrAddPartitionsToTxnResponse()
	if c.Version < addPartitionsBatched {
		t := kmsg.AddPartitionsToTxnRequestTransaction{TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch}
		for _, topic := range req.Topics {
			t.Topics = append(t.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: topic.Topic, Partitions: topic.Partitions})
		}
		c.addPartitions(&t, func(topics []kmsg.AddPartitionsToTxnResponseTransactionTopic) {
			for _, topic := range topics {
				rows := make([]kmsg.AddPartitionsToTxnResponseTopicPartition, len(topic.Partitions))
				for i, p := range topic.Partitions {
					rows[i] = kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p.Partition, ErrorCode: p.ErrorCode}
				}
				out.Topics = append(out.Topics, kmsg.AddPartitionsToTxnResponseTopic{Topic: topic.Topic, Partitions: rows})
			}
			c.reply(out)
		})
		return
	}
	if denied := c.deniedCluster(protocol.ACLClusterAction); denied.Failed() {
		out.ErrorCode = c.failed(denied.Code)
		c.reply(out)
		return
	}
	all := &join{left: 1, done: func() { c.reply(out) }}
	out.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(req.Transactions))
	for i := range req.Transactions {
		all.left++
		c.addPartitions(&req.Transactions[i], func(topics []kmsg.AddPartitionsToTxnResponseTransactionTopic) {
			out.Transactions[i].TransactionalID, out.Transactions[i].Topics = req.Transactions[i].TransactionalID, topics
			all.one()
		})
	}
	all.one()
}

// addPartitions answers for one transaction.
func (c *Call) addPartitions(t *kmsg.AddPartitionsToTxnRequestTransaction, done func([]kmsg.AddPartitionsToTxnResponseTransactionTopic)) {
	cmd := &protocol.AddPartitions{
		TransactionalID: t.TransactionalID, ProducerID: protocol.ProducerID(t.ProducerID), ProducerEpoch: protocol.ProducerEpoch(t.ProducerEpoch),
		VerifyOnly: t.VerifyOnly, ByLeader: c.Version >= addPartitionsBatched,
	}
	img := c.Conn.Images.Load()
	denied := c.checkCoordinator(protocol.ACLWrite, protocol.ACLTransaction, t.TransactionalID)
	var missing []protocol.Code // by row: why it cannot be in
	for _, topic := range t.Topics {
		known, ok := img.Topic(topic.Topic)
		refused := denied
		if refused == protocol.None && (!cmd.ByLeader || protocol.IsInternal(topic.Topic) && topic.Topic != protocol.OffsetsTopic) {
			refused = c.deniedAdding(topic.Topic)
		}
		for _, p := range topic.Partitions {
			cmd.Partitions = append(cmd.Partitions, protocol.NamedPartition{Topic: topic.Topic, Partition: p})
			if refused == protocol.None && (!ok || p < 0 || p >= known.NumPartitions()) {
				missing = append(missing, protocol.UnknownTopicOrPartition)
			} else {
				missing = append(missing, refused)
			}
		}
	}
	answer := func(codeOf func(row int) protocol.Code) {
		topics, row := make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(t.Topics)), 0
		for i, topic := range t.Topics {
			rows := make([]kmsg.AddPartitionsToTxnResponseTransactionTopicPartition, len(topic.Partitions))
			for j, p := range topic.Partitions {
				code := orEpoch(codeOf(row), c.Version >= 2)
				rows[j] = kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{Partition: p, ErrorCode: c.failed(code)}
				row++
			}
			topics[i].Topic, topics[i].Partitions = topic.Topic, rows
		}
		done(topics)
	}
	if slices.ContainsFunc(missing, func(code protocol.Code) bool { return code != protocol.None }) {
		answer(func(row int) protocol.Code { return cmp.Or(missing[row], protocol.OperationNotAttempted) })
		return
	}
	if denied != protocol.None || t.TransactionalID == "" {
		answer(func(int) protocol.Code { return cmp.Or(denied, protocol.InvalidRequest) })
		return
	}
	c.askTransaction(t.TransactionalID, cmd, func(reply any) {
		m, ok := reply.(*protocol.PartitionsAdded)
		answer(func(row int) protocol.Code {
			switch {
			case !ok:
				return protocol.CoordinatorNotAvailable
			case !m.Failed() && row < len(m.Codes):
				return m.Codes[row]
			}
			return m.Code
		})
	})
}

// deniedAdding is denied for a topic that a producer adds to its transaction.
func (c *Call) deniedAdding(topic string) protocol.Code {
	if protocol.IsInternal(topic) {
		c.note(protocol.ACLWrite, protocol.ACLTopic, topic, false)
		return protocol.TopicAuthorizationFailed
	}
	return c.denied(protocol.ACLWrite, protocol.ACLTopic, topic)
}
