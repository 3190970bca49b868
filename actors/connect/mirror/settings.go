package mirror

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Headings under which programs show the settings.
const (
	clusters = "Clusters"
	topics   = "Topics"
	groups   = "Groups"
	signs    = "Heartbeats"
)

const (
	keepOffsets      = "keep.offsets"
	mirrorMakerRules = "mirrormaker.compatible"
	adoptExisting    = "adopt.existing.topics"
)

// common are the settings of all three connectors. Source: MirrorConnectorConfig.
var common = connect.Settings{
	{Name: "source.cluster.alias", Type: connect.Text, Required: true, Importance: connect.High, Group: clusters, Doc: "Alias of the source cluster."},
	{Name: "target.cluster.alias", Type: connect.Text, Default: "target", Importance: connect.High, Group: clusters, Doc: "Alias of the target cluster, which is the worker's cluster."},
	{Name: "source.cluster.bootstrap.servers", Type: connect.List, Required: true, Importance: connect.High, Group: clusters, Doc: "Bootstrap servers of the source. Other Kafka client properties take the prefix source.cluster., or source.consumer., source.producer. or source.admin. for one type of client."},
	{Name: "target.cluster.bootstrap.servers", Type: connect.List, Required: true, Importance: connect.High, Group: clusters, Doc: "Bootstrap servers of the target. Client properties are set as for the source."},
	{Name: "enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: clusters, Doc: "Set to false to disable the connector."},
	{Name: "replication.policy.class", Type: connect.Class, Default: "org.apache.kafka.connect.mirror.DefaultReplicationPolicy", Importance: connect.Low, Group: topics, Doc: "How mirror topics are named: DefaultReplicationPolicy prefixes the source alias, IdentityReplicationPolicy keeps the name."},
	{Name: "replication.policy.separator", Type: connect.Text, Default: ".", Importance: connect.Low, Group: topics, Doc: "Separator between cluster alias and topic name."},
	{Name: "replication.policy.internal.topic.separator.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics, Doc: "Whether the separator is also used in the names of internal topics."},
	{Name: keepOffsets, Type: connect.Boolean, Default: "false", Importance: connect.High, Group: topics, Doc: "Preserve batches and offsets exactly, so that groups resume at the same offsets. The target must be a troupe cluster; producers cannot write to a mirror topic until it is promoted."},
	{
		Name: mirrorMakerRules, Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics,
		Doc: "Set to false for the rules of troupe mirror --from --to: no topic names are special, share groups are " +
			"copied, unrelated target topics get no records, and replication.factor=-1 means that of the source.",
	},
	{
		Name: adoptExisting, Type: connect.Boolean, Default: "false", Importance: connect.Low, Group: topics,
		Doc: "Whether a target topic that has other records gets the source's partitions, settings, ACLs and group " +
			"offsets. The source's retention can then delete its records. No effect with keep.offsets.",
	},
	{Name: "topics", Type: connect.List, Default: ".*", Importance: connect.High, Group: topics, Valid: expressions, Doc: "Topics to replicate: names and regular expressions."},
	{Name: "topics.exclude", Type: connect.List, Default: `mm2.*\.internal, .*\.replica, __.*`, Importance: connect.High, Group: topics, Valid: expressions, Doc: "Topics to exclude: names and regular expressions."},
	{Name: "offset-syncs.topic.location", Type: connect.Text, Default: "source", Importance: connect.Low, Group: topics, Valid: connect.OneOf("source", "target"), Doc: "Cluster that holds the offset-syncs topic."},
	{Name: "key.converter", Type: connect.Class, Default: bytesConverter, Importance: connect.Low, Group: topics, Doc: "Records are replicated unchanged, regardless of the worker's converters."},
	{Name: "value.converter", Type: connect.Class, Default: bytesConverter, Importance: connect.Low, Group: topics, Doc: "As key.converter."},
	{Name: "header.converter", Type: connect.Class, Default: bytesConverter, Importance: connect.Low, Group: topics, Doc: "As key.converter."},
	{Name: "emit.offset-syncs.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics, Doc: "Whether to emit offset syncs, which are required to translate group offsets."},
}

// sourceSettings: MirrorSourceConfig.
var sourceSettings = slices.Concat(common, connect.Settings{
	{Name: "config.properties.exclude", Type: connect.List, Default: "follower.replication.throttled.replicas, leader.replication.throttled.replicas, message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, message.timestamp.type, unclean.leader.election.enable, min.insync.replicas", Importance: connect.High, Group: topics, Valid: expressions, Doc: "Topic configs that are not replicated."},
	{Name: "use.defaults.from", Type: connect.Text, Default: "target", Importance: connect.Low, Group: topics, Valid: connect.OneOf("source", "target"), Doc: "Cluster whose default topic configs apply to mirror topics."},
	{Name: "heartbeats.replication.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: signs, Doc: "Whether heartbeat topics are replicated regardless of the topics setting."},
	{Name: "replication.factor", Type: connect.Int, Default: "2", Importance: connect.Low, Group: topics, Doc: "Replication factor of new topics. -1 uses the broker default."},
	{Name: "offset-syncs.topic.replication.factor", Type: connect.Int, Default: "3", Importance: connect.Low, Group: topics, Doc: "Replication factor of the offset-syncs topic."},
	{Name: "offset.lag.max", Type: connect.Long, Default: "100", Importance: connect.Low, Group: topics, Valid: connect.AtLeast(0), Doc: "Maximum number of records between offset syncs."},
	{Name: "refresh.topics.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics, Doc: "Whether to look for new topics and partitions."},
	{Name: "refresh.topics.interval.seconds", Type: connect.Long, Default: "600", Importance: connect.Low, Group: topics, Doc: "Interval between topic refreshes."},
	{Name: "sync.topic.configs.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics, Doc: "Whether to keep topic configs in sync with the source."},
	{Name: "sync.topic.configs.interval.seconds", Type: connect.Long, Default: "600", Importance: connect.Low, Group: topics, Doc: "Interval between topic config syncs."},
	{Name: "sync.topic.acls.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: topics, Doc: "Whether principals with read access to a topic also get it for the mirror topic."},
	{Name: "sync.topic.acls.interval.seconds", Type: connect.Long, Default: "600", Importance: connect.Low, Group: topics, Doc: "Interval between ACL syncs."},
})

// checkpointSettings: MirrorCheckpointConfig.
var checkpointSettings = slices.Concat(common, connect.Settings{
	{Name: "groups", Type: connect.List, Default: ".*", Importance: connect.High, Group: groups, Valid: expressions, Doc: "Consumer groups to replicate: names and regular expressions."},
	{Name: "groups.exclude", Type: connect.List, Default: "console-consumer-.*, connect-.*, __.*", Importance: connect.High, Group: groups, Valid: expressions, Doc: "Consumer groups to exclude: names and regular expressions."},
	{Name: "checkpoints.topic.replication.factor", Type: connect.Int, Default: "3", Importance: connect.Low, Group: groups, Doc: "Replication factor of the checkpoints topic."},
	{Name: "refresh.groups.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: groups, Doc: "Whether to look for new groups."},
	{Name: "refresh.groups.interval.seconds", Type: connect.Long, Default: "600", Importance: connect.Low, Group: groups, Doc: "Interval between group refreshes."},
	{Name: "emit.checkpoints.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: groups, Doc: "Whether to emit checkpoints of group offsets."},
	{Name: "emit.checkpoints.interval.seconds", Type: connect.Long, Default: "60", Importance: connect.Low, Group: groups, Doc: "Interval between checkpoints."},
	{Name: "sync.group.offsets.enabled", Type: connect.Boolean, Default: "false", Importance: connect.Low, Group: groups, Doc: "Whether to commit translated offsets on the target for groups that have no members there."},
	{Name: "sync.group.offsets.interval.seconds", Type: connect.Long, Default: "60", Importance: connect.Low, Group: groups, Doc: "Interval between group offset syncs."},
})

// heartbeatSettings: MirrorHeartbeatConfig.
var heartbeatSettings = slices.Concat(common, connect.Settings{
	{Name: "heartbeats.topic.replication.factor", Type: connect.Int, Default: "3", Importance: connect.Low, Group: signs, Doc: "Replication factor of the heartbeats topic."},
	{Name: "emit.heartbeats.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: signs, Doc: "Whether to write heartbeats."},
	{Name: "emit.heartbeats.interval.seconds", Type: connect.Long, Default: "1", Importance: connect.Low, Group: signs, Doc: "Interval between heartbeats."},
})

func expressions(value string) error {
	_, err := anyOf(connect.SplitList(value))
	return err
}

// flow is one direction of a mirror, as the settings of a connector describe it.
type flow struct {
	config         connect.Config
	source, target string // aliases
	policy         Policy
	topics, groups filter
	excluded       filter // settings that copies do not take over
	login          Login
}

func (l Login) flow(config connect.Config) (f *flow, err error) {
	f = &flow{config: config, source: config.Text("source.cluster.alias"), target: config.Text("target.cluster.alias"), login: l}
	if f.policy, err = PolicyOf(config); err != nil {
		return nil, err
	}
	if f.source == f.target {
		return nil, errors.New("source.cluster.alias and target.cluster.alias are the same: cannot replicate a cluster to itself")
	}
	f.topics, err = newFilter(config.List("topics"), config.List("topics.exclude"))
	var more [2]error
	f.groups, more[0] = newFilter(config.List("groups"), config.List("groups.exclude"))
	f.excluded, more[1] = newFilter(config.List("config.properties.exclude"), nil)
	return f, errors.Join(err, more[0], more[1])
}

// keeps reports whether copies have the offsets of their topics, which needs a troupe target.
func (f *flow) keeps() bool { return f.config.Bool(keepOffsets) }

// compatible reports whether the flow follows MirrorMaker 2's rules.
func (f *flow) compatible() bool { return !f.policy.plain }

// faithful reports whether the copies of the default mode have every committed record, unchanged, and no others.
func (f *flow) faithful() bool {
	return f.config.Text("transforms") == "" && !strings.EqualFold(f.config.Text("errors.tolerance"), "all") &&
		f.properties(atSource, "consumer").Text("isolation.level") != "read_uncommitted"
}
