package controller

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// checkLevel refuses records that a release at the cluster's feature level could not read, or would misread. Decide
// applies it to every command. Commands with a result per resource also apply it to each resource.
func checkLevel(img *image.Image, records ...image.Record) protocol.Fault {
	level := img.Level()
	for _, r := range records {
		if set, ok := r.(*image.FeatureLevelSet); ok && set.Name == image.LevelFeature {
			level = set.Level // the records of one command take effect together
		}
	}
	for _, r := range records {
		if required, what := recordLevel(img, r); required > level {
			return img.Lacks(required, what)
		}
	}
	return protocol.Fault{}
}

// recordLevel returns the feature level that a record requires and, above the first, a description for the error.
// A record type that is not listed requires the level under development.
func recordLevel(img *image.Image, record image.Record) (level int16, what string) {
	switch r := record.(type) {
	case *image.ClusterFounded, *image.BrokerChanged, *image.BrokerUnregistered, *image.TopicCreated,
		*image.TopicDeleted, *image.PartitionAdded, *image.PartitionChanged, *image.ProducerIDsReserved,
		*image.ScramCredentialSet, *image.ScramCredentialRemoved:
	case *image.FeatureLevelSet:
		return featureLevel(r.Name), r.Name
	case *image.BrokerRegistered:
		if _, known := img.Node(r.Node); !known {
			return image.LevelReplication, "additional brokers"
		}
	case *image.ConfigChanged:
		if !r.Null && r.Key == "advertised.listeners" && config.ValidateBroker("listeners", r.Value) != nil {
			return image.LevelRecovery, "advertised listeners that share a port" // earlier releases ignore the value
		}
		if r.Resource == protocol.ResourceTopic &&
			config.IsTiered([]protocol.ConfigEntry{{Key: r.Key, Value: r.Value, Null: r.Null}}) {
			return image.LevelTiering, tieredStorage // earlier releases know the key, but fail on this value
		}
		if !r.Null && r.Key == "iceberg.value.format" && strings.TrimSpace(r.Value) == "json" {
			return levelJSONTables, "iceberg.value.format=json" // earlier releases refuse this value
		}
		if !r.Null {
			return settingLevel(r.Resource, r.Key), r.Key
		}
	case *image.ReplicasWanted:
		return image.LevelReplication, "topics with fewer replicas than their configured replication factor"
	case *image.TopicGone:
		return image.LevelReplication, "the deletion of stray partitions"
	case *image.ACLAdded, *image.ACLRemoved:
		return image.LevelACLs, "ACLs"
	case *image.QuotaChanged:
		return image.LevelACLs, "quotas"
	case *image.TokenSet, *image.TokenRemoved:
		return image.LevelTokens, "delegation tokens"
	case *image.TermStarted, *image.LineageBroken:
		return image.LevelLineage, "the detection of metadata rollbacks"
	case *image.ProducerIDFloorSet, *image.PartitionTruncated:
		return image.LevelMigration, "migrations"
	case *image.RemoteGenerationSet, *image.RemoteStoreSet:
		return image.LevelTiering, tieredStorage
	case *image.ActiveStoreSet:
		return image.LevelActiveStore, activeStore
	case *image.RestoreSet:
		return image.LevelBackups, restores
	default:
		return image.LevelNext, "this metadata change"
	}
	return image.LevelFirst, ""
}

// featureLevel returns the first cluster level that has the named feature.
func featureLevel(name string) int16 {
	for level := image.LevelFirst; level < image.LevelNext; level++ {
		if slices.ContainsFunc(image.Features(level), func(f image.Feature) bool { return f.Name == name }) {
			return level
		}
	}
	return image.LevelNext
}

// levelTableRebuilds brings rebuilds of Iceberg tables, which a writer of an earlier release would not notice.
const levelTableRebuilds = 5

// levelJSONTables brings typed columns for JSON and for keys in Iceberg tables.
const levelJSONTables int16 = 5

// levelTableCopies brings the settings of Iceberg tables that are copies of database tables.
const levelTableCopies int16 = 5

// addedSettings lists the dynamic settings that each level added. An earlier release would ignore them, refuse later
// changes to the resource, or fail to start. A test fails for a new dynamic setting that is missing here.
var addedSettings = []struct {
	level    int16
	resource protocol.ResourceType
	keys     []string
}{
	{2, protocol.ResourceTopic, []string{
		"mirror.source", "max.decompressed.message.bytes", "remote.copy.lag.ms", "remote.copy.lag.bytes",
		config.DeadLettersTaken,
	}},
	{2, protocol.ResourceBroker, []string{
		"group.coordinator.max.groups", "group.coordinator.max.member.bytes",
		"errors.deadletterqueue.auto.create.topics.enable", "errors.deadletterqueue.topic.name.prefix",
		"cluster.max.partitions", "auto.replica.rebalance.enable", "replica.rebalance.pending", "replica.move.rate",
		"transaction.coordinator.max.ids", "max.decompressed.message.bytes", "tracing.client.ids",
		"tracing.sample.ratio",
	}},
	{3, protocol.ResourceTopic, []string{protocol.SchemasMarker}},
	{2, protocol.ResourceGroup, []string{
		"share.session.timeout.ms", "share.heartbeat.interval.ms", "share.record.lock.duration.ms",
		"share.delivery.count.limit", "share.partition.max.record.locks", "share.auto.offset.reset",
		"share.isolation.level", "share.renew.acknowledge.enable", "share.key.order.enable", "share.retry.backoff.ms",
		"share.retry.backoff.max.ms", "streams.session.timeout.ms", "streams.heartbeat.interval.ms",
		"streams.num.standby.replicas", "streams.num.warmup.replicas", "streams.initial.rebalance.delay.ms",
		"streams.assignment.interval.ms", "streams.task.offset.interval.ms", "streams.acceptable.recovery.lag",
		"streams.rack.aware.assignment.tags", "streams.assignor.name", config.DeadLettersTopic,
		config.DeadLettersCopied, config.DeadLettersSetBy,
	}},
	{3, protocol.ResourceTopic, []string{
		"confluent.key.schema.validation", "confluent.key.subject.name.strategy", "key.schema.payload.validation",
		"confluent.value.schema.validation", "confluent.value.subject.name.strategy", "value.schema.payload.validation",
	}},
	{3, protocol.ResourceBroker, []string{
		"auto.balance.enable", "auto.balance.disk.percent", "auto.balance.min.rate", "auto.replica.repair.after.ms",
		"broker.maintenance",
	}},
	{4, protocol.ResourceTopic, []string{protocol.SchemasReadOnly}},
	{4, protocol.ResourceGroup, []string{"share.stop.on.data.loss"}},
	{4, protocol.ResourceBroker, []string{config.RollbackDetected, config.BackupSeries}},
	{image.LevelIceberg, protocol.ResourceTopic, []string{
		config.IcebergEnable, config.IcebergTable, "iceberg.mode", "iceberg.value.format", "iceberg.partition.by",
		"iceberg.commit.interval.ms", "iceberg.snapshot.retention.ms", "iceberg.target.file.bytes",
		"iceberg.on.data.loss",
	}},
	{image.LevelIceberg, protocol.ResourceBroker, []string{"log.iceberg.commit.interval.ms"}},
	{image.LevelActiveStore, protocol.ResourceTopic, []string{"iceberg.claim.from"}},
	{levelJSONTables, protocol.ResourceTopic, []string{"iceberg.key.format", "iceberg.json.max.columns"}},
	{levelTableCopies, protocol.ResourceTopic, []string{"iceberg.dropped.columns", "iceberg.accept.incomplete"}},
	{image.LevelTableHolds, protocol.ResourceTopic, []string{config.IcebergRetentionWait, "iceberg.erasure.lag.ms"}},
	{levelTableRebuilds, protocol.ResourceTopic, []string{config.IcebergRebuild, config.IcebergRebuildLoss}},
	{image.LevelPartialBackups, protocol.ResourceBroker, []string{config.BackupExclude, config.BackupDamage}},
	{image.LevelDemotion, protocol.ResourceBroker, []string{
		"auto.demotion.enable", "auto.demotion.slow.flush.ms", "auto.demotion.recovery.ms", config.StallTimeout,
		config.MaintenanceLeavesISR,
	}},
}

// settingLevel returns the feature level from which a setting may be stored in the metadata.
func settingLevel(resource protocol.ResourceType, name string) int16 {
	if resource == protocol.ResourceMetrics {
		return image.LevelACLs
	}
	if k, ok := keyOf(resource, name); ok {
		name = k.Name // without a listener prefix
	}
	for _, added := range addedSettings {
		if added.resource == resource && slices.Contains(added.keys, name) {
			return added.level
		}
	}
	return image.LevelFirst
}

// Snapshot returns the records that rebuild img, in a form that every release at its feature level can read.
func Snapshot(img *image.Image) (out []image.Record) {
	for r := range img.Records {
		if gone, ok := r.(*image.TopicGone); ok && checkLevel(img, r).Failed() {
			// Creating and deleting the topic leaves the same tombstone. No real topic can have this name.
			out = append(out, &image.TopicCreated{Name: "(deleted)", ID: gone.ID})
			r = &image.TopicDeleted{ID: gone.ID}
		}
		out = append(out, r)
	}
	return out
}
