package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Progress implements connect.Reporter. Rows of a snapshot are as old as that is, and changes as their commit; heartbeats and rows of an incremental one are of now.
func (s *source) Progress() (p connect.Progress) {
	if s.snapshot != nil || s.stream != nil && s.stream.bytes > 0 {
		p.Time = s.at.micros / 1000
	}
	switch snap := s.snapshot; {
	case snap != nil:
		p.Snapshot = connect.Snapshot{TablesLeft: len(snap.tables), Rows: snap.read, RowsExpected: snap.expected}
		if snap.rows != nil {
			p.Snapshot.TablesLeft++
		}
	case s.at.incremental != nil:
		p.Snapshot.TablesLeft = len(s.at.incremental.Tables)
	}
	return p
}

// expectedRows are those that the planner believes tables to have: counting them would read everything twice.
func expectedRows(ctx context.Context, db *pgx.Conn, tables []tableName) (rows int64, err error) {
	var schemas, names []string
	for _, t := range tables {
		schemas, names = append(schemas, t.schema), append(names, t.name)
	}
	err = db.QueryRow(ctx, `SELECT coalesce(sum(greatest(c.reltuples::bigint, 0)), 0)::bigint FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE (n.nspname::text, c.relname::text) IN (SELECT * FROM unnest($1::text[], $2::text[]))`, schemas, names).Scan(&rows)
	return rows, explain(err)
}
