package mirror

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// takes reports whether a topic of the source is copied.
func (f *flow) takes(topic string) bool { return f.topicExclusion(topic) == "" }

// topicExclusion returns why a topic is not copied, or "". Source: MirrorSourceConnector.shouldReplicateTopic.
func (f *flow) topicExclusion(topic string) string {
	switch {
	case f.policy.Internal(topic):
		return "it has the name of an internal topic"
	case strings.HasPrefix(topic, "__") && link.ServiceOf(topic) != "" && // MirrorMaker 2 copies the others
		!slices.Contains(f.config.List("topics"), topic):
		return "it is internal to " + link.ServiceOf(topic)
	case f.policy.Returns(f.target, topic):
		return "it was copied from the target"
	case f.topics.takes(topic) || f.config.Bool("heartbeats.replication.enabled") && f.endless(topic):
		return ""
	case f.topics.include.MatchString(topic):
		return "it matches topics.exclude"
	}
	return "it is not among the mirror's topics"
}

// endless reports whether a topic has the heartbeats of a mirror, so that its copy is never complete.
func (f *flow) endless(topic string) bool { return f.compatible() && f.policy.Heartbeats(topic) }

func (f *flow) groupExclusion(group string) string {
	switch {
	case f.groups.takes(group):
		return ""
	case f.groups.include.MatchString(group):
		return "it matches groups.exclude"
	}
	return "it is not among the mirror's groups"
}

// copyOf is the partition on the target.
func (f *flow) copyOf(p connect.Partition) connect.Partition {
	return connect.Partition{Topic: f.policy.Remote(f.source, p.Topic), Partition: p.Partition}
}

// deal shares partitions among at most limit tasks, in turns, so that those of a busy topic are spread. Source: MirrorSourceConnector.taskConfigs.
func deal(topics map[string]int, limit int) [][]connect.Partition {
	var all []connect.Partition
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for p := range topics[topic] {
			all = append(all, connect.Partition{Topic: topic, Partition: int32(p)})
		}
	}
	tasks := make([][]connect.Partition, min(limit, len(all)))
	for i, p := range all {
		tasks[i%len(tasks)] = append(tasks[i%len(tasks)], p)
	}
	return tasks
}

// validationSettings are never replicated. The target may not know them, subjects contain the source topic's name, and
// the target's registry may lag or have other IDs.
var validationSettings = []string{
	"confluent.key.schema.validation", "confluent.key.subject.name.strategy", "key.schema.payload.validation",
	"confluent.value.schema.validation", "confluent.value.subject.name.strategy", "value.schema.payload.validation",
}

func (f *flow) settingExclusion(key string) string {
	switch {
	case f.excluded.takes(key):
		return "it matches config.properties.exclude"
	case slices.Contains(validationSettings, key):
		return "schema validation depends on the target's registry"
	}
	return ""
}
