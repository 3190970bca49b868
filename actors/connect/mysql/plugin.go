package mysql

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/debezium"
)

// Plugin is the connector.
var Plugin = connect.Plugin{
	Class:        "mysql-cdc",
	Aliases:      []string{"io.debezium.connector.mysql.MySqlConnector", "io.debezium.connector.mariadb.MariaDbConnector"},
	Version:      debezium.Version,
	Doc:          "Every change of the tables of a MySQL or MariaDB server, after what they have, as Debezium has them.",
	Settings:     settings,
	Keys:         keys,
	KeepsNulls:   true,
	Capture:      capture,
	Check:        check,
	Source:       func() connect.Source { return &source{} },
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
	if err == nil {
		defer db.close()
		err = db.checkServer(ctx)
	}
	if err != nil {
		return map[string][]string{"database.hostname": {err.Error()}}
	}
	return nil
}

var settings = slices.Concat(connect.Settings{
	{Name: "database.hostname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Where the server is: always the same one, since offsets are places in its log."},
	{Name: "database.port", Type: connect.Int, Default: "3306", Importance: connect.High, Group: "Database", Doc: "The port that it listens on."},
	{Name: "database.user", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "A user with " + privileges + "."},
	{Name: "database.password", Type: connect.Password, Importance: connect.High, Group: "Database", Doc: "Its password."},
	{Name: "database.server.id", Type: connect.Long, Valid: connect.AtLeast(1), Group: "Database", Doc: "A number that no server and no other reader of the log has; made of the connector's name and topic.prefix without it."},
	{Name: "connect.keep.alive.interval.ms", Type: connect.Int, Default: "60000", Valid: connect.AtLeast(100), Importance: connect.Low, Group: "Database", Doc: "For how long the server may send nothing, not even a sign of life, before its log is connected to anew."},
	{Name: "database.ssl.mode", Type: connect.Text, Default: "preferred", Valid: connect.OneOf(slices.Sorted(maps.Keys(sslModes))...), Group: "Database", Doc: "Whether to encrypt, and whom to trust."},
	{Name: "database.sslrootcert", Type: connect.Text, Group: "Database", Doc: "A file with the certificates that are trusted, as PEM; those of the system without it."},
	{Name: "database.sslcert", Type: connect.Text, Group: "Database", Doc: "A file with the certificate of this client."},
	{Name: "database.sslkey", Type: connect.Text, Group: "Database", Doc: "A file with its key."},
}, debezium.Settings, connect.Settings{
	{Name: "database.include.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the databases to read; all but the server's own without it."},
	{Name: "database.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Those for databases not to read."},

	{Name: "time.precision.mode", Type: connect.Text, Default: "adaptive_time_microseconds", Valid: connect.OneOf("adaptive_time_microseconds", "connect"), Group: "Values", Doc: "What times become."},
	{Name: "bigint.unsigned.handling.mode", Type: connect.Text, Default: "long", Valid: connect.OneOf("long", "precise"), Group: "Values", Doc: "What BIGINT UNSIGNED becomes: int64, which is negative from 2^63 on, or a decimal number."},

	{Name: "snapshot.locking.mode", Type: connect.Text, Default: "minimal", Valid: connect.OneOf("minimal", "none"), Group: "Snapshot", Doc: "Whether MySQL holds up writers while a snapshot begins; with none, a change may be in the snapshot and come again. MariaDB never has to."},
	{Name: "snapshot.lock.timeout.ms", Type: connect.Long, Default: "10000", Valid: connect.AtLeast(1), Group: "Snapshot", Doc: "How long they may be held up before it is tried again later."},
})
