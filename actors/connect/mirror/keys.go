package mirror

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

var renamedKeys = connect.Classify(connect.KeyRenamed, "Kafka before 4.0.", `
	topics.blacklist=topics.exclude groups.blacklist=groups.exclude
	config.properties.blacklist=config.properties.exclude`)

// keys are the same for the three connectors, since a flow gives each the settings of all.
var keys = slices.Concat(renamedKeys,
	connect.Classify(connect.KeyUnsupported, "Java classes cannot run here.", `
		topic.filter.class=DefaultTopicFilter group.filter.class=DefaultGroupFilter
		config.property.filter.class=DefaultConfigPropertyFilter *forwarding.admin.class=ForwardingAdmin
		*interceptor.classes`),
	connect.Removed("Group offsets follow rewinds and deletions on the source: delete the "+
		"key, and list the groups that must not follow in groups.exclude.", "sync.group.offsets.forward.only=false"),
	connect.Classify(connect.KeyHarmless, "Tuning and monitoring of the Java connectors.", `
		admin.timeout.ms consumer.poll.timeout.ms metric.* add.source.alias.to.metrics auto.include.jmx.reporter
		use.incremental.alter.configs task.assigned.*`),
	connect.Classify(connect.KeyImplemented, "Addresses, security, isolation.level and auto.offset.reset.", `
		source.cluster.* target.cluster.* consumer.* producer.* admin.* *.consumer.* *.producer.* *.admin.*`),
	connect.Classify(connect.KeyImplemented, "By one of the three connectors.", settingNames()),
)

func settingNames() string {
	names := map[string]bool{}
	for _, s := range slices.Concat(sourceSettings, checkpointSettings, heartbeatSettings) {
		names[s.Name] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(names)), " ")
}

// FileKeys classifies the keys of MirrorMaker's file that have no prefix, apart from those of its connectors.
var FileKeys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "They apply to every cluster, worker or connector.",
		"clusters "+strings.Join(slices.Concat(forAll, forWorkers, forConnectors), "* ")+"*"),
	connect.Classify(connect.KeyHarmless, "Nodes coordinate through their topics.", `
		name dedicated.mode.enable.internal.rest listeners* rest.*`),
	connect.Classify(connect.KeyUnsupported, "Set it for one flow, as in A->B.transforms.", `transforms* predicates*`),
	connect.Classify(connect.KeyIgnored, "Set it for one cluster, as in A.consumer.", `
		consumer.auto.offset.reset consumer.isolation.level producer.*`),
)

// Review finds the keys of MirrorMaker's file that are not honoured. Those of one flow or cluster are reviewed with the
// connectors that they reach.
func Review(file connect.Config) []connect.Finding {
	global := maps.Clone(file)
	maps.DeleteFunc(global, func(name, _ string) bool {
		return slices.ContainsFunc(file.List("clusters"), func(alias string) bool {
			return strings.HasPrefix(name, alias+".") || strings.HasPrefix(name, alias+"->")
		})
	})
	return slices.Concat(FileKeys, keys).Review(nil, global)
}
