package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// removals reads the deletes that the slot has from before a snapshot. An earlier snapshot, perhaps an interrupted one,
// may have delivered these rows, and the stream leaves out all that the new one has seen. The slot is only peeked at,
// so another interruption loses nothing.
type removals struct {
	db     *pgx.Conn
	rows   pgx.Rows
	reader changeReader
	tables map[uint32]*table
	after  pglogrepl.LSN // transactions that committed before it were delivered
	wanted bool          // the current transaction
}

func (s *source) beginRemovals(ctx context.Context, after pglogrepl.LSN) (err error) {
	r := &removals{tables: map[uint32]*table{}, after: after}
	r.db, err = dial(ctx, s.task.Config)
	if err != nil {
		return err
	}
	s.snapshot.removals = r
	if _, err = plainMoney(ctx, r.db); err != nil {
		return err
	}
	// A snapshot sees asynchronous commits, which are flushed within three times wal_writer_delay.
	until := s.snapshot.at.seen.until.String()
	for waited, flushed := 0, false; !flushed && err == nil; waited += 10 {
		time.Sleep(time.Duration(min(waited, 10)) * time.Millisecond)
		err = r.db.QueryRow(ctx, `SELECT CASE WHEN pg_is_in_recovery() THEN true
			ELSE pg_current_wal_flush_lsn() >= $1::pg_lsn OR $2::int > 3 * setting::int END
			FROM pg_settings WHERE name = 'wal_writer_delay'`, until, waited).Scan(&flushed)
	}
	if err == nil {
		r.rows, err = r.db.Query(ctx, `SELECT data FROM pg_logical_slot_peek_binary_changes($1, $2::pg_lsn, NULL,
			'proto_version', '1', 'publication_names', $3) WHERE chr(get_byte(data, 0)) IN ('B', 'R', 'U', 'D', 'T')`,
			s.task.Config.Text("slot.name"), until, pgx.Identifier{s.task.Config.Text("publication.name")}.Sanitize())
	}
	return explain(err)
}

func (s *source) pollRemovals(ctx context.Context) (out []connect.Record, err error) {
	r, limit := s.snapshot.removals, int(s.task.Config.Int("max.batch.size"))
	for size := 0; len(out) < limit && size < debezium.BatchBytes && err == nil; {
		if !r.rows.Next() {
			_ = r.db.Close(ctx) // it has only read
			s.snapshot.removals = nil
			return out, explain(r.rows.Err())
		}
		var data []byte
		if err = r.rows.Scan(&data); err == nil && len(data) > 0 {
			size += len(data)
			out, err = s.removal(ctx, out, data)
		}
	}
	return out, err
}

// removal takes one message of pgoutput.
func (s *source) removal(ctx context.Context, out []connect.Record, data []byte) ([]connect.Record, error) {
	r := s.snapshot.removals
	if op := ops[data[0]]; op != "" {
		c, err := r.reader.read(op, data[1:])
		if t := r.tables[c.relation]; err == nil && t != nil && r.wanted {
			return s.run.Removal(out, t.Table, &c.Change)
		}
		return out, err
	}
	message, err := parse(data)
	switch m := message.(type) {
	case *pglogrepl.BeginMessage:
		r.wanted = m.FinalLSN >= r.after && s.at.seen.has(m.Xid)
	case *pglogrepl.RelationMessage:
		var t *table
		if slices.Contains(s.snapshot.tables, tableName{m.Namespace, m.RelationName}) {
			if t, err = s.relate(ctx, m); t != nil {
				t.anyLabel = true
				t = s.shaped(t.relation)
			}
		}
		r.tables[m.RelationID] = t
	case *pglogrepl.TruncateMessage:
		for _, id := range m.RelationIDs {
			if t := r.tables[id]; t != nil && r.wanted && err == nil {
				out, err = s.truncated(out, t)
			}
		}
	}
	return out, err
}
