package mysql

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Plugin is the connector.
var Plugin = connect.Plugin{
	Class:        "mysql-cdc",
	Aliases:      []string{"io.debezium.connector.mysql.MySqlConnector", "io.debezium.connector.mariadb.MariaDbConnector"},
	Version:      debezium.Version,
	Doc:          "Captures a snapshot and then all changes of MySQL or MariaDB tables, in Debezium's format.",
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
	{Name: "database.hostname", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "Database host. It must always be the same server, because offsets are positions in its binlog."},
	{Name: "database.port", Type: connect.Int, Default: "3306", Importance: connect.High, Group: "Database", Doc: "Database port."},
	{Name: "database.user", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Doc: "A user with " + privileges + "."},
	{Name: "database.password", Type: connect.Password, Importance: connect.High, Group: "Database", Doc: "Password of database.user."},
	{Name: "database.server.id", Type: connect.Long, Valid: connect.AtLeast(1), Group: "Database", Doc: "Server ID, unique among all servers and binlog clients. Default: derived from the connector name and topic.prefix."},
	{Name: "connect.keep.alive.interval.ms", Type: connect.Int, Default: "60000", Valid: connect.AtLeast(100), Importance: connect.Low, Group: "Database", Doc: "Reconnect if the server sends no binlog event or heartbeat for this long."},
	{Name: "database.ssl.mode", Type: connect.Text, Default: "preferred", Valid: connect.OneOf(slices.Sorted(maps.Keys(sslModes))...), Group: "Database", Doc: "Whether to use TLS, and how to verify the server certificate."},
	{Name: "database.sslrootcert", Type: connect.Text, Group: "Database", Doc: "PEM file with trusted CA certificates. Default: the system's."},
	{Name: "database.sslcert", Type: connect.Text, Group: "Database", Doc: "Client certificate file."},
	{Name: "database.sslkey", Type: connect.Text, Group: "Database", Doc: "Client private key file."},
}, debezium.Settings, connect.Settings{
	{Name: "database.include.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the databases to capture. Default: all but the system databases."},
	{Name: "database.exclude.list", Type: connect.List, Valid: debezium.ValidPattern, Importance: connect.High, Group: "Events", Doc: "Regular expressions for the databases to exclude."},

	{Name: "time.precision.mode", Type: connect.Text, Default: "adaptive_time_microseconds", Valid: connect.OneOf("adaptive_time_microseconds", "connect"), Group: "Values", Doc: "How temporal values are represented."},
	{Name: "bigint.unsigned.handling.mode", Type: connect.Text, Default: "long", Valid: connect.OneOf("long", "precise"), Group: "Values", Doc: "How BIGINT UNSIGNED is represented: as int64, which is negative from 2^63 on, or as a decimal."},

	{Name: "snapshot.locking.mode", Type: connect.Text, Default: "minimal", Valid: connect.OneOf("minimal", "none"), Group: "Snapshot", Doc: "Whether MySQL blocks writes while a snapshot starts. With none, a change may be in both the snapshot and the stream. MariaDB needs no lock."},
	{Name: chunkSetting, Type: connect.Int, Lenient: true, Default: strconv.Itoa(chunkDefault), Group: "Snapshot",
		Doc: "Rows per query when a table is read again for its Iceberg copy."},
	{Name: "snapshot.lock.timeout.ms", Type: connect.Long, Default: "10000", Valid: connect.AtLeast(1), Group: "Snapshot", Doc: "How long writes may be blocked before the snapshot gives up and retries later."},
})
