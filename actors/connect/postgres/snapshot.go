package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// snapshot reads all rows of tables as they were at one moment. It knows which transactions it has seen, so that whoever reads the log from an earlier place on
// can leave those out: each change counts once, wherever the slot begins.
//
// Rows are read from the connection as the server sends them.
type snapshot struct {
	db     *pgx.Conn
	at     position
	txID   uint32
	tables []tableName

	read, expected int64 // rows

	removals *removals // come before the rows; nil: they are done
	current  *table
	rows     *pgconn.ResultReader
	cells    []debezium.Cell
	text     []byte
	ends     []int
	marker   debezium.Marker
}

// newSnapshot begins a transaction in which the database stands still.
func newSnapshot(ctx context.Context, db *pgx.Conn, tables []tableName) (*snapshot, error) {
	if _, err := db.Exec(ctx, "BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY"); err != nil {
		return nil, explain(err)
	}
	// A table that is written anew (ALTER TABLE, TRUNCATE) between the moment and its turn would seem empty. Locks come before the first query, which is the moment.
	var locks strings.Builder
	for _, t := range tables {
		fmt.Fprintf(&locks, "LOCK TABLE %s IN ACCESS SHARE MODE;", pgx.Identifier{t.schema, t.name}.Sanitize())
	}
	if err := db.PgConn().Exec(ctx, locks.String()).Close(); err != nil {
		return nil, explain(err)
	}
	s := &snapshot{db: db, tables: tables}
	var text, lsn string
	var txID int64
	err := db.QueryRow(ctx, `SELECT txid_current_snapshot()::text, txid_snapshot_xmax(txid_current_snapshot()), (extract(epoch FROM now()) * 1000000)::bigint,
		CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END::text`).Scan(&text, &txID, &s.at.micros, &lsn)
	if err != nil {
		return nil, explain(err)
	}
	if s.at.seen, err = newSeen(text + "@" + lsn); err != nil {
		return nil, err
	}
	if s.expected, err = expectedRows(ctx, db, tables); err != nil {
		return nil, err
	}
	s.at.lsn, s.at.snapshot, s.txID = s.at.seen.until, true, uint32(txID)
	return s, nil
}

// next adds a row to out, or false if there is none left; then the connection is free.
func (s *source) nextRow(ctx context.Context, out []connect.Record) ([]connect.Record, bool, error) {
	snap := s.snapshot
	for {
		if snap.rows == nil {
			if len(snap.tables) == 0 {
				break
			}
			if err := s.openTable(ctx, snap.tables[0]); err != nil {
				return out, false, err
			}
			snap.tables = snap.tables[1:]
		}
		if !snap.rows.NextRow() {
			_, err := snap.rows.Close()
			if snap.rows = nil; err != nil {
				return out, false, fmt.Errorf("reading the table %s: %w", snap.current.id(), explain(err))
			}
			continue
		}
		record, err := s.run.Row(snap.current.Table, snap.scan(), debezium.InSnapshot)
		if err != nil {
			return out, false, err
		}
		snap.read++
		return snap.marker.Add(out, record), true, nil
	}
	_, err := snap.db.Exec(ctx, "COMMIT")
	return snap.marker.End(out), false, explain(err)
}

func (s *source) openTable(ctx context.Context, name tableName) error {
	r, err := s.describePublished(ctx, name)
	if err != nil {
		return err
	}
	t, err := s.shape(ctx, r)
	if err != nil {
		return err
	}
	s.snapshot.current = t
	query := selectAll(&r, "")
	if own := s.task.Config.Text("snapshot.select.statement.overrides." + r.id()); own != "" {
		query = strings.TrimSuffix(query, r.from()) + "(" + own + ") AS own"
	}
	s.task.Log.Info("reading a table", "table", r.id())
	s.snapshot.rows = s.db.PgConn().ExecParams(ctx, query, nil, nil, nil, nil)
	return nil
}

// selectAll has all columns of a table, and more behind them.
func selectAll(r *relation, more string) string {
	names := make([]string, len(r.columns))
	for i, c := range r.columns {
		names[i] = pgx.Identifier{c.name}.Sanitize()
	}
	return "SELECT " + strings.Join(names, ", ") + more + " FROM " + r.from()
}

// scan is the row that the server sent last. The text of its cells is one string.
func (s *snapshot) scan() []debezium.Cell {
	s.cells, s.text, s.ends = scanRow(s.rows.Values(), s.cells[:0], s.text[:0], s.ends[:0])
	return s.cells
}

func scanRow(values [][]byte, cells []debezium.Cell, buffer []byte, ends []int) ([]debezium.Cell, []byte, []int) {
	for _, v := range values {
		buffer = append(buffer, v...)
		ends = append(ends, len(buffer))
	}
	text, begin := string(buffer), 0
	for i, v := range values {
		c := debezium.Cell{Text: text[begin:ends[i]], Kind: debezium.IsText}
		if v == nil {
			c.Kind = debezium.IsNull
		}
		cells, begin = append(cells, c), ends[i]
	}
	return cells, buffer, ends
}
