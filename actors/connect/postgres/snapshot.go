package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/actors/connect"
)

// snapshot reads all rows of tables as they were at one moment. It knows which transactions it has seen, so that whoever reads the log from an earlier place on
// can leave those out: each change counts once, wherever the slot begins.
//
// Rows are read from the connection as the server sends them; one is held back, since the last of a table, and of all, says so.
type snapshot struct {
	db     *pgx.Conn
	at     position
	txID   uint32
	tables []tableName

	read, expected int64 // rows

	current *table
	rows    *pgconn.ResultReader
	cells   []cell
	text    []byte
	ends    []int

	held      *connect.Record // the row that was read last
	heldFirst bool            // of its table
	any       bool            // a row was given away already
}

// newSnapshot begins a transaction in which the database stands still.
func newSnapshot(ctx context.Context, db *pgx.Conn, tables []tableName) (*snapshot, error) {
	if _, err := db.Exec(ctx, "BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY"); err != nil {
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
		record, err := s.readRow(snap.current, snap.scan(), inSnapshot)
		if err != nil {
			return out, false, err
		}
		out = snap.release(out, snap.held != nil && snap.held.Topic != record.Topic)
		snap.heldFirst = snap.held == nil || snap.held.Topic != record.Topic
		snap.held = &record
		snap.read++
		return out, true, nil
	}
	if snap.held != nil {
		mark(snap.held, lastOfAll)
		out, snap.held = append(out, *snap.held), nil
	}
	_, err := snap.db.Exec(ctx, "COMMIT")
	return out, false, explain(err)
}

// release gives away the row that was held back. last: of its table.
func (s *snapshot) release(out []connect.Record, last bool) []connect.Record {
	if s.held == nil {
		return out
	}
	switch {
	case !s.any:
		mark(s.held, firstOfAll)
	case last:
		mark(s.held, lastOfTable)
	case s.heldFirst:
		mark(s.held, firstOfTable)
	}
	s.any = true
	return append(out, *s.held)
}

func mark(r *connect.Record, as string) {
	r.Value.Value.(*connect.Struct).Values[envelopeSource].(*connect.Struct).Values[sourceSnapshot] = as
}

func (s *source) openTable(ctx context.Context, name tableName) error {
	r, err := describe(ctx, s.db, name.schema, name.name)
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
		query = strings.Replace(query, pgx.Identifier{r.schema, r.name}.Sanitize(), "("+own+") AS own", 1)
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
	return "SELECT " + strings.Join(names, ", ") + more + " FROM " + pgx.Identifier{r.schema, r.name}.Sanitize()
}

// scan is the row that the server sent last. The text of its cells is one string.
func (s *snapshot) scan() []cell {
	s.cells, s.text, s.ends = scanRow(s.rows.Values(), s.cells[:0], s.text[:0], s.ends[:0])
	return s.cells
}

func scanRow(values [][]byte, cells []cell, buffer []byte, ends []int) ([]cell, []byte, []int) {
	for _, v := range values {
		buffer = append(buffer, v...)
		ends = append(ends, len(buffer))
	}
	text, begin := string(buffer), 0
	for i, v := range values {
		c := cell{text[begin:ends[i]], isText}
		if v == nil {
			c.kind = isNull
		}
		cells, begin = append(cells, c), ends[i]
	}
	return cells, buffer, ends
}

// readRow is the event of a row that was there already.
func (s *source) readRow(t *table, cells []cell, as string) (connect.Record, error) {
	row, err := t.read(cells, nil, s.failed)
	if err != nil {
		return connect.Record{}, err
	}
	key, err := t.keyOf(cells, nil)
	if err != nil {
		return connect.Record{}, err
	}
	return connect.Record{Topic: t.topic, Partition: connect.NoPartition, Key: key, Value: s.envelope(t, opRead, nil, row, as), Headers: s.headers}, nil
}
