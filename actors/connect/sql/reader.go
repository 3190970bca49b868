package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// reader reads one table, or the rows of the query.
type reader struct {
	dialect   *dialect
	table     string // as schema.name; "" for the query
	from      string // what stands behind FROM
	topic     string
	partition connect.Position
	mode      string
	idName    string   // incrementing.column.name
	atNames   []string // timestamp.column.name
	delay     time.Duration
	suffix    string
	style     style

	log                     *slog.Logger
	checksNulls, zeroIsNull bool
	warned                  map[string]bool // by column

	mark    mark // behind the last record that was handed on
	due     time.Time
	heading *heading
	id, at  []int     // where in heading the columns are that the mode needs: at most one for id
	rows    *sql.Rows // of the query that runs; nil: none does
	cancel  func()
	held    *found // the row that was read last: what it is worth as an offset depends on the next one
}

// mark is a place in a table. Source: io.confluent.connect.jdbc.source.TimestampIncrementingOffset.
type mark struct {
	at time.Time // zero: before all
	id int64
	// numbered says that there is an id.
	numbered bool
}

// found is a row.
type found struct {
	value *connect.Struct
	mark  mark
}

func newReader(d *dialect, task connect.SourceTask, table string) *reader {
	config := task.Config
	zone, _ := connect.ParseZone(config.Text("db.timezone")) // checked
	r := &reader{
		dialect: d, table: table, from: d.identifier(table), topic: config.Text("topic.prefix") + table[strings.LastIndex(table, ".")+1:], mode: config.Text("mode"),
		idName:  strings.Join(columnsFor(config, table, "incrementing.column.mapping", "incrementing.column.name"), ","),
		atNames: columnsFor(config, table, "timestamp.columns.mapping", "timestamp.column.name"),
		log:     task.Log, checksNulls: config.Bool("validate.non.null") && table != "", zeroIsNull: zeroDatesAreNull(config),
		warned: map[string]bool{}, delay: config.Millis("timestamp.delay.interval.ms"),
		suffix: config.Text("query.suffix"), style: style{zone, config.Text("numeric.mapping"), config.Text("timestamp.granularity")},
		partition: connect.Position{"protocol": "1", "table": table},
	}
	if table == "" {
		r.from, r.partition = "("+config.Text("query")+") AS query", connect.Position{"query": "query"}
	}
	if initial := config.Int("timestamp.initial"); initial < 0 {
		r.mark.at = time.Now()
	} else if initial > 0 {
		r.mark.at = time.UnixMilli(initial)
	}
	if kept := task.Offset(r.partition); kept != nil {
		r.mark = markOf(kept)
	}
	return r
}

func markOf(p connect.Position) (m mark) {
	number := func(name string) (int64, bool) {
		n, err := strconv.ParseInt(fmt.Sprint(p[name]), 10, 64)
		return n, err == nil
	}
	if ms, ok := number("timestamp"); ok {
		m.at = time.UnixMilli(ms).UTC()
		if nanos, ok := number("timestamp_nanos"); ok { // of the second
			m.at = time.Unix(m.at.Unix(), nanos).UTC()
		}
	}
	m.id, m.numbered = number("incrementing")
	return m
}

func (m mark) position() connect.Position {
	p := connect.Position{}
	if !m.at.IsZero() {
		p["timestamp"], p["timestamp_nanos"] = m.at.UnixMilli(), int64(m.at.Nanosecond())
	}
	if m.numbered {
		p["incrementing"] = m.id
	}
	return p
}

// read answers up to limit records. At the end of the rows there are fewer, and the reader is closed.
func (r *reader) read(ctx context.Context, db *sql.DB, limit int) ([]connect.Record, error) {
	if r.rows == nil {
		if err := r.open(ctx, db); err != nil {
			return nil, err
		}
	}
	defer context.AfterFunc(ctx, r.cancel)()
	var records []connect.Record
	mark := r.mark
	hand := func(next *found) {
		if r.held != nil {
			// Of rows with the same time only the last one is a place to go on behind: between them others could be left out.
			if r.mode != timestamp || next == nil || !next.mark.at.Equal(r.held.mark.at) {
				mark = r.held.mark
			}
			records = append(records, r.record(r.held.value, mark))
		}
		r.held = next
	}
	for len(records) < limit {
		if !r.rows.Next() {
			if err := r.rows.Err(); err != nil {
				return nil, err
			}
			hand(nil)
			r.close()
			break
		}
		next, err := r.scan()
		if err != nil {
			return nil, err
		}
		hand(next)
	}
	r.mark = mark
	return records, nil
}

func (r *reader) record(value *connect.Struct, m mark) connect.Record {
	record := connect.Record{Topic: r.topic, Partition: connect.NoPartition, Value: connect.Data{Schema: value.Schema, Value: value}}
	if position := m.position(); r.mode != bulk && len(position) > 0 {
		record.SourcePartition, record.SourceOffset = r.partition, position
	}
	return record
}

func (r *reader) close() {
	if r.rows != nil {
		r.cancel()
		r.rows.Close()
	}
	r.rows, r.held = nil, nil
}

// open asks for the rows behind the mark.
func (r *reader) open(ctx context.Context, db *sql.DB) error {
	required, err := r.required(ctx, db)
	if err != nil {
		return err
	}
	if r.heading == nil {
		rows, err := db.QueryContext(ctx, "SELECT * FROM "+r.from+" WHERE 1 = 0")
		if err != nil {
			return err
		}
		err = r.look(rows, required)
		if rows.Close(); err != nil {
			return err
		}
	}
	now := time.Now()
	if r.dialect.now != "" {
		var v any
		if err = db.QueryRowContext(ctx, r.dialect.now).Scan(&v); err == nil {
			v, err = new(reading).moment(v)
		}
		if now, _ = v.(time.Time); err != nil {
			return err
		}
	}
	query, args := r.query(now.Truncate(time.Second).Add(-r.delay))
	// The rows may be read by more than one Poll.
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	rows, err := r.dialect.exactQuery(life, db, query, args)
	if err == nil {
		r.rows, r.cancel = rows, cancel
		return r.look(rows, required)
	}
	cancel()
	return err
}

// exactQuery prepares the query for MySQL, whose text protocol rounds FLOAT to six digits.
func (d *dialect) exactQuery(ctx context.Context, db *sql.DB, query string, args []any) (*sql.Rows, error) {
	if d != mariadb {
		return db.QueryContext(ctx, query, args...)
	}
	statement, err := db.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer statement.Close() // it lasts as long as its rows
	return statement.QueryContext(ctx, args...)
}

// required are the columns that are never null. Of a query it is not known.
func (r *reader) required(ctx context.Context, db *sql.DB) (names []string, err error) {
	if r.table == "" {
		return nil, nil
	}
	schema, name, ok := strings.Cut(r.table, ".")
	if !ok {
		schema, name = "", r.table
	}
	if r.dialect == postgres && r.heading == nil {
		var hidden bool
		if err := db.QueryRowContext(ctx, "SELECT row_security_active($1::text)", r.from).Scan(&hidden); err != nil {
			return nil, err
		} else if hidden {
			connect.Warn(r.log, "row-level security may hide rows of %s from connection.user", r.table)
		}
	}
	rows, err := db.QueryContext(ctx, r.dialect.required, schema, name)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, rows.Err()
}

// look keeps the heading, and so the schema, while the columns are the same.
func (r *reader) look(rows *sql.Rows, required []string) error {
	types, err := rows.ColumnTypes()
	if err != nil {
		return err
	}
	h := r.dialect.heading(r.table[strings.LastIndex(r.table, ".")+1:], types, required, r.style)
	for i, c := range h.columns {
		if r.zeroIsNull && (c.kind == dates || c.kind == timestamps) {
			h.schema.Fields[i].Schema = h.schema.Fields[i].Schema.OrNull()
		}
	}
	if r.heading != nil && slices.Equal(h.columns, r.heading.columns) {
		return nil
	}
	r.heading, r.id, r.at = nil, nil, nil // a heading without the columns of the mode would have all rows asked for
	if err := h.schema.CheckNames(); err != nil {
		return fmt.Errorf("%w: rename one of these query columns with AS", err)
	}
	if r.mode == incrementing || r.mode == both {
		if r.id, err = h.find("incrementing.column.name", r.idName); err != nil {
			return err
		}
	}
	if r.mode == timestamp || r.mode == both {
		if len(r.atNames) == 0 {
			return errors.New("timestamp.columns.mapping has no entry for this table")
		}
		if r.at, err = h.find("timestamp.column.name", r.atNames...); err != nil {
			return err
		}
	}
	for _, i := range r.at {
		if c := h.columns[i]; c.kind != timestamps && c.kind != dates { // its rows would leave no mark
			return fmt.Errorf("column %s (timestamp.column.name) must be of type TIMESTAMP, DATETIME or DATE", c.name)
		}
	}
	for _, at := range [][]int{r.id, r.at} {
		if r.checksNulls && len(at) > 0 && !slices.ContainsFunc(at, func(i int) bool { return !h.columns[i].optional }) {
			connect.Warn(r.log, "the column %s of %s allows NULL, and such rows are not read", h.columns[at[0]].name, r.table)
		}
	}
	r.heading = h
	return nil
}

// query asks for what is behind the mark, and before end.
func (r *reader) query(end time.Time) (string, []any) {
	var args []any
	parameter := func(v any) string {
		args = append(args, v)
		return r.dialect.parameter(len(args) - 1)
	}
	where, order := r.behind(end, parameter)
	if r.mode != timestamp || !limits.MatchString(r.suffix) {
		return strings.TrimSpace("SELECT * FROM " + r.from + where + order + " " + r.suffix), args
	}
	// A limit must not end between rows with the same time: the next query begins behind all of them. So it says which time is the last.
	at, _, _ := r.changed()
	again, _ := r.behind(end, parameter)
	last := "SELECT MAX(t) FROM (SELECT " + at + " AS t FROM " + r.from + again + order + " " + r.suffix + ") AS limited"
	return "SELECT * FROM " + r.from + where + " AND " + at + " <= (" + last + ")" + order, args
}

var limits = regexp.MustCompile(`(?i)^\s*(LIMIT|FETCH)\b`)

// behind are the clauses WHERE and ORDER BY for what is behind the mark, "" where there is none. Rows with a time from end on wait: a second has to be over before
// no more rows of it can come, and databases may keep whole seconds.
func (r *reader) behind(end time.Time, parameter func(any) string) (where, orderBy string) {
	var conditions, order []string
	id := ""
	if len(r.id) > 0 {
		id = r.dialect.quoted(r.heading.columns[r.id[0]].name)
	}
	if len(r.at) > 0 {
		at, indexed, stored := r.changed()
		if at != indexed && !r.mark.at.IsZero() { // true of all that is asked for, however it is written
			conditions = append(conditions, indexed+" > "+parameter(stored(r.mark.at.AddDate(0, 0, -2))))
		}
		if wall := r.heading.columns[r.at[0]].wall; wall != nil {
			end = settled(end.In(wall))
		}
		conditions, order = append(conditions, at+" < "+parameter(stored(end))), append(order, at)
		switch {
		case r.mode == both && r.mark.numbered:
			from := stored(r.mark.at)
			conditions = append(conditions, fmt.Sprintf("(%s > %s OR %s = %s AND %s > %s)", at, parameter(from), at, parameter(from), id, parameter(r.mark.id)))
		case !r.mark.at.IsZero():
			conditions = append(conditions, at+" > "+parameter(stored(r.mark.at)))
		}
	}
	if r.mode == incrementing && r.mark.numbered {
		conditions = append(conditions, id+" > "+parameter(r.mark.id))
	}
	if id != "" && r.heading.columns[r.id[0]].optional {
		conditions = append(conditions, id+" IS NOT NULL")
	}
	if id != "" {
		order = append(order, id)
	}
	if len(conditions) > 0 {
		where = " WHERE " + strings.Join(conditions, " AND ")
	}
	if len(order) > 0 {
		orderBy = " ORDER BY " + strings.Join(order, ", ")
	}
	return where, orderBy
}

// settled is t, unless the clocks of its zone show that time twice, since they are put back: then it is where the first time begins. Rows of the second time would be
// behind the mark that those of the first have left.
func settled(t time.Time) time.Time {
	start, end := t.ZoneBounds()
	for _, change := range []time.Time{start, end} {
		_, before := change.Add(-time.Second).Zone()
		_, after := change.Zone()
		if back := time.Duration(before-after) * time.Second; !t.Before(change.Add(-back)) && t.Before(change.Add(back)) {
			return change.Add(-back)
		}
	}
	return t
}

// changed is the expression for when a row was changed last, the same as an index would have it, and how times are to be compared with it.
func (r *reader) changed() (expression, indexed string, stored func(time.Time) any) {
	var names []string
	for _, i := range r.at {
		names = append(names, r.dialect.quoted(r.heading.columns[i].name))
	}
	expression = names[0]
	if len(names) > 1 {
		expression = "COALESCE(" + strings.Join(names, ", ") + ")"
	}
	if indexed = expression; r.dialect.sorted != nil {
		expression = r.dialect.sorted(expression)
	}
	wall := r.heading.columns[r.at[0]].wall
	return expression, indexed, func(t time.Time) any {
		if t = t.UTC(); wall != nil {
			t = showing(t.In(wall), time.UTC)
		}
		v, _ := r.dialect.bind(t) // what came out of the database goes in
		return v
	}
}

func (r *reader) scan() (*found, error) {
	columns := r.heading.columns
	values, into := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		into[i] = &values[i]
	}
	if err := r.rows.Scan(into...); err != nil {
		return nil, err
	}
	f := &found{value: &connect.Struct{Schema: r.heading.schema, Values: values}}
	for _, i := range r.id {
		n, err := strconv.ParseInt(text(values[i]), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("column %s (incrementing.column.name): %w", columns[i].name, err)
		}
		f.mark.id, f.mark.numbered = n, true
	}
	for _, i := range r.at {
		v := values[i]
		if t, ok := v.(time.Time); ok && columns[i].wall != nil { // queries compare what clocks show, whatever zone is written behind it
			v = showing(t, time.UTC)
		}
		v, _ = columns[i].value(v) // its error follows
		if t, ok := columns[i].instant(v); ok {
			f.mark.at = t
			break
		}
	}
	for i, c := range columns {
		v, err := c.value(values[i])
		if loss := c.loss(values[i], v); loss != "" && !r.warned[c.name] {
			r.warned[c.name] = true
			connect.Warn(r.log, "the column %s of %s: %s", c.name, cmp.Or(r.table, "the query"), loss)
		}
		if err != nil && (err != errZeroDate || !r.zeroIsNull) {
			return nil, fmt.Errorf("the column %s: %w", c.name, err)
		}
		values[i] = v
	}
	return f, nil
}
