package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// A statement must address exactly the row of its record. The database ensures that if the record's key is a unique key
// of the table and is compared exactly. Otherwise the layout is loose, and the sink looks at what the keys select.

// selected returns how many rows the keys of some rows select. It fails if one selects several, or another key.
func (d *dialect) selected(ctx context.Context, tx *sql.Tx, rows []*row) (int, error) {
	l := rows[0].layout
	wanted, found := map[string]bool{}, map[string]bool{}
	for _, r := range rows {
		wanted[l.textsOf(r.values)] = true
	}
	names, key := strings.Join(l.columns[:l.keys], ", "), make([]any, l.keys)
	for len(rows) > 0 {
		var args []any
		n := batchSize(d, len(rows), l.keys)
		for _, r := range rows[:n] {
			args = append(args, r.values[:l.keys]...)
		}
		seen := map[string]bool{}
		err := eachRow(ctx, tx, "SELECT "+names+" FROM "+l.table+d.byKeys(l, n), args, pointersTo(key), func() error {
			id := fmt.Sprintf("%q", key)
			if seen[id] {
				return fmt.Errorf("the key (%s) selects several rows of %s: it must be the table's whole key", names,
					l.table)
			}
			seen[id], found[id] = true, true
			if !wanted[l.textsOf(key)] {
				return errCollision(l)
			}
			return nil
		})
		rows = rows[n:]
		if err != nil {
			return 0, err
		}
	}
	return len(found), nil
}

func errCollision(l *layout) error {
	return fmt.Errorf("%s takes the key (%s) for that of another row: give these columns a binary NO PAD collation, "+
		"and check its other unique indexes", l.table, strings.Join(l.columns[:l.keys], ", "))
}

// textsOf joins the parts of a key that the table may compare inexactly.
func (l *layout) textsOf(key []any) string {
	var b []byte
	for i, c := range l.stored[:l.keys] {
		if c.inexact && c.kind == texts {
			part := text(key[i])
			if c.base == "char" || c.base == "character" { // their padding is no part of the value
				part = strings.TrimRight(part, " ")
			}
			b = fmt.Appendf(b, "%q", part)
		}
	}
	return string(b)
}

// checkBefore runs before rows of one layout are deleted, updated or upserted.
func (d *dialect) checkBefore(ctx context.Context, tx *sql.Tx, rows []*row) error {
	if !rows[0].layout.loose {
		return nil
	}
	_, err := d.selected(ctx, tx, rows)
	return err
}

// checkUpserted fails if an upsert has changed another row in place of inserting one.
func (d *dialect) checkUpserted(ctx context.Context, tx *sql.Tx, rows []*row) error {
	if !rows[0].layout.loose {
		return nil
	}
	n, err := d.selected(ctx, tx, rows)
	if err == nil && n != len(rows) {
		err = errCollision(rows[0].layout)
	}
	return err
}

// errUnavailable is for a new row whose record lacks a value.
func errUnavailable(l *layout) error {
	return errors.New("the event lacks the unchanged TOAST value of " +
		strings.Join(l.columns[len(l.columns)-l.kept:], ", ") +
		", and " + l.table + " has no row to keep it from: set REPLICA IDENTITY FULL at the source, and copy the row")
}

// blameColumn adds the column to an error of PostgreSQL about a value, since the server often does not name it.
func (s *sink) blameColumn(ctx context.Context, r *row, err error) error {
	if code, class := s.dialect.code(err); s.dialect != postgres || code != "" && class != "22" {
		return err
	}
	for i, c := range r.layout.stored {
		cast := c.declared
		if c.base == "money" && !c.array { // describe adds its scale
			cast = c.base
		}
		_, refused := s.db.ExecContext(ctx, "SELECT $1::"+cast, r.values[i])
		if refused != nil && !s.dialect.transient(refused) {
			return fmt.Errorf("the column %s: %w", r.layout.columns[i], err)
		}
	}
	return err
}
