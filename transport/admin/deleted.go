package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An operation that lists topics or groups, and then asks about each, must not fail because one was deleted meanwhile.

// deletedTopics returns those of the topics of which a broker says that they do not exist.
func (c *Client) deletedTopics(ctx context.Context, topics ...string) map[string]bool {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil
	}
	deleted := map[string]bool{}
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			deleted[*t.Topic] = true
		}
	}
	return deleted
}

// readMatching calls read with the topics that match an expression, and again without those that it finds deleted.
func readMatching[T any](ctx context.Context, c *Client, expressions []string, read func(topics []string) (T, error),
) (out T, _ error) {
	topics, err := c.SelectTopics(ctx, expressions, true)
	if err != nil {
		return out, err
	}
	for {
		out, err = read(topics)
		if err == nil {
			return out, nil
		}
		deleted := c.deletedTopics(ctx, topics...)
		topics = slices.DeleteFunc(topics, func(topic string) bool { return deleted[topic] })
		if len(deleted) == 0 || len(topics) == 0 {
			return out, err
		}
	}
}

// listedGroupInfos is GroupInfos for groups that were listed, so that a missing one is no error.
func (c *Client) listedGroupInfos(ctx context.Context, names []string) ([]GroupInfo, error) {
	return c.groupInfos(ctx, names, func(string) error { return nil })
}
