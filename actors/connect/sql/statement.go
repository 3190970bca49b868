package sql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// step is what one statement or a few do: rows of one table that go, and then rows that come. It is the same as doing all its rows one by one, unless a unique
// column that is not the key changes hands between them; that fails, and then smaller steps succeed (sink.bisect).
type step struct {
	gone, come []*row      // nil in come is a row that a later one has replaced
	shape      string      // of the layout of those that come, "" if there are none
	key        []string    // the key columns of all its rows
	clears     *layout     // first all rows of its table go; nil: they do not
	at         map[any]int // where in come the row with an identity is
}

// steps puts rows together that can be written at once, in an order that ends as theirs does.
func steps(rows []*row, mode string) []*step {
	var all []*step
	last := map[string]*step{} // by table
	for _, r := range rows {
		s := last[r.layout.table]
		if s == nil || !s.takes(r, mode) {
			s = &step{at: map[any]int{}, key: r.layout.columns[:r.layout.keys]}
			all, last[r.layout.table] = append(all, s), s
		}
		s.add(r, mode)
	}
	return all
}

func (s *step) takes(r *row, mode string) bool {
	if r.all || !slices.Equal(s.key, r.layout.columns[:r.layout.keys]) {
		return false
	}
	if r.gone {
		return s.shape == "" || mode == upsert
	}
	return s.shape == "" || s.shape == r.layout.shape
}

func (s *step) add(r *row, mode string) {
	if r.all {
		s.clears = r.layout
		return
	}
	if mode == upsert {
		key := identity(r.values[:r.layout.keys])
		if i, again := s.at[key]; again {
			s.come[i] = nil
		}
		s.at[key] = len(s.come)
		if r.gone {
			delete(s.at, key)
		}
	}
	if r.gone {
		s.gone = append(s.gone, r)
		return
	}
	s.come, s.shape = append(s.come, r), r.layout.shape
}

// identity is the same for equal keys only.
func identity(key []any) any {
	switch key[0].(type) {
	case []byte, []any: // no keys of a map
	default:
		if len(key) == 1 {
			return key[0]
		}
	}
	return fmt.Sprintf("%#v", key)
}

// The values of insert.mode.
const (
	insert = "insert"
	upsert = "upsert"
	update = "update"
)

// rowsMax bounds the rows of one statement, so that databases need not plan for longer than they write.
const rowsMax = 1000

// write carries out a step.
func (s *step) write(ctx context.Context, tx *sql.Tx, d *dialect, mode string) error {
	if s.clears != nil {
		if _, err := tx.ExecContext(ctx, "DELETE FROM "+s.clears.table); err != nil {
			return err
		}
	}
	if len(s.gone) > 0 {
		if err := d.checkBefore(ctx, tx, s.gone); err != nil {
			return err
		}
		if err := batches(ctx, tx, d, s.gone, len(s.key), d.remove); err != nil {
			return err
		}
	}
	come := slices.DeleteFunc(s.come, func(r *row) bool { return r == nil })
	if len(come) == 0 {
		return nil
	}
	if mode == update || come[0].layout.kept > 0 {
		return d.updateEach(ctx, tx, come, mode == upsert)
	}
	statement := func(l *layout, rows int) string { return d.insert(l, rows, mode == upsert) }
	if err := batches(ctx, tx, d, come, len(come[0].layout.columns), statement); err != nil || mode != upsert {
		return err
	}
	return d.checkUpserted(ctx, tx, come)
}

// updateEach updates rows of one layout. With required, all of them must exist.
func (d *dialect) updateEach(ctx context.Context, tx *sql.Tx, rows []*row, required bool) error {
	l := rows[0].layout
	if l.loose || required {
		if n, err := d.selected(ctx, tx, rows); err != nil {
			return err
		} else if required && n < len(rows) {
			return errUnavailable(l)
		}
	}
	statement, others := d.update(l), len(l.replaced())
	for i := 0; i < len(rows) && others > 0; i++ {
		args := slices.Concat(rows[i].values[l.keys:l.keys+others], rows[i].values[:l.keys])
		if _, err := tx.ExecContext(ctx, statement, args...); err != nil {
			return err
		}
	}
	return nil
}

func batchSize(d *dialect, rows, width int) int {
	n := 1
	for 2*n <= min(rows, rowsMax, d.parametersMax/width) {
		n *= 2
	}
	return n
}

// batches writes the first width values of each row. The number of rows in a statement is a power of two, so that there are few statements to prepare.
func batches(ctx context.Context, tx *sql.Tx, d *dialect, rows []*row, width int, statement func(l *layout, rows int) string) error {
	for len(rows) > 0 {
		n := batchSize(d, len(rows), width)
		args := make([]any, 0, n*width)
		for _, r := range rows[:n] {
			args = append(args, r.values[:width]...)
		}
		if _, err := tx.ExecContext(ctx, statement(rows[0].layout, n), args...); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

func (d *dialect) insert(l *layout, rows int, replace bool) string {
	var b strings.Builder
	b.WriteString("INSERT INTO " + l.table + " (" + strings.Join(l.columns, ", ") + ") VALUES ")
	d.tuples(&b, rows, len(l.columns))
	if replace {
		b.WriteString(d.replace(l.columns[:l.keys], l.replaced()))
	}
	return b.String()
}

// remove deletes rows by their keys.
func (d *dialect) remove(l *layout, rows int) string {
	return "DELETE FROM " + l.table + d.byKeys(l, rows)
}

// byKeys is the WHERE clause for the keys of some rows.
func (d *dialect) byKeys(l *layout, rows int) string {
	var b strings.Builder
	b.WriteString(" WHERE ")
	if l.keys == 1 {
		b.WriteString(l.columns[0] + " IN ")
		d.tuple(&b, 0, rows)
		return b.String()
	}
	for i := range rows {
		if i > 0 {
			b.WriteString(" OR ")
		}
		b.WriteString("(" + d.equal(l, i*l.keys) + ")")
	}
	return b.String()
}

func (d *dialect) update(l *layout) string {
	others := l.replaced()
	n := 0
	return "UPDATE " + l.table + " SET " + assignments(others, func(string) string { n++; return d.parameter(n - 1) }) + " WHERE " + d.equal(l, len(others))
}

// equal compares the key with parameters from the given one on.
func (d *dialect) equal(l *layout, from int) string {
	parts := make([]string, l.keys)
	for i := range parts {
		parts[i] = l.columns[i] + " = " + d.parameter(from+i)
	}
	return strings.Join(parts, " AND ")
}

// tuples writes (?, ?), (?, ?).
func (d *dialect) tuples(b *strings.Builder, rows, width int) {
	for i := range rows {
		if i > 0 {
			b.WriteString(", ")
		}
		d.tuple(b, i*width, width)
	}
}

func (d *dialect) tuple(b *strings.Builder, from, width int) {
	b.WriteByte('(')
	for i := range width {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(d.parameter(from + i))
	}
	b.WriteByte(')')
}

// parameter is how a statement refers to one, from 0 on.
func (d *dialect) parameter(i int) string {
	if !d.numbered {
		return "?"
	}
	return "$" + strconv.Itoa(i+1)
}
