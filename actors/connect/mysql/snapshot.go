package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// snapshot reads all rows of tables as they were at one place in the log. Rows are taken from the connection as the server sends them.
type snapshot struct {
	at       position
	removing bool // see pollRemovals
	tables   []tableName
	made     map[tableName]string // when each was, before the snapshot began
	current  *table
	next     func() ([]wire.FieldValue, error, bool) // of current; nil: no table is being read
	stop     func()
	cells    []debezium.Cell
	marker   debezium.Marker

	read, expected int64 // rows
}

// beginSnapshot begins a transaction in which the tables stand still, and moves the source to that place in the log.
func (s *source) beginSnapshot(ctx context.Context) error {
	only, err := debezium.PatternOf(s.task.Config, "snapshot.include.collection.list")
	if err != nil {
		return err
	}
	wanted := func(t tableName) bool { return s.wanted.has(t) && (only == nil || debezium.Matches(only, t.String())) }
	tables, err := s.db.tables(ctx, wanted)
	if err != nil {
		return err
	}
	expected, err := s.db.expectedRows(ctx, wanted)
	if err != nil {
		return err
	}
	made := map[tableName]string{}
	for _, t := range tables {
		if made[t], err = s.db.made(ctx, t); err != nil {
			return err
		}
	}
	at, err := s.standStill(ctx, tables)
	if err != nil {
		return err
	}
	if now, err := s.db.tables(ctx, wanted); err != nil || !slices.Equal(now, tables) {
		return cmp.Or(err, connect.Retriable(errors.New("tables were created or dropped while the snapshot was starting")))
	}
	earlier := s.at
	defer func() {
		if earlier.snapshot { // also after an error, so that the next attempt knows of it
			s.at = earlier
		}
	}()
	s.at, s.from, s.snapshot = at, from{}, &snapshot{tables: tables, made: made, expected: expected}
	s.at.snapshot, s.written = true, ""
	s.copies.BeginSnapshot(refreshNames(tables))
	s.run.At(time.Now())
	if err := s.follow(ctx); err != nil { // who may not read the log hears it now, not hours later; and the position gets its origin
		return err
	}
	s.stream.log.close()
	s.stream, s.snapshot.at, s.snapshot.removing = nil, s.at, earlier.snapshot
	return nil
}

// standStill begins the transaction. MariaDB says where that is in its log; with MySQL nobody must write meanwhile.
func (s *source) standStill(ctx context.Context, tables []tableName) (at position, err error) {
	if !s.db.mariadb && s.task.Config.Text("snapshot.locking.mode") != "none" && len(tables) > 0 {
		guard, err := dial(ctx, s.task.Config)
		if err != nil {
			return at, err
		}
		defer guard.close() // which unlocks
		if err := guard.lock(ctx, tables, s.task.Config.Millis("snapshot.lock.timeout.ms")); err != nil {
			return at, err
		}
	}
	if at, err = s.db.endOfLog(ctx); err != nil {
		return at, err
	}
	for _, statement := range []string{"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"} {
		if _, err := s.db.query(ctx, statement); err != nil {
			return at, err
		}
	}
	if !s.db.mariadb {
		return at, nil
	}
	status, err := s.db.named(ctx, "SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")
	if err != nil {
		return at, err
	}
	return newPosition(connect.Position{"file": status["binlog_snapshot_file"], "pos": status["binlog_snapshot_position"]})
}

// lock keeps everybody from committing, or from writing to some tables where that is not allowed, as with hosted servers.
func (c *connection) lock(ctx context.Context, tables []tableName, wait time.Duration) error {
	if _, err := c.query(ctx, fmt.Sprintf("SET lock_wait_timeout = %d", (wait+time.Second-1)/time.Second)); err != nil {
		return err
	}
	_, err := c.query(ctx, "FLUSH TABLES WITH READ LOCK")
	if answer(err) == wire.ER_SPECIFIC_ACCESS_DENIED_ERROR || answer(err) == wire.ER_ACCESS_DENIED_ERROR {
		locks := make([]string, len(tables))
		for i, t := range tables {
			locks[i] = t.quoted() + " READ"
		}
		_, err = c.query(ctx, "LOCK TABLES "+strings.Join(locks, ", "))
	}
	return err
}

func (s *source) pollSnapshot(ctx context.Context) (out []connect.Record, err error) {
	defer context.AfterFunc(ctx, s.db.close)()
	snap, limit := s.snapshot, int(s.task.Config.Int("max.batch.size"))
	for size := 0; len(out) < limit && size < debezium.BatchBytes; {
		if snap.next == nil && len(snap.tables) == 0 {
			s.at.snapshot, s.snapshot = false, nil
			s.task.Log.Info("the snapshot is complete", "at", s.at.String())
			_, err := s.db.query(ctx, "COMMIT")
			return s.copies.StampSnapshot(snap.marker.End(out), ""), err
		}
		if snap.next == nil {
			if err := s.openTable(ctx, snap.tables[0]); err != nil {
				return nil, err
			}
		}
		row, err, more := snap.next()
		if err != nil {
			// MySQL's catalog is read as of the snapshot, and an instant ALTER TABLE may have come since.
			overridden := s.task.Config.Text("snapshot.select.statement.overrides."+snap.tables[0].String()) != ""
			if answer(err) == wire.ER_BAD_FIELD_ERROR && !overridden {
				return nil, connect.Retriable(fmt.Errorf("%s was altered during the snapshot: %w", snap.tables[0], err))
			}
			return nil, fmt.Errorf("reading the table %s: %w", snap.tables[0], explain(err))
		}
		if !more {
			snap.next, snap.tables = nil, snap.tables[1:]
			continue
		}
		if len(row) != len(snap.current.columns) {
			return nil, fmt.Errorf("a row of the table %s has %d values for %d columns", snap.tables[0], len(row), len(snap.current.columns))
		}
		snap.cells = snap.cells[:0]
		for i := range row {
			snap.cells = append(snap.cells, snap.current.columns[i].cell(row[i].Value()))
			size += len(snap.cells[i].Text)
		}
		record, err := s.run.Row(snap.current.Table, snap.cells, debezium.InSnapshot)
		if err != nil {
			return nil, fmt.Errorf("the table %s: %w", snap.tables[0], err)
		}
		out = snap.marker.Add(out, record)
		snap.read++
	}
	return s.copies.StampSnapshot(out, snap.marker.Holds()), nil
}

// hold keeps a table as it is until the snapshot ends. It fails if another one has got its name: the server would show that one as it was when the snapshot began.
// To hold all from the beginning would have an ALTER TABLE wait for hours, and everybody who writes to the table behind it.
func (s *source) hold(ctx context.Context, name tableName) error {
	if _, err := s.db.query(ctx, "SELECT * FROM "+name.quoted()+" LIMIT 0"); err != nil { // no column may be hidden
		return err
	}
	now := s.db
	if !s.db.mariadb { // MySQL shows its catalog, too, as it was when the transaction began
		var err error
		if now, err = dial(ctx, s.task.Config); err != nil {
			return err
		}
		defer now.close()
	}
	made, err := now.made(ctx, name)
	if err == nil && made != s.snapshot.made[name] {
		err = connect.Retriable(fmt.Errorf("%s was altered or replaced during the snapshot", name))
	}
	return err
}

func (s *source) openTable(ctx context.Context, name tableName) error {
	if err := s.hold(ctx, name); err != nil {
		return err
	}
	r, err := s.db.describe(ctx, name)
	if err == nil {
		r.key, err = s.db.keyOf(ctx, r)
	}
	if err != nil || len(r.columns) == 0 {
		return cmp.Or(err, connect.Retriable(fmt.Errorf("%s was dropped during the snapshot", name)))
	}
	selected := make([]string, len(r.columns))
	for i := range r.columns {
		selected[i] = r.columns[i].selected()
	}
	rows := name.quoted()
	if own := s.task.Config.Text("snapshot.select.statement.overrides." + name.String()); own != "" {
		rows = "(" + own + ") AS own"
	}
	s.task.Log.Info("reading a table", "table", name.String())
	s.snapshot.current = s.shape(r)
	s.snapshot.next, s.snapshot.stop = iter.Pull2(s.db.each("SELECT " + strings.Join(selected, ", ") + " FROM " + rows))
	return nil
}

// each has the rows of a statement, each until the next one is asked for. The connection is of no use to who leaves before the end.
func (c *connection) each(statement string) iter.Seq2[[]wire.FieldValue, error] {
	return func(yield func([]wire.FieldValue, error) bool) {
		left := false
		err := c.execute(statement, func(row []wire.FieldValue) error {
			if left = !yield(row, nil); left {
				return context.Canceled
			}
			return nil
		})
		if err != nil && !left {
			yield(nil, err)
		}
	}
}
