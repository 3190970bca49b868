package debezium

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Keys classifies the keys of Debezium 1.x to 3.7 that all its relational connectors have.
var Keys = slices.Concat(
	connect.Classify(connect.KeyRenamed, "Debezium 1.x.", `
		database.server.name=topic.prefix table.whitelist=table.include.list table.blacklist=table.exclude.list
		column.whitelist=column.include.list column.blacklist=column.exclude.list
		heartbeat.topics.prefix=topic.heartbeat.prefix`),
	connect.Classify(connect.KeyImplemented, "As in Debezium.", `
		column.mask.with.*.chars column.truncate.to.*.chars column.mask.hash.*.with.salt.*
		snapshot.select.statement.overrides snapshot.select.statement.overrides.* sanitize.field.names`),
	connect.Classify(connect.KeyHarmless, "Queues, threads, timeouts, retries and metrics of the Java connector.", `
		max.queue.size max.queue.size.in.bytes queue.provider.type poll.dispatch.interval.ms query.fetch.size
		snapshot.fetch.size snapshot.max.threads* legacy.snapshot.max.threads snapshot.delay.ms streaming.delay.ms
		snapshot.lock.timeout.ms snapshot.tables.order.by.row.count retriable.restart.connector.wait.ms
		errors.max.retries connection.validation.timeout.ms executor.shutdown.timeout.ms database.query.timeout.ms
		topic.cache.size memory.management.* custom.metric.tags custom.sanitize.pattern statistics.metrics.enabled
		signal.poll.interval.ms signal.emit.failure.* signal.kafka.poll.timeout.ms signal.kafka.groupId`),
	connect.Classify(connect.KeyHarmless, "The log describes its tables, and no watermark is written.", `
		schema.history.internal schema.history.internal.* database.history database.history.* read.only
		incremental.snapshot.watermarking.strategy incremental.snapshot.allow.schema.changes`),
	connect.Classify(connect.KeyHarmless, "It applies only to a mode that is refused.", `
		snapshot.*.custom.name snapshot.custom.class snapshot.mode.configuration.based.* signal.file
		notification.sink.topic.name guardrail.collections.limit.action openlineage.integration.*.*`),
	connect.Classify(connect.KeyIgnored, "An event that cannot be read always fails the task.", `
		event.processing.failure.handling.mode=fail`),
	connect.Classify(connect.KeyUnsupported, "Java classes cannot run here; transforms can change topics and values.", `
		converters topic.naming.strategy=SchemaTopicNamingStrategy|DefaultTopicNamingStrategy topic.delimiter=.
		topic.heartbeat.name transaction.topic transaction.metadata.factory=DefaultTransactionMetadataFactory
		sourceinfo.struct.maker source.struct.version=v2 snapshot.query.mode=select_all
		skip.messages.without.change=false include.schema.comments=false table.ignore.builtin=true`),
	connect.Classify(connect.KeyUnsupported, "For unchanged TOAST values use REPLICA IDENTITY FULL.", `
		post.processors post.processors.*`),
	connect.Classify(connect.KeyUnsupported, "Use the worker's metrics and the connector's status.", `
		notification.enabled.channels openlineage.integration.enabled=false guardrail.collections.max=0`),
	connect.Classify(connect.KeyUnsupported, "Use the connector's own connection settings.", `
		driver.* signal.consumer.*`),
)

// SnapshotMode is snapshot.mode, with the names of Debezium 1.x and 2.x replaced.
func SnapshotMode(config connect.Config) string {
	switch mode := config.Text("snapshot.mode"); mode {
	case "schema_only":
		return "no_data"
	case "exported":
		return "initial"
	default:
		return mode
	}
}
