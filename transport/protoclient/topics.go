package protoclient

import (
	"log/slog"
	"regexp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// missingTopicWait is how long a topic may be missing before a warning, since it may just have been created.
const missingTopicWait = 3 * time.Second

// topicWatch resolves the topics of a subscription, and reports those that it waits for.
type topicWatch struct {
	client   *Client
	config   Subscription
	pattern  *regexp.Regexp              // nil: none
	explains bool                        // it asks why a topic is missing; in a group, the coordinator says so
	ids      map[string]protocol.TopicID // of the topics seen so far; nil before the first check
	checkAt  time.Duration
	missing  map[string]int // in how many consecutive checks; "" stands for the pattern
}

// topicForbidden ends a subscription to a topic that the principal may not describe.
type topicForbidden struct{ err error }

func newTopicWatch(c *Client, config Subscription) (w *topicWatch, err error) {
	w = &topicWatch{client: c, config: config, explains: config.Group == "", missing: map[string]int{}}
	if config.Pattern != "" {
		w.pattern, err = pattern.Whole(config.Pattern)
	}
	if err != nil {
		return nil, invalid("Pattern: " + err.Error())
	}
	return w, nil
}

// names returns the sorted topics. It may be called from any goroutine.
func (w *topicWatch) names() []string {
	if w.pattern == nil {
		return w.config.Topics
	}
	names := slices.Clone(w.config.Topics)
	for _, name := range w.client.cluster.Topics() {
		if w.pattern.MatchString(name) && !protocol.IsInternal(name) && name != w.config.Retry.DeadLetterTopic {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (w *topicWatch) check(now time.Duration, logger *slog.Logger, post func(any)) {
	if now < w.checkAt {
		return
	}
	w.checkAt = now + missingTopicWait
	for _, name := range w.config.Topics {
		_, known := w.client.cluster.Routes().Topic(name)
		if !known && w.explains {
			w.explain(name, post)
		}
		if w.staysMissing(name, !known) {
			logger.Warn("troupe: a subscription waits for a topic that does not exist", "topic", name)
		}
	}
	w.reportNewTopics(logger)
	if w.staysMissing("", len(w.names()) == 0) {
		logger.Warn("troupe: no topic matches the Pattern of a subscription", "pattern", w.config.Pattern)
	}
	if name := w.config.Retry.DeadLetterTopic; name != "" && w.staysMissing(name, !w.client.ensureTopic(name)) {
		logger.Warn("troupe: the dead-letter topic does not exist, or is not authorized", "topic", name)
	}
}

// reportNewTopics warns of topics that were recreated, and of new ones of which a queue may skip the beginning.
func (w *topicWatch) reportNewTopics(logger *slog.Logger) {
	first := w.ids == nil
	if first {
		w.ids = map[string]protocol.TopicID{}
	}
	for _, name := range w.names() {
		topic, exists := w.client.cluster.Routes().Topic(name)
		before, seen := w.ids[name]
		if !exists || topic.ID == before {
			continue
		}
		w.ids[name] = topic.ID
		if seen {
			logger.Warn("troupe: a topic was deleted with its unread records, and created again", "topic", name)
		}
		if w.config.Queue && !first {
			logger.Warn("troupe: the queue skips the first records of a new topic, unless its group has "+
				"share.auto.offset.reset=earliest", "topic", name)
		}
	}
}

// staysMissing is true once for each absence that lasts two checks.
func (w *topicWatch) staysMissing(name string, missing bool) bool {
	if missing {
		w.missing[name]++
	} else {
		delete(w.missing, name)
	}
	return w.missing[name] == 2
}

func (w *topicWatch) explain(name string, post func(any)) {
	broker, ok := client.TopicExplainer(w.client.cluster.Routes())
	if !ok {
		return
	}
	w.client.cluster.System().Ask(broker, &protocol.ExplainTopic{Topic: name}, missingTopicWait, func(r any, _ error) {
		if m, ok := r.(*protocol.TopicExplained); ok && m.Code == protocol.TopicAuthorizationFailed {
			post(topicForbidden{errorOf(m.Fault)})
		}
	})
}

// ensureTopic reports whether a topic is known. Otherwise it asks the cluster to auto-create it.
func (c *Client) ensureTopic(name string) bool {
	_, known := c.cluster.Routes().Topic(name)
	if !known {
		c.cluster.AutoCreate(name)
	}
	return known
}
