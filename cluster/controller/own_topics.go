package controller

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
)

// stateIn says what the brokers keep in a topic of their own, and is empty for any other topic.
func (d *decider) stateIn(topic string, settings []protocol.ConfigEntry) string {
	switch {
	case topic == protocol.OffsetsTopic:
		return "the offsets and members of all groups"
	case topic == protocol.TransactionsTopic:
		return "the state of all transactions"
	case d.storesSchemas(topic, settings):
		return "the schemas of the registry"
	case slices.Contains(d.defaults().WorkerTopics(), topic):
		return "the state of the connectors"
	}
	return ""
}

// checkOwnTopic keeps the brokers' own topics compacted, which also rules out DeleteRecords. The policy must be the
// topic's own, because the brokers' default can change.
func (d *decider) checkOwnTopic(topic string, has, will []protocol.ConfigEntry) protocol.Fault {
	state := cmp.Or(d.stateIn(topic, has), d.stateIn(topic, will))
	if state == "" {
		return checkSchemasMarker(topic, will)
	}
	policy, _ := config.Find(will, "cleanup.policy")
	if !slices.Equal(config.SplitList(policy), []string{"compact"}) {
		return fault(protocol.InvalidConfig, topic+" needs cleanup.policy=compact: retention would delete "+state+".")
	}
	if source, _ := config.Find(will, record.MirrorSource); source != "" && sharded(topic) {
		return fault(protocol.InvalidConfig, topic+" cannot be a mirror: that would replace "+state+".")
	}
	return checkSchemasMarker(topic, will)
}

// withOwnPolicy makes a new topic of the brokers compacted, unless the request names a policy.
func (d *decider) withOwnPolicy(topic string, settings []protocol.ConfigEntry) []protocol.ConfigEntry {
	if _, named := config.Find(settings, "cleanup.policy"); named || d.stateIn(topic, settings) == "" {
		return settings
	}
	return withValue(settings, "cleanup.policy", "compact")
}
