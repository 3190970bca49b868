package postgres

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// capture implements connect.Plugin.Capture.
func capture(ctx context.Context, config connect.Config) (c connect.Capture, err error) {
	parameters := url.Values{"row_security": {"off"}}
	for _, name := range []string{"sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword"} {
		if value := config.Text("database." + name); value != "" {
			parameters.Set(name, value)
		}
	}
	address := url.URL{
		Scheme: "postgres", Host: net.JoinHostPort(config["database.hostname"], config["database.port"]),
		Path: config["database.dbname"], RawQuery: parameters.Encode(),
	}
	c.Connection = connect.Config{
		"connection.url": address.String(), "connection.user": config["database.user"],
		"connection.password": config["database.password"],
	}
	c.Mark = func(ctx context.Context) (func([]connect.SourceOffset) bool, error) { return mark(ctx, config) }
	s := &source{task: connect.SourceTask{Config: config}}
	defer s.disconnect()
	if err = s.configure(); err == nil {
		err = s.reconnect(ctx)
	}
	s.publication.viaRoot = config.Bool("publish.via.partition.root")
	if err == nil && streams(config) {
		if err = s.loadPublication(ctx); errors.Is(err, pgx.ErrNoRows) {
			err = nil // the task has yet to create it
		}
	}
	if err != nil {
		return c, err
	}
	tables, err := s.captured(ctx)
	for _, name := range tables {
		t, p := s.run.Captured(config["database.dbname"], name.schema, name.name), s.publication.tables[name]
		if p.filter != "" {
			t.Partial = "the publication has a row filter for it"
		}
		field := t.Field
		t.Field = func(column string) string {
			if len(p.columns) > 0 && !slices.Contains(p.columns, column) {
				return ""
			}
			return field(column)
		}
		t.Rows = rowReader{config, s.publication, name}.rows
		c.Tables = append(c.Tables, t)
	}
	return c, err
}

func streams(config connect.Config) bool { return debezium.SnapshotMode(config) != "initial_only" }

// mark implements connect.Capture.Mark.
func mark(ctx context.Context, config connect.Config) (func([]connect.SourceOffset) bool, error) {
	conn, err := dialReplication(ctx, config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }()
	now, err := pglogrepl.IdentifySystem(ctx, conn.PgConn)
	return func(offsets []connect.SourceOffset) bool {
		return slices.ContainsFunc(offsets, func(o connect.SourceOffset) bool {
			at, err := newPosition(o.Offset)
			return err == nil && o.Partition["server"] == config["topic.prefix"] && !at.snapshot &&
				(!streams(config) || max(at.commit, at.lineage.confirmable) >= now.XLogPos)
		})
	}, err
}
