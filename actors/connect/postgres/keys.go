package postgres

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

var keys = slices.Concat(debezium.Keys,
	connect.Classify(connect.KeyRenamed, "Debezium 1.x.", `
		schema.whitelist=schema.include.list schema.blacklist=schema.exclude.list slot.drop_on_stop=slot.drop.on.stop
		toasted.value.placeholder=unavailable.value.placeholder`),
	connect.Classify(connect.KeyHarmless, "Tuning of the Java connector. Snapshots are always consistent.", `
		slot.max.retries slot.retry.delay.ms lsn.flush.timeout.* database.tcpKeepAlive schema.refresh.mode
		snapshot.isolation.mode snapshot.locking.mode`),
	connect.Classify(connect.KeyIgnored, "Debezium ignores it for PostgreSQL, too.", `
		include.schema.changes=false database.server.id database.include.list database.exclude.list
		database.whitelist`),
	connect.Classify(connect.KeyUnsupported, "The slot is always checked against the offset, and always advanced.", `
		offset.mismatch.strategy=no_validation|trust_offset flush.lsn.source=true
		lsn.flush.mode=connector|connector_and_driver slot.stream.params xmin.fetch.interval.ms=0`),
	connect.Classify(connect.KeyUnsupported, "Use skipped.operations.", `truncate.handling.mode=skip`),
	connect.Classify(connect.KeyUnsupported, "Use database.sslmode.",
		`database.sslfactory database.ssl.* database.ssl`),
)
