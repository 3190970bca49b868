package debezium

import (
	"github.com/troupe-broker/troupe/actors/connect"
)

// Settings are those that are the same for every database. To MySQL a schema is a database.
var Settings = connect.Settings{
	{Name: "topic.prefix", Type: connect.Text, Required: true, Importance: connect.High, Group: "Events", Doc: "What the names of topics begin with: prefix.schema.table. Never change it: offsets are kept by it."},
	{Name: "table.include.list", Type: connect.List, Valid: ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the tables to read, as schema.table; all without it."},
	{Name: "table.exclude.list", Type: connect.List, Valid: ValidPattern, Importance: connect.High, Group: "Events", Doc: "Those for tables not to read."},
	{Name: "column.include.list", Type: connect.List, Valid: ValidPattern, Group: "Events", Doc: "Regular expressions for the columns of events, as schema.table.column; all without it."},
	{Name: "column.exclude.list", Type: connect.List, Valid: ValidPattern, Group: "Events", Doc: "Those for columns that events do not have."},
	{Name: "column.propagate.source.type", Type: connect.List, Valid: ValidPattern, Importance: connect.Low, Group: "Events", Doc: "Regular expressions for columns whose schemas tell the type in the database."},
	{Name: "datatype.propagate.source.type", Type: connect.List, Valid: ValidPattern, Importance: connect.Low, Group: "Events", Doc: "The same by types, as schema.table.type."},
	{Name: "message.key.columns", Type: connect.Text, Group: "Events",
		Doc: "Regular expressions for the key columns, in place of the primary key: schema.table:a,b;schema.other:c."},
	{Name: "tombstones.on.delete", Type: connect.Boolean, Default: "true", Group: "Events", Doc: "Have a record without a value follow each delete, so that compaction removes the row."},
	{Name: "skipped.operations", Type: connect.List, Default: "t", Importance: connect.Low, Group: "Events", Doc: "Events to leave out: c, u, d, t for truncate, m for messages, or none."},
	{Name: "extended.headers.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: "Events", Doc: "Say in headers which connector and task wrote a record, and in which run."},
	{Name: "provide.transaction.metadata", Type: connect.Boolean, Default: "false", Importance: connect.Low, Group: "Events", Doc: "Say where transactions begin and end, and of each event its place in one."},
	{Name: "topic.transaction", Type: connect.Text, Default: "transaction", Importance: connect.Low, Group: "Events", Doc: "The topic for that, behind topic.prefix."},

	{Name: "decimal.handling.mode", Type: connect.Text, Default: "precise", Valid: connect.OneOf("precise", "double", "string"), Group: "Values", Doc: "What decimal numbers become."},
	{Name: "binary.handling.mode", Type: connect.Text, Default: "bytes", Valid: connect.OneOf("bytes", "base64", "base64-url-safe", "hex"), Group: "Values", Doc: "What bytes become."},
	{Name: "event.converting.failure.handling.mode", Type: connect.Text, Default: "warn", Valid: connect.OneOf("fail", "warn", "skip"), Group: "Values", Doc: "What to do about a value that cannot be converted: fail, or have null, and warn or not."},
	{Name: unloggedMode, Type: connect.Text, Default: "warn", Valid: connect.OneOf("fail", "warn"), Group: "Events",
		Doc: "What to do when rows change without events, as by DDL or a skipped TRUNCATE: fail or warn."},
	{Name: "field.name.adjustment.mode", Type: connect.Text, Default: "none", Valid: connect.OneOf("none", "avro", "avro_unicode"), Group: "Values", Doc: "Have names of fields that Avro takes."},
	{Name: "schema.name.adjustment.mode", Type: connect.Text, Default: "none", Valid: connect.OneOf("none", "avro", "avro_unicode"), Group: "Values", Doc: "Have names of schemas that Avro takes."},

	{Name: "heartbeat.interval.ms", Type: connect.Int, Default: "0", Valid: connect.AtLeast(0), Group: "Replication", Doc: "How often to write to a topic of its own that the connector is alive, which moves its offset; 0: never."},
	{Name: "heartbeat.action.query", Type: connect.Text, Importance: connect.Low, Group: "Replication", Doc: "A statement to run with each heartbeat."},
	{Name: "topic.heartbeat.prefix", Type: connect.Text, Default: "__debezium-heartbeat", Importance: connect.Low, Group: "Replication", Doc: "What the name of that topic begins with; topic.prefix follows."},

	{Name: "snapshot.mode", Type: connect.Text, Default: "initial", Group: "Snapshot",
		Valid: connect.OneOf("initial", "always", "initial_only", "no_data", "never", "when_needed",
			"schema_only", "exported"),
		Doc: "When to read whole tables: initial, always, initial_only, no_data, or when_needed (also after a gap)."},
	{Name: "snapshot.include.collection.list", Type: connect.List, Valid: ValidPattern, Group: "Snapshot", Doc: "Regular expressions for the tables that a snapshot has, among those to read; all without it."},
	{Name: "max.batch.size", Type: connect.Int, Default: "2048", Valid: connect.AtLeast(1), Group: "Advanced", Doc: "How many records are passed on at once."},
	{Name: "poll.interval.ms", Type: connect.Long, Default: "500", Valid: connect.AtLeast(1), Group: "Advanced", Doc: "How long to wait for changes before other things are seen to."},
}
