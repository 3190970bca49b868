package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
	"github.com/troupe-broker/troupe/actors/pattern"
)

// incremental is a snapshot that is taken piece by piece while the log is read, because somebody asked for it by a signal. It is part of the offset.
//
// A piece is read at once, and its rows wait until the log has been read up to where it was then. What changes meanwhile is left out, since the log has it newer. This
// is the algorithm of DBLog with places in the log as watermarks, so no table has to be written to.
type incremental struct {
	Tables []incrementalTable `json:"tables"`           // that are not done; the first is being read
	After  []string           `json:"after,omitempty"`  // the key behind which the next piece of it begins, as text
	Paused bool               `json:"paused,omitempty"` // by a signal
}

type incrementalTable struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
	Filter string `json:"filter,omitempty"` // a condition of SQL
	Key    string `json:"key,omitempty"`    // a column that tells rows apart, by which they are read in place of the key
}

// piece are rows that wait.
type piece struct {
	until pglogrepl.LSN
	table *table
	order []string // columns by which rows are read
	key   []string // those by which a change is found among them
	rows  []connect.Record
	bytes int            // of their texts
	at    map[string]int // of rows, by their keys
	seen  *seen          // by the query; nil: it had no rows
	next  *incremental   // what is to be done once they are in topics
	read  time.Time

	// The piece of a refresh has a job in place of next, and keeps the cells of its rows.
	job   *refresh.Job
	chunk refresh.Chunk
	cells [][]debezium.Cell
}

func (p *piece) full() bool { return p.bytes >= debezium.BatchBytes }

// recent are transactions that were read from the log last. One can be there a moment before others see what it did.
type recent struct {
	ids  [256]uint32
	next int
}

func (r *recent) add(txID uint32) {
	r.ids[r.next%len(r.ids)] = txID
	r.next++
}

// seenBy reports whether a query saw what all of them did.
func (r *recent) seenBy(s *seen) bool {
	return !slices.ContainsFunc(r.ids[:min(r.next, len(r.ids))], func(txID uint32) bool { return !s.has(txID) })
}

const (
	piecePause   = 20 * time.Millisecond  // between questions how far the log is while rows wait
	pieceFlushed = 100 * time.Millisecond // after which the log may have to be flushed for that
)

// hasten asks the server how far it has sent the log. It sends whole records only, and the last one can be on disk in part until something commits: a transaction that
// does nothing is enough.
func (s *source) hasten(ctx context.Context) error {
	if time.Since(s.piece.read) > pieceFlushed {
		s.piece.read = time.Now()
		if _, err := s.db.Exec(ctx, "SELECT CASE WHEN NOT pg_is_in_recovery() THEN txid_current() END"); err != nil {
			return explain(err)
		}
	}
	return s.progress.ask()
}

// signal is what a row of the signal table asks for. Its type, incremental or blocking, is not read: changes go on in any case. Source: io.debezium.pipeline.signal.
type signal struct {
	Collections []string `json:"data-collections"`
	Conditions  []struct {
		Collection string `json:"data-collection"`
		Filter     string `json:"filter"`
	} `json:"additional-conditions"`
	Key     string `json:"surrogate-key"`
	Message string `json:"message"`
}

// Bounds, in bytes of JSON. A signal that goes beyond one is passed over.
const (
	signalMax  = 128 << 10 // of its data
	pendingMax = 400 << 10 // of the tables that are not done: in an offset that can be twice as much, and a topic takes a megabyte
)

// newSignal reads the data of one.
func newSignal(data string) (asked signal, err error) {
	if len(data) > signalMax {
		return asked, fmt.Errorf("larger than %d bytes", signalMax)
	}
	if err := json.Unmarshal([]byte(data), &asked); data != "" && err != nil {
		return asked, err
	}
	names := slices.Clone(asked.Collections)
	for _, c := range asked.Conditions {
		if names = append(names, c.Collection); strings.Contains(c.Filter, "\x00") { // it would end the statement within its message
			return asked, errors.New("a filter has a NUL character")
		}
	}
	return asked, pattern.CheckAll(connect.SplitList(strings.Join(names, ","))...)
}

// fits reports whether an offset has room for tables. Each has its filter there, so they are not written all at once.
func fits(tables []incrementalTable) bool {
	size := 0
	for i := 0; i < len(tables) && size <= pendingMax; i++ {
		text, _ := json.Marshal(tables[i])
		size += len(text)
	}
	return size <= pendingMax
}

// signalIgnored is the warning in the task's status, until another signal is applied.
const signalIgnored = "a signal was ignored; the worker's log has the reason"

func ignoreSignal(log *slog.Logger, reason string, details ...any) {
	log.Warn(reason, details...)
	connect.Warn(log, signalIgnored)
}

// snapshotSkipped is the warning in the task's status, until another snapshot of the table begins.
func snapshotSkipped(table string) string {
	return "the incremental snapshot of " + table + " was skipped; the worker's log has the reason"
}

// signaledBy reads a row of the table of signals, whose columns are an id, the type and the data, in this order.
func (s *source) signaledBy(ctx context.Context, t *table, c *change) error {
	if len(c.After) < 3 {
		ignoreSignal(s.task.Log, "the signal table needs three columns: id, type and data", "table", t.id())
		return nil
	}
	return s.signaled(ctx, c.After[1].Text, c.After[2].Text)
}

// signaled does what a signal asks for. One that makes no sense is logged, and passed over.
func (s *source) signaled(ctx context.Context, kind, data string) error {
	log := s.task.Log.With("signal", kind)
	asked, err := newSignal(data)
	if err != nil {
		ignoreSignal(log, "ignoring a signal with invalid data", "error", err)
		return nil
	}
	var now incremental
	if s.at.incremental != nil {
		now = *s.at.incremental
		now.Tables = slices.Clone(now.Tables)
	}
	switch kind {
	case "execute-snapshot":
		tables, err := s.asked(ctx, &asked)
		if err != nil {
			return err
		}
		if len(tables) == 0 {
			ignoreSignal(log, "ignoring a signal that names none of the connector's tables")
			return nil
		}
		if now.Tables = append(now.Tables, tables...); !fits(now.Tables) {
			ignoreSignal(log, "ignoring a signal with too many tables and filters to store in an offset: "+
				"request fewer at a time", "tables", len(now.Tables))
			return nil
		}
	case "stop-snapshot":
		names, err := debezium.NewPattern(strings.Join(asked.Collections, ","))
		if err != nil {
			ignoreSignal(log, "ignoring a signal with invalid regular expressions for tables", "error", err)
			return nil
		}
		first := now.Tables
		now.Tables = slices.DeleteFunc(slices.Clone(first), func(t incrementalTable) bool { return names == nil || debezium.Matches(names, t.Schema+"."+t.Name) })
		if len(now.Tables) == 0 || now.Tables[0] != first[0] {
			now.After = nil
		}
	case "pause-snapshot", "resume-snapshot":
		now.Paused = kind == "pause-snapshot"
	case "log":
		log.Info("a signal", "message", asked.Message)
		return nil
	default:
		ignoreSignal(log, "ignoring a signal of unknown type")
		return nil
	}
	connect.Resolve(log, signalIgnored)
	log.Info("incremental snapshot signal applied", "tables", len(now.Tables), "paused", now.Paused)
	s.at.incremental, s.piece = nil, nil
	if len(now.Tables) > 0 {
		s.at.incremental = &now
	}
	return nil
}

// asked are the tables that a signal names, among those that the connector reads.
func (s *source) asked(ctx context.Context, asked *signal) (out []incrementalTable, err error) {
	names, err := debezium.NewPattern(strings.Join(asked.Collections, ","))
	if err != nil || names == nil {
		s.task.Log.Warn("ignoring a signal without tables", "error", err)
		return nil, nil
	}
	tables, err := s.captured(ctx)
	for _, t := range tables {
		if debezium.Matches(names, t.schema+"."+t.name) {
			out = append(out, incrementalTable{Schema: t.schema, Name: t.name, Key: asked.Key})
		}
	}
	for _, c := range asked.Conditions {
		p, _ := debezium.NewPattern(c.Collection) // nil names no table
		for i, t := range out {
			if debezium.Matches(p, t.Schema+"."+t.Name) {
				out[i].Filter = c.Filter
			}
		}
	}
	return out, err
}

// readPiece reads the next rows, if an incremental snapshot is being taken and none wait.
func (s *source) readPiece(ctx context.Context) error {
	now := s.at.incremental
	if now == nil || now.Paused || s.piece != nil {
		return nil
	}
	this := now.Tables[0]
	r, err := s.describePublished(ctx, tableName{this.Schema, this.Name})
	if err != nil {
		return err
	}
	own := r // records have the key that changes have
	if this.Key != "" {
		r.key = nil // the server also sorts by ctid and the like, but no row would say where the next piece begins
		if slices.ContainsFunc(r.columns, func(c column) bool { return c.name == this.Key }) {
			r.key = []string{this.Key}
		}
	}
	rest := &incremental{Tables: now.Tables[1:]}
	if len(rest.Tables) == 0 {
		rest = nil
	}
	if len(r.key) == 0 {
		s.task.Log.Warn("cannot take an incremental snapshot of a table without a key: set surrogate-key in the signal to one of its columns", "table", r.id())
		connect.Warn(s.task.Log, "%s", snapshotSkipped(r.id()))
		s.at.incremental = rest
		return nil
	}
	t, err := s.shape(ctx, own)
	if err != nil {
		return err
	}
	p := &piece{table: t, order: r.key, key: own.key, at: map[string]int{}, next: rest, read: time.Now()}
	if len(p.key) == 0 {
		p.key = p.order
	}
	limit := s.pieceLimit()
	last, err := s.fill(ctx, p, selectPiece(&r, this.Filter, len(now.After) > 0, limit), now.After)
	if errors.Is(err, errTooEarly) {
		return nil
	}
	if senseless(err) { // it is in the offset: every task would end here, before it reads the signal that stops it
		s.task.Log.Error("skipping a table that cannot be read as the signal requests", "table", r.id(), "error", err)
		connect.Warn(s.task.Log, "%s", snapshotSkipped(r.id()))
		s.at.incremental = rest
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading a chunk of %s: %w", r.id(), explain(err))
	}
	if len(now.After) == 0 {
		connect.Resolve(s.task.Log, snapshotSkipped(r.id()))
	}
	if s.pieceRows = 0; len(p.rows) == limit || p.full() {
		p.next, s.pieceRows = &incremental{Tables: now.Tables, After: last}, 2*len(p.rows)
	}
	s.piece = p
	return nil
}

func (s *source) pieceLimit() int {
	limit := int(s.task.Config.Int("incremental.snapshot.chunk.size"))
	if s.pieceRows > 0 {
		return min(limit, s.pieceRows)
	}
	return limit
}

// senseless reports whether the server refuses a query for what it says: its syntax, names, rights, values, functions or size. A parameter that is not given is a
// violation of the protocol to it, which is also what proxies call their troubles.
func senseless(err error) bool {
	answer, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (answer.Code == "08P01" && answer.Routine == "exec_bind_message" ||
		slices.ContainsFunc([]string{"0A", "21", "22", "3F", "42", "54", "P0"}, func(class string) bool { return strings.HasPrefix(answer.Code, class) }))
}

// selectPiece has the rows behind a key, in the order of keys.
func selectPiece(r *relation, filter string, behind bool, limit int) string {
	var names, values []string
	for i, name := range r.key {
		names, values = append(names, pgx.Identifier{name}.Sanitize()), append(values, fmt.Sprintf("$%d", i+1))
	}
	key, where := strings.Join(names, ", "), "true"
	if behind {
		where = "(" + key + ") > (" + strings.Join(values, ", ") + ")"
	}
	if filter != "" {
		where += " AND (" + filter + ")"
	}
	return fmt.Sprintf("%s WHERE %s ORDER BY %s LIMIT %d", selectAll(r, ", txid_current_snapshot()::text"), where, key, limit)
}

// errTooEarly says that a query did not see yet what the log already had.
var errTooEarly = errors.New("a transaction is in the WAL but not yet visible")

// fill reads the rows of a piece, and where the log is after that. The last column is what the query has seen. The answer is the last key.
func (s *source) fill(ctx context.Context, p *piece, query string, after []string) (last []string, err error) {
	values := make([][]byte, len(after))
	for i := range after {
		values[i] = []byte(after[i])
	}
	rows := s.db.PgConn().ExecParams(ctx, query, values, nil, nil, nil)
	var cells []debezium.Cell
	var text []byte
	var ends []int
	for err == nil && !p.full() && rows.NextRow() {
		values := rows.Values()
		if len(p.rows) == 0 {
			if p.seen, err = s.upToDate(string(values[len(values)-1])); err != nil {
				break
			}
		}
		cells, text, ends = scanRow(values[:len(values)-1], cells[:0], text[:0], ends[:0])
		var record connect.Record
		record, err = s.run.Row(p.table.Table, cells, debezium.FromSignal)
		last = keyTexts(p.table, p.order, cells)
		p.at[joined(keyTexts(p.table, p.key, cells))] = len(p.rows)
		p.rows, p.bytes = append(p.rows, record), p.bytes+len(text)
		if p.job != nil {
			p.cells = append(p.cells, slices.Clone(cells))
		}
	}
	if _, closed := rows.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return nil, err
	}
	p.until, err = endOfLog(ctx, s.db)
	return last, err
}

// upToDate takes what a query has seen, as txid_current_snapshot says it.
func (s *source) upToDate(text string) (*seen, error) {
	visible, err := newSeen(text + "@0/0")
	if err == nil && !s.recent.seenBy(visible) {
		err = errTooEarly
	}
	return visible, err
}

// endOfLog is the place behind everything that the server has to send. What is behind it can be seen already where synchronous_commit is off: then rows are newer than
// the changes around them, never older. The end of what is written, not flushed, would not do: nobody flushes it while nothing commits.
func endOfLog(ctx context.Context, db *pgx.Conn) (pglogrepl.LSN, error) {
	var text string
	if err := db.QueryRow(ctx, "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END::text").Scan(&text); err != nil {
		return 0, err
	}
	return pglogrepl.ParseLSN(text)
}

// keyTexts are the values of some columns.
func keyTexts(t *table, key []string, cells []debezium.Cell) (out []string) {
	for _, name := range key {
		if i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name }); i >= 0 && i < len(cells) {
			out = append(out, strings.Clone(cells[i].Text))
		}
	}
	return out
}

// joined is another text for other values.
func joined(values []string) string { return fmt.Sprintf("%q", values) }

// outdated leaves out what a change has touched, unless the query has seen its transaction: then the row is no older, and has the large values that an update lacks.
func (p *piece) outdated(txID uint32, t *table, c *change) {
	if p == nil || t.id() != p.table.id() || p.seen.has(txID) {
		return
	}
	for _, cells := range [][]debezium.Cell{c.Before, c.After} { // an update of the key has both
		if i, ok := p.at[joined(keyTexts(t, p.key, cells))]; ok && i < len(p.rows) {
			p.completeFrom(i, t, c)
			p.rows[i].Topic = ""
		}
	}
}

// passed adds the rows that wait, if the log was read up to lsn and they were read before.
func (s *source) passed(lsn pglogrepl.LSN) {
	if s.piece == nil || lsn < s.piece.until {
		return
	}
	if p := s.piece; p.job != nil {
		p.chunk.Rows = p.rows
		s.stream.out, s.piece = s.copies.Done(s.stream.out, p.job, p.chunk), nil
		return
	}
	rows := slices.DeleteFunc(s.piece.rows, func(r connect.Record) bool { return r.Topic == "" })
	s.copies.Stamp(rows)
	s.stream.out = append(s.stream.out, rows...)
	if s.at.incremental = s.piece.next; s.at.incremental == nil {
		s.task.Log.Info("the incremental snapshot is complete")
	}
	s.piece = nil
}
