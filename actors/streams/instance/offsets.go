package instance

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Versions: the last OffsetFetch that asks about one group, and the first TxnOffsetCommit by which offsets become part of a transaction without being announced.
const fetchOfOneGroup, txnOffsetsImplicit = 7, 5

type partition struct {
	topic  string
	number int32
}

// mark is where the group is in a partition.
type mark struct {
	offset int64
	note   string // its metadata: see streams.NoteEnd
}

// committed is where the group is in partitions, -1 where it is nowhere. A transaction that would change that is waited for (KIP-447).
func (c *coordinator) committed(ctx context.Context, partitions []partition) (map[partition]mark, error) {
	req := &kmsg.OffsetFetchRequest{Group: c.group, RequireStable: true}
	for _, p := range partitions {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: p.topic, Partitions: []int32{p.number}})
	}
	resp, err := c.insist(ctx, upTo{req, fetchOfOneGroup})
	if err != nil {
		return nil, fmt.Errorf("fetching offsets of group %s: %w", c.group, err)
	}
	out := map[partition]mark{}
	for _, t := range resp.(*kmsg.OffsetFetchResponse).Topics {
		for _, p := range t.Partitions {
			out[partition{t.Topic, p.Partition}] = mark{p.Offset, *or(p.Metadata, new(""))}
		}
	}
	if len(out) != len(partitions) {
		return nil, fmt.Errorf("fetching offsets of group %s for %v: the response has %v", c.group, partitions, out)
	}
	return out, nil
}

// overtaken reports whether a commit may be made again: the error passes, or the group has gone on to an epoch that the member is about to hear of. See seat.
func overtaken(err error) bool {
	return passing(err) || is(err, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.RebalanceInProgress)
}

// commit moves the group by itself. With once it is not repeated if it may be under way: arriving after a later one it would take the group back. It cannot
// once the member has left. Where the brokers take the ids of topics, offsets in one that was deleted do not count for the next of its name.
func (m *member) commit(ctx context.Context, offsets map[partition]mark, once bool) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	for topic, rows := range byTopic(offsets, func(n int32, at mark) kmsg.OffsetCommitRequestTopicPartition {
		return kmsg.OffsetCommitRequestTopicPartition{Partition: n, Offset: at.offset, Metadata: &at.note, Timestamp: -1, LeaderEpoch: -1}
	}) {
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: topic, TopicID: m.ids[topic], Partitions: rows})
	}
	again := func(err error) bool {
		_, lost := errors.AsType[unanswered](err)
		e, ok := errors.AsType[*net.OpError](err)
		return overtaken(err) && (!once || !lost || ok && e.Op == "dial")
	}
	return insist(ctx, again, func() error {
		as, r := m.seat.stands(), *req
		r.Group, r.MemberID, r.InstanceID, r.Generation = m.group, as.id, as.instance, as.epoch
		_, err := m.ask(ctx, &r)
		return err
	})
}

// commitWith makes offsets part of the client's transaction. The group refuses them from a member that it has given up, and so the transaction cannot commit.
func (m *member) commitWith(ctx context.Context, transaction string, can abilities, offsets map[partition]mark) error {
	id, epoch, err := m.client.ProducerID(ctx)
	if err != nil {
		return err
	}
	version := new(kmsg.TxnOffsetCommitRequest).MaxVersion()
	if !can.implicit {
		version = txnOffsetsImplicit - 1
		if err := insist(ctx, passing, func() error {
			resp, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: transaction, ProducerID: id, ProducerEpoch: epoch, Group: m.group}).RequestWith(ctx, m.client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		}); err != nil {
			return err
		}
	}
	req := kmsg.TxnOffsetCommitRequest{TransactionalID: transaction, ProducerID: id, ProducerEpoch: epoch, Group: m.group}
	for topic, rows := range byTopic(offsets, func(n int32, at mark) kmsg.TxnOffsetCommitRequestTopicPartition {
		return kmsg.TxnOffsetCommitRequestTopicPartition{Partition: n, Offset: at.offset, Metadata: &at.note, LeaderEpoch: -1}
	}) {
		req.Topics = append(req.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: topic, TopicID: m.ids[topic], Partitions: rows})
	}
	return insist(ctx, overtaken, func() error {
		as, r := m.seat.stands(), req
		r.MemberID, r.InstanceID, r.Generation = as.id, as.instance, as.epoch
		_, err := m.ask(ctx, upTo{&r, version})
		return err
	})
}

func byTopic[Offset, Row any](offsets map[partition]Offset, row func(number int32, offset Offset) Row) map[string][]Row {
	out := map[string][]Row{}
	for p, offset := range offsets {
		out[p.topic] = append(out[p.topic], row(p.number, offset))
	}
	return out
}

// edge is a place in a partition, as ListOffsets has it.
type edge struct {
	timestamp int64
	isolation int8
}

var (
	logStart      = edge{-2, 0}
	highWatermark = edge{-1, 0}
	lastStable    = edge{-1, 1}
)

// find asks where an edge is in partitions. Others of their topics may be without a leader.
func (e edge) find(ctx context.Context, cl *kgo.Client, partitions []partition) (map[partition]int64, error) {
	req, out := kmsg.NewPtrListOffsetsRequest(), map[partition]int64{}
	for _, p := range partitions {
		out[p] = -1
	}
	for topic, rows := range byTopic(out, func(n int32, _ int64) kmsg.ListOffsetsRequestTopicPartition {
		return kmsg.ListOffsetsRequestTopicPartition{Partition: n, Timestamp: e.timestamp, CurrentLeaderEpoch: -1}
	}) {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: rows})
	}
	req.IsolationLevel = e.isolation
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, fmt.Errorf("listing offsets of %v: %w", partitions, err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("listing offsets of partition %d of %s: %w", p.Partition, t.Topic, err)
			}
			out[partition{t.Topic, p.Partition}] = p.Offset
		}
	}
	return out, nil
}
