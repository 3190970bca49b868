package task

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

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
	var mu sync.Mutex
	var abandoned string
	return func(ctx context.Context, topics []string) (map[string]connect.Copy, error) {
		mu.Lock()
		defer mu.Unlock()
		steps, err := stepsOf(&s)
		if err != nil {
			return nil, err
		}
		groups, err := byTarget(steps, topics)
		if err != nil {
			return nil, err
		}
		former := formerTopics(&s, steps, groups)
		found, err := s.Copies(ctx, slices.AppendSeq(slices.Clone(former), maps.Keys(groups)))
		if err == nil {
			abandoned = reportAbandoned(s.Log, abandoned, former, found)
		}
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

// formerTopics returns those that a connector has used and no longer does, if its transforms let that be known.
func formerTopics(s *Spec, steps []step, current map[string][]string) []string {
	routesByContent := func(s step) bool { return s.changesRows() || s.config.Text("route.by.field") != "" }
	if s.ActiveTopics == nil || len(current) == 0 || slices.ContainsFunc(steps, routesByContent) {
		return nil
	}
	active, _ := s.ActiveTopics() // none if the connector was deleted
	return slices.DeleteFunc(slices.Clone(active), func(topic string) bool { return current[topic] != nil })
}

// reportAbandoned replaces a warning about the former topics that have a copy, and returns the new one.
func reportAbandoned(log *slog.Logger, was string, former []string, found map[string]connect.Copy) (now string) {
	topics := slices.DeleteFunc(slices.Clone(former), func(topic string) bool { return !found[topic].Exists })
	if len(topics) > 0 {
		slices.Sort(topics)
		now = fmt.Sprintf("the connector no longer writes to %.500s, whose Iceberg tables keep old rows: turn those "+
			"off, or reset the connector's active topics if another one writes there", strings.Join(topics, ", "))
	}
	if was != now && was != "" {
		connect.Resolve(log, was)
	}
	if was != now && now != "" {
		connect.Warn(log, "%s", now)
	}
	return now
}

// deniedPause is the time until a topic is requested again after a denial, each of which is in the audit log.
const deniedPause = time.Minute

// topicIDsOf returns connect.SourceTask.TopicIDs.
func topicIDsOf(s Spec, client *kgo.Client) func(context.Context, []string) (map[string][16]byte, error) {
	var denied sync.Map // the time.Time of each topic's last denial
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
			if at, ok := denied.Load(target); !ok || time.Since(at.(time.Time)) >= deniedPause {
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
				denied.Store(*t.Topic, time.Now())
			case t.TopicID != [16]byte{}:
				for _, topic := range groups[*t.Topic] {
					ids[topic] = t.TopicID
				}
			}
		}
		return ids, nil
	}
}
