package task

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// byTarget groups topics by their name after a source's transforms.
func byTarget(steps []step, topics []string) (map[string][]string, error) {
	groups := map[string][]string{}
	for _, topic := range topics {
		target, err := route(steps, topic)
		if err != nil {
			return nil, err
		}
		groups[target] = append(groups[target], topic)
	}
	return groups, nil
}

// copiesOf returns connect.SourceTask.Copies, which takes the topics before the connector's transforms.
func copiesOf(s Spec) func(context.Context, []string) (map[string]connect.Copy, error) {
	if s.Copies == nil || s.overrides("producer").Text("bootstrap.servers") != "" { // its topics are elsewhere
		return nil
	}
	warnOfMarks := sync.OnceFunc(func() {
		connect.Warn(s.Log, "a transform drops the header %s, so Iceberg tables cannot follow DDL and TRUNCATE, or "+
			"say that they are incomplete: keep the header, and rebuild the tables", copymark.Header)
	})
	return func(ctx context.Context, topics []string) (map[string]connect.Copy, error) {
		steps, err := stepsOf(&s)
		if err != nil {
			return nil, err
		}
		groups, err := byTarget(steps, topics)
		if err != nil {
			return nil, err
		}
		found, err := s.Copies(ctx, slices.Collect(maps.Keys(groups)))
		copies := map[string]connect.Copy{}
		for target, c := range found {
			c.Unchanged, c.Alone = !slices.ContainsFunc(steps, step.changesRows), len(groups[target]) == 1
			c.Filters = toleranceOf(&s).all || slices.ContainsFunc(steps, step.filters)
			for _, topic := range groups[target] {
				c.DropsDeletes, c.KeyFields = dropsDeletes(steps, topic), keyFields(steps, topic)
				copies[topic] = c
				if dropsMarks(steps, topic) {
					warnOfMarks()
				}
			}
		}
		return copies, err
	}
}

// topicIDsOf returns connect.SourceTask.TopicIDs.
func topicIDsOf(s Spec, client *kgo.Client) func(context.Context, []string) (map[string][16]byte, error) {
	var denied sync.Map // each request for such a topic would be in the audit log
	return func(ctx context.Context, topics []string) (map[string][16]byte, error) {
		steps, err := stepsOf(&s)
		if err != nil {
			return nil, err
		}
		groups, err := byTarget(steps, topics)
		if err != nil {
			return nil, err
		}
		request := kmsg.NewPtrMetadataRequest()
		for target := range groups {
			if _, ok := denied.Load(target); !ok {
				request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &target})
			}
		}
		if len(request.Topics) == 0 { // that would ask for all
			return nil, nil
		}
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return nil, err
		}
		ids := map[string][16]byte{}
		for _, t := range response.Topics {
			switch {
			case t.Topic == nil:
			case t.ErrorCode == kerr.TopicAuthorizationFailed.Code:
				denied.Store(*t.Topic, true)
			case t.TopicID != [16]byte{}:
				for _, topic := range groups[*t.Topic] {
					ids[topic] = t.TopicID
				}
			}
		}
		return ids, nil
	}
}
