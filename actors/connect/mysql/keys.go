package mysql

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

var keys = slices.Concat(debezium.Keys,
	connect.Classify(connect.KeyRenamed, "Debezium 1.x.", `
		database.whitelist=database.include.list database.blacklist=database.exclude.list`),
	connect.Classify(connect.KeyHarmless, "Tuning of the Java connector and its driver. Sessions use UTC and UTF-8.", `
		database.server.id.offset connect.timeout.ms connect.keep.alive use.nongraceful.disconnect binlog.net.*
		min.row.count.to.stream.results binlog.buffer.size resolve.create.table.like.schema database.jdbc.driver
		database.protocol ddl.parser.* connector.adapter database.allowPublicKeyRetrieval database.serverTimezone
		database.connectionTimeZone database.characterEncoding gtid.source.filter.dml.events gtid.ignore.on.recovery
		gtid.new.channel.position unavailable.value.placeholder`),
	connect.Classify(connect.KeyIgnored, "No schema change events are written.", `include.schema.changes=false`),
	connect.Classify(connect.KeyIgnored, "Years are never adjusted.", `enable.time.adjuster=false`),
	connect.Classify(connect.KeyIgnored, "An event that cannot be read always fails the task.", `
		event.deserialization.failure.handling.mode=fail inconsistent.schema.handling.mode=fail`),
	connect.Classify(connect.KeyUnsupported, "Use database.ssl.mode, and PEM files such as database.sslrootcert.", `
		database.ssl.keystore* database.ssl.truststore* database.useSSL=false database.requireSSL=false
		database.sslmode`),
	connect.Classify(connect.KeyUnsupported, "There are no incremental snapshots of MySQL.", `
		signal.data.collection signal.enabled.channels=source signal.kafka.* snapshot.new.tables=off`),
	connect.Classify(connect.KeyUnsupported, "All row events are read, without their statements.", `
		include.query=false gtid.source.includes=.* gtid.source.excludes database.initial.statements`),
)
