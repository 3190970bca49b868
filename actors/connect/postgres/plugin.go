package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/debezium"
)

// Plugin is the connector.
var Plugin = connect.Plugin{
	Class:        "postgres-cdc",
	Aliases:      []string{"io.debezium.connector.postgresql.PostgresConnector"},
	Version:      debezium.Version,
	Doc:          "Every change of the tables of a PostgreSQL database, after what they have, as Debezium has them.",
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
		return map[string][]string{"signal.kafka.bootstrap.servers": {"the kafka signal channel needs it"}}
	}
	return nil
}

var settings = slices.Concat(connect.Settings{
	{Name: "database.hostname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Where the server is."},
	{Name: "database.port", Type: connect.Int, Default: "5432", Importance: connect.High, Group: "Database", Doc: "The port that it listens on."},
	{Name: "database.user", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "A role with REPLICATION that may read the tables."},
	{Name: "database.password", Type: connect.Password, Importance: connect.High, Group: "Database", Doc: "Its password."},
	{Name: "database.dbname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Which database to read."},
	{Name: "database.sslmode", Type: connect.Text, Default: "prefer", Valid: connect.OneOf("disable", "allow", "prefer", "require", "verify-ca", "verify-full"), Group: "Database", Doc: "Whether to encrypt, and whom to trust."},
	{Name: "database.sslrootcert", Type: connect.Text, Group: "Database", Doc: "A file with the certificates that are trusted."},
	{Name: "database.sslcert", Type: connect.Text, Group: "Database", Doc: "A file with the certificate of this client."},
	{Name: "database.sslkey", Type: connect.Text, Group: "Database", Doc: "A file with its key."},
	{Name: "database.sslpassword", Type: connect.Password, Group: "Database", Doc: "The password of that file."},
	{Name: "database.initial.statements", Type: connect.Text, Importance: connect.Low, Group: "Database", Doc: "Statements for each connection, with ; between them, and ;; for a ; in them."},
}, debezium.Settings, connect.Settings{
	{Name: "schema.include.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the schemas to read."},
	{Name: "schema.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Those for schemas not to read."},
	{Name: "message.prefix.include.list", Type: connect.List, Valid: debezium.ValidPattern, Group: "Events", Doc: "Regular expressions for the prefixes of logical decoding messages to read; all without it."},
	{Name: "message.prefix.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Group: "Events", Doc: "Those for prefixes not to read."},

	{Name: "money.fraction.digits", Type: connect.Int, Default: "2", Valid: connect.AtLeast(0), Importance: connect.Low, Group: "Values", Doc: "How many digits money has behind the point in events, unless it has more in the database."},
	{Name: "time.precision.mode", Type: connect.Text, Default: "adaptive", Valid: connect.OneOf("adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"), Group: "Values", Doc: "What times become."},
	{Name: "interval.handling.mode", Type: connect.Text, Default: "numeric", Valid: connect.OneOf("numeric", "string"), Group: "Values", Doc: "What intervals become: microseconds, or text as ISO 8601 has it."},
	{Name: "hstore.handling.mode", Type: connect.Text, Default: "json", Valid: connect.OneOf("json", "map"), Group: "Values", Doc: "What hstore becomes."},
	{Name: "include.unknown.datatypes", Type: connect.Boolean, Default: "false", Group: "Values", Doc: "Have values of other types as bytes, not left out."},
	{Name: "unavailable.value.placeholder", Type: connect.Text, Default: "__debezium_unavailable_value", Group: "Values", Doc: "What stands for a large value that an update did not touch, since the log does not have it then."},

	{Name: "plugin.name", Type: connect.Text, Default: plugin, Valid: connect.OneOf(plugin), Group: "Replication", Doc: "What decodes the log. Every server has pgoutput; others are not read."},
	{Name: "slot.name", Type: connect.Text, Default: "debezium", Valid: validSlot, Group: "Replication", Doc: "The replication slot, which is made if it is not there. Each connector needs its own."},
	{Name: "slot.drop.on.stop", Type: connect.Boolean, Default: "false", Group: "Replication", Doc: "Drop the slot when the task stops. Changes are missing after that; for tests."},
	{Name: "slot.failover", Type: connect.Boolean, Default: "false", Group: "Replication",
		Doc: "Have standbys synchronise the slot, so that it survives a failover. It needs PostgreSQL 17."},
	{Name: "replica.identity.autoset.values", Type: connect.List, Group: "Replication",
		Valid: func(list string) error { _, err := identityRules(list); return err },
		Doc:   "Sets REPLICA IDENTITY of the tables that match: public.orders:FULL,public.log.*:INDEX name."},
	{Name: "publication.name", Type: connect.Text, Default: "dbz_publication", Group: "Replication", Doc: "The publication to read."},
	{Name: "publication.autocreate.mode", Type: connect.Text, Default: "all_tables", Valid: connect.OneOf("all_tables", "filtered", "no_tables", "disabled"), Group: "Replication", Doc: "What to do if it is not there; filtered has it always be of the tables to read."},
	{Name: "publish.via.partition.root", Type: connect.Boolean, Default: "false", Group: "Replication", Doc: "Have the changes of partitions as those of the whole table; for a publication that is made."},
	{Name: "status.update.interval.ms", Type: connect.Int, Default: "10000", Valid: connect.AtLeast(10), Group: "Replication", Doc: "How often the server hears how far the connector is."},

	{Name: "signal.data.collection", Type: connect.Text, Group: "Snapshot", Doc: "A table, as schema.table, with the columns id, type and data: rows that are inserted ask for incremental snapshots."},
	{Name: "signal.enabled.channels", Type: connect.List, Default: "source", Valid: validChannels, Group: "Snapshot", Doc: "Where signals come from: source, which is that table, and kafka."},
	{Name: "signal.kafka.topic", Type: connect.Text, Group: "Snapshot", Doc: "The topic of signals, with one partition; topic.prefix and -signal without it."},
	{Name: "signal.kafka.bootstrap.servers", Type: connect.List, Group: "Snapshot", Doc: "The Kafka that has it, by listeners that ask for no login."},
	{Name: "incremental.snapshot.chunk.size", Type: connect.Int, Default: "1024", Valid: connect.AtLeast(1), Group: "Snapshot", Doc: "How many rows such a snapshot reads at once."},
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
			return fmt.Errorf("it may have lower-case letters, digits and underscores")
		}
	}
	return nil
}
