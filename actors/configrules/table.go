package configrules

var (
	compacted = while("compact", "cleanup.policy")
	hasTable  = while("true", "iceberg.enable")

	shortens    = []hazard{{Deletes, lowered, "deletes older records"}}
	limitsSize  = []hazard{{Rejects, lowered, "rejects larger records"}}
	limitsTime  = []hazard{{Rejects, lowered, "rejects records with more distant timestamps"}}
	validates   = []hazard{{Rejects, turnedOn, "rejects records that do not match a registered schema"}}
	resubjects  = []hazard{{Rejects, changed, "rejects records whose schema is not under the new subject"}}
	breaksTable = []hazard{{Stops, changed, "can stop the current Iceberg table"}}
)

var topicRules = []Rule{
	{Key: "mirror.source", Owner: OwnerBroker, hazards: []hazard{
		{Rejects, set, "rejects all producers"},
		{Stops, changed, "stops the mirror"},
	}},
	{Key: "schema.registry.store", Owner: OwnerBroker},
	{Key: "schema.registry.read.only", Owner: OwnerBroker,
		hazards: []hazard{{Rejects, turnedOn, "rejects new schemas"}}},
	{Key: "leader.replication.throttled.replicas", Owner: OwnerReassignment},
	{Key: "follower.replication.throttled.replicas", Owner: OwnerReassignment},

	{Key: "cleanup.policy", Default: "log.cleanup.policy", Retention: true, Restored: true, hazards: []hazard{
		{Deletes, gains("delete"), "deletes records beyond the retention"},
		{Deletes, gains("compact"), "deletes all but the last record of each key"},
	}},
	{Key: "retention.ms", Default: "log.retention.ms", Retention: true, Restored: true, hazards: shortens},
	{Key: "retention.bytes", Default: "log.retention.bytes", Retention: true, Restored: true, hazards: shortens},
	{Key: "delete.retention.ms", Default: "log.cleaner.delete.retention.ms", Retention: true, Restored: true,
		matters: compacted, hazards: []hazard{{Deletes, lowered, "deletes tombstones sooner"}}},
	{Key: "min.compaction.lag.ms", Default: "log.cleaner.min.compaction.lag.ms", Retention: true, Restored: true,
		matters: compacted, hazards: []hazard{{Deletes, lowered, "deletes the earlier records of a key sooner"}}},

	{Key: "max.message.bytes", Default: "message.max.bytes", Restored: true, hazards: limitsSize},
	{Key: "max.decompressed.message.bytes", Default: "max.decompressed.message.bytes", Restored: true,
		hazards: limitsSize},
	{Key: "segment.bytes", Default: "log.segment.bytes", matters: segmentLimitsBatches,
		hazards: []hazard{{Rejects, lowered, "rejects batches that are larger than a segment"}}},
	{Key: "message.timestamp.before.max.ms", Default: "log.message.timestamp.before.max.ms", Restored: true,
		hazards: limitsTime},
	{Key: "message.timestamp.after.max.ms", Default: "log.message.timestamp.after.max.ms", Restored: true,
		hazards: limitsTime},
	{Key: "message.timestamp.type", Default: "log.message.timestamp.type", Restored: true, hazards: []hazard{
		{Endangers, becomes("LogAppendTime"), "overwrites the timestamps of producers"},
		{Endangers, becomes("CreateTime"), "expires or rejects records by the timestamps of producers"},
	}},
	{Key: "confluent.key.schema.validation", hazards: validates},
	{Key: "confluent.value.schema.validation", hazards: validates},
	{Key: "key.schema.payload.validation", hazards: validates},
	{Key: "value.schema.payload.validation", hazards: validates},
	{Key: "confluent.key.subject.name.strategy", hazards: resubjects,
		matters: while("true", "confluent.key.schema.validation", "key.schema.payload.validation")},
	{Key: "confluent.value.subject.name.strategy", hazards: resubjects,
		matters: while("true", "confluent.value.schema.validation", "value.schema.payload.validation")},
	{Key: "errors.deadletterqueue.group.enable", hazards: []hazard{{Rejects, turnedOff, "rejects dead letters"}}},

	{Key: "min.insync.replicas", Default: "min.insync.replicas", hazards: []hazard{
		{Rejects, raised, "rejects records with acks=all while the ISR is smaller"},
		{Endangers, lowered, "lets fewer broker failures lose acknowledged records"},
	}},
	{Key: "unclean.leader.election.enable", Default: "unclean.leader.election.enable",
		hazards: []hazard{{Endangers, turnedOn, "lets an election lose acknowledged records"}}},
	{Key: "durability", Default: "log.durability",
		hazards: []hazard{{Endangers, becomes("os"), "lets a power failure lose acknowledged records"}}},

	// Without remote.log.delete.on.disable, brokers refuse a change that would delete remote records.
	{Key: "remote.storage.enable", matters: while("true", "remote.log.delete.on.disable"),
		hazards: []hazard{{Deletes, turnedOff, "can delete the records that are only in the object store"}}},
	{Key: "remote.log.copy.disable", matters: while("true", "remote.storage.enable"),
		hazards: []hazard{{Stops, turnedOn, "stops uploads to the object store"}}},

	{Key: "iceberg.enable", hazards: []hazard{{Stops, turnedOff, "stops the Iceberg table"}}},
	{Key: "iceberg.table.name", matters: hasTable, hazards: breaksTable},
	{Key: "iceberg.mode", matters: hasTable, hazards: breaksTable},
	{Key: "iceberg.value.format", matters: hasTable, hazards: breaksTable},
	{Key: "iceberg.snapshot.retention.ms", matters: hasTable,
		hazards: []hazard{{Deletes, lowered, "deletes older snapshots of the Iceberg table"}}},
	{Key: "iceberg.rebuild.id", Owner: OwnerBroker},
	{Key: "iceberg.rebuild.accept.loss", Owner: OwnerBroker},
	{Key: "iceberg.on.data.loss", matters: hasTable,
		hazards: []hazard{{Endangers, becomes("continue"), "lets the Iceberg table skip deleted records"}}},
}

var brokerRules = []Rule{
	{Key: "backup.series", Owner: OwnerBroker, Finding: true,
		hazards: []hazard{{Stops, removed, "ends the alarm for a lost backup"}}},
	{Key: "backup.damage", Owner: OwnerBroker, Finding: true,
		hazards: []hazard{{Stops, removed, "ends the alarm for damaged restore points"}}},
	{Key: "backup.exclude.topics", hazards: []hazard{{Endangers, changed, "changes which topics are backed up"}}},
	{Key: "metadata.rollback.detected", Owner: OwnerBroker, Finding: true,
		hazards: []hazard{{Deletes, removed, "resumes retention and compaction under settings that may be outdated"}}},
	{Key: "replica.rebalance.pending", Owner: OwnerBroker, Finding: true},
	{Key: "broker.maintenance", Owner: OwnerBroker},
	{Key: "broker.maintenance.leave.isr", Owner: OwnerBroker},
	{Key: "cordoned.log.dirs", Owner: OwnerBroker},
	{Key: "leader.replication.throttled.rate", Owner: OwnerReassignment},
	{Key: "follower.replication.throttled.rate", Owner: OwnerReassignment},
	{Key: "replica.alter.log.dirs.io.max.bytes.per.second", Owner: OwnerReassignment},
}

var groupRules = []Rule{
	{Key: "errors.deadletterqueue.set.by", Owner: OwnerBroker, Finding: true},
	{Key: "errors.deadletterqueue.topic.name",
		hazards: []hazard{{Endangers, removed, "drops undeliverable records without a dead letter"}}},
	{Key: "errors.deadletterqueue.copy.record.enable",
		hazards: []hazard{{Endangers, turnedOff, "leaves keys and values out of dead letters"}}},
	{Key: "share.delivery.count.limit",
		hazards: []hazard{{Endangers, lowered, "gives up on records after fewer deliveries"}}},
	{Key: "share.stop.on.data.loss", hazards: []hazard{{Endangers, turnedOff, "lets the group skip deleted records"}}},
}
