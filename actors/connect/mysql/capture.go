package mysql

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// capture implements connect.Plugin.Capture.
func capture(ctx context.Context, config connect.Config) (c connect.Capture, err error) {
	c.Connection = connect.Config{
		"connection.url":  "mysql://" + net.JoinHostPort(config["database.hostname"], config["database.port"]) + "/",
		"connection.user": config["database.user"], "connection.password": config["database.password"],
	}
	c.Mark = func(ctx context.Context) (func([]connect.SourceOffset) bool, error) { return mark(ctx, config) }
	if sslMode(config) == "preferred" {
		c.Connection["connection.url"] += "?tls=preferred"
	} else {
		c.TLS, err = encryption(config)
	}
	run, invalidColumns := debezium.NewRun(connect.SourceTask{Config: config}, debezium.Log{})
	wanted, invalidTables := newSelection(config)
	if err = cmp.Or(err, invalidColumns, invalidTables); err != nil {
		return c, err
	}
	db, err := dial(ctx, config)
	if err != nil {
		return c, err
	}
	defer db.close()
	tables, err := db.tables(ctx, wanted.has)
	for _, t := range tables {
		captured := run.Captured(t.database, t.database, t.name)
		captured.Rows = rowReader{config, t}.rows
		c.Tables = append(c.Tables, captured)
	}
	return c, err
}

// mark implements connect.Capture.Mark.
func mark(ctx context.Context, config connect.Config) (func([]connect.SourceOffset) bool, error) {
	db, err := dial(ctx, config)
	if err != nil {
		return nil, err
	}
	defer db.close()
	now, err := db.endOfLog(ctx)
	return func(offsets []connect.SourceOffset) bool {
		return slices.ContainsFunc(offsets, func(o connect.SourceOffset) bool {
			at, err := newPosition(o.Offset)
			order := cmp.Or(len(at.file)-len(now.file), cmp.Compare(at.file, now.file), cmp.Compare(at.pos, now.pos))
			return err == nil && o.Partition["server"] == config["topic.prefix"] && !at.snapshot &&
				(order >= 0 || debezium.SnapshotMode(config) == "initial_only")
		})
	}, err
}
