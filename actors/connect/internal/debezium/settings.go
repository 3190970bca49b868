package debezium

import (
	"github.com/troupe-broker/troupe/actors/connect"
)

// Settings are those that are the same for every database. To MySQL a schema is a database.
var Settings = connect.Settings{
	{Name: "topic.prefix", Type: connect.Text, Required: true, Importance: connect.High, Group: "Events", Doc: "Prefix of topic names: prefix.schema.table. Never change it: offsets are stored under it."},
	{Name: "table.include.list", Type: connect.List, Valid: ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the tables to capture, as schema.table. Default: all."},
	{Name: "table.exclude.list", Type: connect.List, Valid: ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the tables to exclude."},
	{Name: "column.include.list", Type: connect.List, Valid: ValidPattern, Group: "Events", Doc: "Regular expressions for the columns to include in events, as schema.table.column. Default: all."},
	{Name: "column.exclude.list", Type: connect.List, Valid: ValidPattern, Group: "Events", Doc: "Regular expressions for the columns to exclude from events."},
	{Name: "column.propagate.source.type", Type: connect.List, Valid: ValidPattern, Importance: connect.Low, Group: "Events", Doc: "Regular expressions for columns whose schemas include the database type."},
	{Name: "datatype.propagate.source.type", Type: connect.List, Valid: ValidPattern, Importance: connect.Low, Group: "Events", Doc: "Regular expressions for database types to include in column schemas, as schema.table.type."},
	{Name: "message.key.columns", Type: connect.Text, Group: "Events",
		Doc: "Regular expressions for the key columns, in place of the primary key: schema.table:a,b;schema.other:c."},
	{Name: "tombstones.on.delete", Type: connect.Boolean, Default: "true", Group: "Events", Doc: "Emit a tombstone after each delete, so that compaction removes the row."},
	{Name: "skipped.operations", Type: connect.List, Default: "t", Importance: connect.Low, Group: "Events", Doc: "Operations to skip: c, u, d, t (truncate), m (messages), or none."},
	{Name: "extended.headers.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: "Events", Doc: "Add headers that identify the connector, task and run that wrote a record."},
	{Name: "provide.transaction.metadata", Type: connect.Boolean, Default: "false", Importance: connect.Low, Group: "Events", Doc: "Emit transaction boundary events, and add each event's position in its transaction."},
	{Name: "topic.transaction", Type: connect.Text, Default: "transaction", Importance: connect.Low, Group: "Events", Doc: "Name of the transaction metadata topic, appended to topic.prefix."},

	{Name: "decimal.handling.mode", Type: connect.Text, Default: "precise", Valid: connect.OneOf("precise", "double", "string"), Group: "Values", Doc: "How decimal values are represented."},
	{Name: "binary.handling.mode", Type: connect.Text, Default: "bytes", Valid: connect.OneOf("bytes", "base64", "base64-url-safe", "hex"), Group: "Values", Doc: "How binary values are represented."},
	{Name: "event.converting.failure.handling.mode", Type: connect.Text, Default: "warn", Valid: connect.OneOf("fail", "warn", "skip"), Group: "Values", Doc: "What to do when a value cannot be converted: fail, or use null with or without a warning."},
	{Name: unloggedMode, Type: connect.Text, Default: "warn", Valid: connect.OneOf("fail", "warn"), Group: "Events",
		Doc: "What to do when rows change without events, such as by DDL or a skipped TRUNCATE: fail or warn."},
	{Name: "field.name.adjustment.mode", Type: connect.Text, Default: "none", Valid: connect.OneOf("none", "avro", "avro_unicode"), Group: "Values", Doc: "Adjust field names to be valid in Avro."},
	{Name: "schema.name.adjustment.mode", Type: connect.Text, Default: "none", Valid: connect.OneOf("none", "avro", "avro_unicode"), Group: "Values", Doc: "Adjust schema names to be valid in Avro."},

	{Name: "heartbeat.interval.ms", Type: connect.Int, Default: "0", Valid: connect.AtLeast(0), Group: "Replication", Doc: "Interval between records on the heartbeat topic, which advance the connector's offset. 0 disables them."},
	{Name: "heartbeat.action.query", Type: connect.Text, Importance: connect.Low, Group: "Replication", Doc: "A statement to run with each heartbeat."},
	{Name: "topic.heartbeat.prefix", Type: connect.Text, Default: "__debezium-heartbeat", Importance: connect.Low, Group: "Replication", Doc: "Prefix of the heartbeat topic name, followed by topic.prefix."},

	{Name: "snapshot.mode", Type: connect.Text, Default: "initial", Group: "Snapshot",
		Valid: connect.OneOf("initial", "always", "initial_only", "no_data", "never", "when_needed",
			"schema_only", "exported"),
		Doc: "When to take a snapshot: initial, always, initial_only, no_data, or when_needed (also after a gap in the log)."},
	{Name: "snapshot.include.collection.list", Type: connect.List, Valid: ValidPattern, Group: "Snapshot", Doc: "Regular expressions for the captured tables to include in a snapshot. Default: all."},
	{Name: RefreshMode, Type: connect.Text, Default: "iceberg", Valid: connect.OneOf("iceberg", "always", "never"),
		Group: "Snapshot", Doc: "Which tables are read again after DDL has changed their rows: those with an Iceberg " +
			"table in this cluster, all, or none."},
	{Name: "max.batch.size", Type: connect.Int, Default: "2048", Valid: connect.AtLeast(1), Group: "Advanced", Doc: "Maximum number of records per batch."},
	{Name: "poll.interval.ms", Type: connect.Long, Default: "500", Valid: connect.AtLeast(1), Group: "Advanced", Doc: "How long each poll waits for changes."},
}
