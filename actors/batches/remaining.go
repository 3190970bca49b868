package batches

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The special timestamps of ListOffsets. Source: KIP-734, KIP-405.
const maxTimestamp, localStartTimestamp = -3, -4

const probeBytes = 64 << 10

var errThrottled = errors.New("a quota withheld the partition")

// Span is the offsets From up to To, exclusive, of a partition.
type Span struct {
	Topic     string
	Partition int32
	From, To  int64
}

// Remaining reports whether a read_committed consumer has yet to receive a record or a transaction marker in the span.
// A consumer cannot tell that by waiting: it also receives nothing during a download or while it is throttled.
func (s Span) Remaining(ctx context.Context, client *kgo.Client) (bool, error) {
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, s.Topic)
	if err = errors.Join(err, topics.Error()); err != nil {
		return false, fmt.Errorf("looking up the leaders of topic %s: %w", s.Topic, err)
	}
	topic := topics[s.Topic]
	leader := client.Broker(int(topic.Partitions[s.Partition].Leader))
	scan := Scan{Span: s, Committed: true, Markers: true}
	scan.Fetch = func(int64) (*kmsg.FetchResponseTopicPartition, error) {
		response, err := scan.fetchRequest(topic.ID).RequestWith(ctx, leader)
		if err != nil {
			return nil, fmt.Errorf("reading topic %s: %w", s.Topic, err)
		}
		if len(response.Topics) == 0 || len(response.Topics[0].Partitions) == 0 {
			return nil, cmp.Or(kerr.ErrorForCode(response.ErrorCode), errThrottled)
		}
		fetched := &response.Topics[0].Partitions[0]
		scan.To = min(scan.To, fetched.LastStableOffset)
		return fetched, nil
	}
	records, _, err := scan.Read()
	switch {
	case errors.Is(err, errThrottled):
		return true, nil
	case err != nil:
		return false, err
	case len(records) > 0:
		return records[0].Offset < scan.To, nil
	}
	return scan.Withheld(ctx, leader)
}

func (s Span) fetchRequest(id kadm.TopicID) *kmsg.FetchRequest {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = s.Partition, s.From, probeBytes
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel = 1
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: s.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{partition}},
	}
	return request
}

// Withheld is for a span for which the leader has returned no batch. It reports whether the leader's offsets show that
// records are still to come: the span starts in the remote tier, or holds the record with the highest timestamp.
// Otherwise compaction has removed them.
func (s Span) Withheld(ctx context.Context, leader kmsg.Requestor) (bool, error) {
	if s.From >= s.To {
		return false, nil
	}
	local, err := s.lookUp(ctx, leader, localStartTimestamp)
	if err != nil {
		return false, err
	}
	if s.From < local.Offset && local.Timestamp <= 0 { // a broker that predates tiering returns its first record
		return true, nil
	}
	newest, err := s.lookUp(ctx, leader, maxTimestamp)
	return err == nil && s.From <= newest.Offset && newest.Offset < s.To, err
}

// lookUp returns the offset -1 if the leader does not support the timestamp.
func (s Span) lookUp(ctx context.Context, leader kmsg.Requestor, timestamp int64,
) (kmsg.ListOffsetsResponseTopicPartition, error) {
	none := kmsg.ListOffsetsResponseTopicPartition{Offset: -1}
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition, partition.Timestamp = s.Partition, timestamp
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: s.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}},
	}
	response, err := request.RequestWith(ctx, leader)
	if err != nil {
		return none, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return none, fmt.Errorf("the ListOffsets response lacks partition %d of %s", s.Partition, s.Topic)
	}
	found := response.Topics[0].Partitions[0]
	if found.ErrorCode == kerr.UnsupportedVersion.Code {
		return none, nil
	}
	return found, kerr.ErrorForCode(found.ErrorCode)
}
