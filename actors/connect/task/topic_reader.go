package task

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// topicReader implements connect.TopicReader with the consumer's client.
type topicReader struct{ w *sink }

// metadata bypasses the client's cache, which may describe a deleted topic.
func (t topicReader) metadata(ctx context.Context, topic string) (kmsg.MetadataResponseTopic, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, t.w.client)
	if err == nil && len(response.Topics) != 1 {
		err = errors.New("the metadata response lacks the topic")
	}
	if err != nil {
		return kmsg.MetadataResponseTopic{}, describeError(topic, err)
	}
	return response.Topics[0], describeError(topic, kerr.ErrorForCode(response.Topics[0].ErrorCode))
}

func (t topicReader) ID(ctx context.Context, topic string) (string, error) {
	m, err := t.metadata(ctx, topic)
	return protocol.TopicID(m.TopicID).String(), err
}

func (t topicReader) Settings(ctx context.Context, topic string) (connect.Config, error) {
	all, err := kadm.NewClient(t.w.client).DescribeTopicConfigs(ctx, topic)
	settings := connect.Config{}
	for _, resource := range all {
		err = errors.Join(err, resource.Err)
		for _, c := range resource.Configs {
			settings[c.Key] = c.MaybeValue()
		}
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		err = fmt.Errorf("the user needs DESCRIBE_CONFIGS: %w", err)
	}
	return settings, describeError(topic, err)
}

func (t topicReader) Offsets(ctx context.Context, topic string) ([]connect.OffsetRange, error) {
	m, err := t.metadata(ctx, topic)
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(t.w.client)
	starts, _ := admin.ListStartOffsets(ctx, topic) // what failed is missing
	ends, _ := admin.ListEndOffsets(ctx, topic)
	ranges := make([]connect.OffsetRange, len(m.Partitions))
	for i := range ranges {
		start, hasStart := starts.Lookup(topic, int32(i))
		end, hasEnd := ends.Lookup(topic, int32(i))
		ranges[i] = connect.OffsetRange{Start: -1, End: -1}
		if hasStart && hasEnd && start.Err == nil && end.Err == nil {
			ranges[i] = connect.OffsetRange{Start: start.Offset, End: end.Offset}
		}
	}
	return ranges, nil
}

func describeError(topic string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("describing topic %s: %w", topic, err)
	if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable {
		return err
	}
	return connect.Retriable(err)
}
