package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Plugin is the connector.
var Plugin = connect.Plugin{
	Class:        "postgres-cdc",
	Aliases:      []string{"io.debezium.connector.postgresql.PostgresConnector"},
	Version:      debezium.Version,
	Doc:          "Captures a snapshot and then all changes of PostgreSQL tables, in Debezium's format.",
	Settings:     settings,
	Keys:         keys,
	KeepsNulls:   true,
	Capture:      capture,
	Check:        check,
	Source:       newSource,
	ExactlyOnce:  true,
	AlterOffsets: debezium.AlterOffsets(newPosition),
}

// checkTimeout is how long a database may take to answer when settings are checked.
const checkTimeout = 10 * time.Second

func check(ctx context.Context, config connect.Config) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if _, err := debezium.NewRun(connect.SourceTask{Config: config}, debezium.Log{}); err != nil {
		return map[string][]string{"column.include.list": {err.Error()}}
	}
	db, err := dial(ctx, config)
	if err != nil {
		return map[string][]string{"database.hostname": {err.Error()}}
	}
	defer db.Close(ctx)
	if _, err := findSlot(ctx, db, config.Text("slot.name")); err != nil {
		return map[string][]string{"slot.name": {err.Error()}}
	}
	if config.Bool("slot.failover") && serverVersion(db.PgConn()) < failoverVersion {
		return map[string][]string{"slot.failover": {"slot.failover needs PostgreSQL 17 or later"}}
	}
	if config.Text("signal.kafka.bootstrap.servers") == "" &&
		slices.Contains(config.List("signal.enabled.channels"), "kafka") {
		return map[string][]string{"signal.kafka.bootstrap.servers": {"required for the kafka signal channel"}}
	}
	return nil
}

var settings = slices.Concat(connect.Settings{
	{Name: "database.hostname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Database host."},
	{Name: "database.port", Type: connect.Int, Default: "5432", Importance: connect.High, Group: "Database", Doc: "Database port."},
	{Name: "database.user", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "A role with REPLICATION and read access to the tables."},
	{Name: "database.password", Type: connect.Password, Importance: connect.High, Group: "Database", Doc: "Password of database.user."},
	{Name: "database.dbname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Database to capture."},
	{Name: "database.sslmode", Type: connect.Text, Default: "prefer", Valid: connect.OneOf("disable", "allow", "prefer", "require", "verify-ca", "verify-full"), Group: "Database", Doc: "Whether to use TLS, and how to verify the server certificate."},
	{Name: "database.sslrootcert", Type: connect.Text, Group: "Database", Doc: "File with trusted CA certificates."},
	{Name: "database.sslcert", Type: connect.Text, Group: "Database", Doc: "Client certificate file."},
	{Name: "database.sslkey", Type: connect.Text, Group: "Database", Doc: "Client private key file."},
	{Name: "database.sslpassword", Type: connect.Password, Group: "Database", Doc: "Password of the client private key."},
	{Name: "database.initial.statements", Type: connect.Text, Importance: connect.Low, Group: "Database", Doc: "Statements to run on each connection, separated by ; (use ;; for a literal semicolon)."},
}, debezium.Settings, connect.Settings{
	{Name: "schema.include.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the schemas to capture."},
	{Name: "schema.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the schemas to exclude."},
	{Name: "message.prefix.include.list", Type: connect.List, Valid: debezium.ValidPattern, Group: "Events", Doc: "Regular expressions for the prefixes of logical decoding messages to capture. Default: all."},
	{Name: "message.prefix.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Group: "Events", Doc: "Regular expressions for the message prefixes to exclude."},

	{Name: "money.fraction.digits", Type: connect.Int, Default: "2", Valid: connect.AtLeast(0), Importance: connect.Low, Group: "Values", Doc: "Decimal places of money in events, unless the database uses more."},
	{Name: "time.precision.mode", Type: connect.Text, Default: "adaptive", Valid: connect.OneOf("adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"), Group: "Values", Doc: "How temporal values are represented."},
	{Name: "interval.handling.mode", Type: connect.Text, Default: "numeric", Valid: connect.OneOf("numeric", "string"), Group: "Values", Doc: "How intervals are represented: as microseconds or as ISO 8601 text."},
	{Name: "hstore.handling.mode", Type: connect.Text, Default: "json", Valid: connect.OneOf("json", "map"), Group: "Values", Doc: "How hstore values are represented."},
	{Name: "include.unknown.datatypes", Type: connect.Boolean, Default: "false", Group: "Values", Doc: "Emit values of unknown types as bytes instead of omitting them."},
	{Name: "unavailable.value.placeholder", Type: connect.Text, Default: "__debezium_unavailable_value", Group: "Values", Doc: "Placeholder for a TOAST value that an update left unchanged and that is therefore not in the WAL."},

	{Name: "plugin.name", Type: connect.Text, Default: plugin, Valid: connect.OneOf(plugin), Group: "Replication", Doc: "Logical decoding plugin. Only the built-in pgoutput is supported."},
	{Name: "slot.name", Type: connect.Text, Default: "debezium", Valid: validSlot, Group: "Replication", Doc: "Replication slot, created if missing. Each connector needs its own."},
	{Name: "slot.drop.on.stop", Type: connect.Boolean, Default: "false", Group: "Replication", Doc: "Drop the slot when the task stops. This causes data loss; for tests only."},
	{Name: "slot.failover", Type: connect.Boolean, Default: "false", Group: "Replication",
		Doc: "Have standbys synchronise the slot, so that it survives a failover. It needs PostgreSQL 17."},
	{Name: "replica.identity.autoset.values", Type: connect.List, Group: "Replication",
		Valid: func(list string) error { _, err := identityRules(list); return err },
		Doc:   "Sets REPLICA IDENTITY of the tables that match: public.orders:FULL,public.log.*:INDEX name."},
	{Name: "publication.name", Type: connect.Text, Default: "dbz_publication", Group: "Replication", Doc: "The publication to read."},
	{Name: "publication.autocreate.mode", Type: connect.Text, Default: "all_tables", Valid: connect.OneOf("all_tables", "filtered", "no_tables", "disabled"), Group: "Replication", Doc: "What to do if the publication is missing. filtered also keeps it in sync with the captured tables."},
	{Name: "publish.via.partition.root", Type: connect.Boolean, Default: "false", Group: "Replication", Doc: "Publish changes of partitions as changes of the root table. Applies when the publication is created."},
	{Name: "status.update.interval.ms", Type: connect.Int, Default: "10000", Valid: connect.AtLeast(10), Group: "Replication", Doc: "How often the connector reports its LSN to the server."},

	{Name: "signal.data.collection", Type: connect.Text, Group: "Snapshot", Doc: "Signal table, as schema.table, with the columns id, type and data. Insert rows to request incremental snapshots."},
	{Name: "signal.enabled.channels", Type: connect.List, Default: "source", Valid: validChannels, Group: "Snapshot", Doc: "Enabled signal channels: source (the signal table) and kafka."},
	{Name: "signal.kafka.topic", Type: connect.Text, Group: "Snapshot", Doc: "Signal topic, with one partition. Default: topic.prefix followed by -signal."},
	{Name: "signal.kafka.bootstrap.servers", Type: connect.List, Group: "Snapshot", Doc: "Bootstrap servers for the signal topic. The listeners must not require authentication."},
	{Name: "incremental.snapshot.chunk.size", Type: connect.Int, Default: "1024", Valid: connect.AtLeast(1), Group: "Snapshot", Doc: "Rows per chunk of an incremental snapshot."},
})

func validChannels(list string) error {
	for _, channel := range connect.SplitList(list) {
		if err := connect.OneOf("source", "kafka")(channel); err != nil {
			return err
		}
	}
	return nil
}

func validSlot(name string) error {
	for _, r := range name {
		if (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '_' {
			return fmt.Errorf("only lower-case letters, digits and underscores are allowed")
		}
	}
	return nil
}
