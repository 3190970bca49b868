package task

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Unread asks whether a partition has anything to read from an offset on: that nothing has come may also be a slow broker.
func Unread(ctx context.Context, client *kgo.Client, topic string, partition int32, from int64) (bool, error) {
	found, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err = errors.Join(err, found.Error()); err != nil {
		return false, fmt.Errorf("looking up the leaders of topic %s: %w", topic, err)
	}
	r, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = partition, from, 1<<20
	r.IsolationLevel, r.Topics = 1, []kmsg.FetchRequestTopic{{Topic: topic, TopicID: found[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	answer, err := r.RequestWith(ctx, client.Broker(int(found[topic].Partitions[partition].Leader)))
	if err == nil && (len(answer.Topics) == 0 || len(answer.Topics[0].Partitions) == 0) {
		return false, kerr.ErrorForCode(answer.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("reading topic %s: %w", topic, err)
	}
	how := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: from, IsolationLevel: kgo.ReadCommitted(), Topic: topic, Partition: partition}
	got, _ := kgo.ProcessFetchPartition(how, &answer.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return len(got.Records) > 0, got.Err
}
