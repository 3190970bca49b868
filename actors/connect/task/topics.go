package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// topics makes those that a source writes to and that are not there yet. Source: KIP-158; TopicCreation, TopicCreationGroup.
type topics struct {
	groups []topicGroup // none: the brokers make topics, if they do
	client *kgo.Client
	seen   map[string]bool
}

// topicGroup is for topics that are made alike.
type topicGroup struct {
	name             string
	include, exclude []*regexp.Regexp
	partitions       int32 // -1: as many as the brokers want
	replicas         int16 // so too
	configs          map[string]*string
}

const creation = "topic.creation."

// groupsOf has the group "default" last, which is for what no other is for. There are none unless it is configured.
func groupsOf(worker, config connect.Config) (groups []topicGroup, err error) {
	if worker.Text(creation+"enable") == "false" || len(config.Under(creation+"default.")) == 0 {
		return nil, nil
	}
	for _, name := range append(config.List(creation+"groups"), "default") {
		g := topicGroup{name: name, configs: map[string]*string{}}
		own := config.Under(creation + name + ".")
		for _, setting := range []string{"partitions", "replication.factor"} {
			if own.Text(setting) == "" {
				own[setting] = config.Text(creation + "default." + setting)
			}
		}
		g.partitions, g.replicas = int32(cmp.Or(own.Int("partitions"), -1)), int16(cmp.Or(own.Int("replication.factor"), -1))
		include, err1 := expressions(own.List("include"))
		exclude, err2 := expressions(own.List("exclude"))
		if g.include, g.exclude = include, exclude; name == "default" {
			g.include, g.exclude = []*regexp.Regexp{regexp.MustCompile("")}, nil
		}
		err = errors.Join(err, err1, err2)
		for key, value := range own {
			if !slices.Contains([]string{"include", "exclude", "partitions", "replication.factor"}, key) {
				g.configs[key] = &value
			}
		}
		groups = append(groups, g)
	}
	return groups, err
}

func expressions(all []string) (out []*regexp.Regexp, err error) {
	for _, one := range all {
		e, wrong := whole(one)
		out, err = append(out, e), errors.Join(err, wrong)
	}
	return out, err
}

func (g *topicGroup) has(topic string) bool {
	matches := func(e *regexp.Regexp) bool { return e.MatchString(topic) }
	return slices.ContainsFunc(g.include, matches) && !slices.ContainsFunc(g.exclude, matches)
}

// ensure makes a topic if it is the first time that somebody writes to it.
func (t *topics) ensure(ctx context.Context, topic string) error {
	if t.seen[topic] {
		return nil
	}
	i := slices.IndexFunc(t.groups, func(g topicGroup) bool { return g.has(topic) })
	if i >= 0 {
		g := t.groups[i]
		_, err := kadm.NewClient(t.client).CreateTopic(ctx, g.partitions, g.replicas, g.configs, topic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("creating topic %s with the settings of group %s in topic.creation.groups: %w",
				topic, g.name, err)
		}
	}
	t.seen[topic] = true
	return nil
}
