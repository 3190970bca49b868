package sql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// column is one that rows are written to.
type column struct {
	name   string // of the field, and then of the column
	schema *connect.Schema
}

// tables knows the columns of the tables that the sink writes to, and makes what is missing if it may. Changes of tables are never part of a transaction with
// rows: MySQL has no such thing.
type tables struct {
	db             *sql.DB
	dialect        *dialect
	create, evolve bool
	known          map[string]*storedTable
	fold           func(string) string // the name of a new column
	// written are the columns of each table that the last layout for whole rows had.
	written map[string][]string
}

// nameMax is where PostgreSQL cuts names without an error, in bytes.
const nameMax = 63

// fit returns the table's columns for the given ones, of which the first are the key, and creates what is missing.
// captured says that they are those of another table.
func (t *tables) fit(ctx context.Context, table string, columns []column, keys int, captured bool) ([]*storedColumn, error) {
	names := strings.Split(table, ".")
	for _, c := range columns {
		names = append(names, c.name)
	}
	if i := slices.IndexFunc(names, func(name string) bool { return len(name) > nameMax }); i >= 0 && t.dialect == postgres {
		return nil, fmt.Errorf("the name %s is longer than PostgreSQL's %d bytes: rename it with a transform", names[i], nameMax)
	}
	stored, missing := t.match(table, columns)
	if len(missing) == 0 {
		return stored, nil
	}
	if err := t.look(ctx, table); err != nil {
		return nil, err
	}
	if stored, missing = t.match(table, columns); len(missing) == 0 {
		return stored, nil
	}
	statements, err := t.change(table, columns, missing, keys)
	if err == nil && t.known[table] != nil {
		err = t.checkEvolution(table, stored, missing[0].name, keys, captured)
	}
	if err != nil {
		return nil, err
	}
	failed := fmt.Errorf("%s has no column for the field %s", table, missing[0].name)
	for _, s := range statements {
		if _, err := t.db.ExecContext(ctx, t.withoutPadding(ctx, s)); err != nil {
			failed = fmt.Errorf("%s: %w", s, err)
		}
	}
	// Another task may have been faster: what counts is what is there now.
	if err := t.look(ctx, table); err != nil {
		return nil, err
	}
	if stored, missing = t.match(table, columns); len(missing) > 0 {
		return nil, t.dialect.passing(failed)
	}
	return stored, nil
}

// checkEvolution refuses to add a column that existing rows need a value in: a part of the key, or a renamed one.
func (t *tables) checkEvolution(table string, stored []*storedColumn, added string, keys int, captured bool) error {
	if slices.Contains(stored[:keys], nil) {
		return fmt.Errorf("%s has no column for the key field %s: change its key as at the source", table, added)
	}
	last, known := t.written[table]
	for _, c := range t.known[table].columns {
		if captured && !slices.Contains(stored, c) && (slices.Contains(last, c.name) || !known && !c.filled) {
			return fmt.Errorf("records for %s have the new field %s and lack %s, which may have been renamed: "+
				"rename the column, or add the new one yourself", table, added, c.name)
		}
	}
	return nil
}

// withoutPadding gives the key columns of a new MySQL table a collation in which trailing spaces count.
func (t *tables) withoutPadding(ctx context.Context, statement string) string {
	var collation string
	if t.dialect != mariadb || t.db.QueryRowContext(ctx, `SELECT collation_name FROM information_schema.collations
		WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')`).Scan(&collation) != nil {
		return statement // checkUpserted finds keys that collide
	}
	return strings.ReplaceAll(statement, exactText, strings.Replace(exactText, "utf8mb4_bin", collation, 1))
}

// there says whether there is a table to delete from.
func (t *tables) there(ctx context.Context, table string) (bool, error) {
	if t.known[table] == nil {
		if err := t.look(ctx, table); err != nil {
			return false, err
		}
	}
	return t.known[table] != nil, nil
}

func (t *tables) look(ctx context.Context, table string) error {
	stored, err := t.dialect.describe(ctx, t.db, table)
	if err != nil {
		return fmt.Errorf("reading the columns of %s: %w", table, err)
	}
	t.known[table] = stored
	return nil
}

// match has nil for each column that is missing. No two fields get the same column.
func (t *tables) match(table string, columns []column) (stored []*storedColumn, missing []column) {
	stored = make([]*storedColumn, len(columns))
	for i, c := range columns {
		found := cmp.Or(t.known[table], &storedTable{}).column(c.name)
		if found == nil || found.name != c.name && (slices.Contains(stored, found) ||
			slices.ContainsFunc(columns, func(other column) bool { return other.name == found.name })) {
			missing = append(missing, c)
		} else {
			stored[i] = found
		}
	}
	return stored, missing
}

// change answers the statements that make what is missing. Only columns of the key are NOT NULL: a field that later records do not have must not stop them.
func (t *tables) change(table string, columns, missing []column, keys int) ([]string, error) {
	d, name := t.dialect, t.dialect.identifier(table)
	fresh := t.known[table] == nil
	if fresh && !t.create {
		return nil, fmt.Errorf("there is no table %s, and auto.create is off: create it, or set auto.create=true", table)
	}
	if !fresh && !t.evolve {
		return nil, fmt.Errorf("the table %s has no column for the field %s, and auto.evolve is off: add it, set auto.evolve=true, or exclude the field with fields.whitelist", table, missing[0].name)
	}
	definitions := make([]string, len(missing))
	for i, c := range missing {
		kind, err := d.column(c.schema, fresh && i < keys)
		if err != nil {
			return nil, fmt.Errorf("the field %s: %w", c.name, err)
		}
		definitions[i] = d.quoted(t.fold(c.name)) + " " + kind
	}
	if !fresh {
		for i, definition := range definitions {
			definitions[i] = "ALTER TABLE " + name + " ADD COLUMN " + definition
		}
		return definitions, nil
	}
	if keys > 0 {
		primary := make([]string, keys)
		for i := range primary {
			definitions[i] += " NOT NULL"
			primary[i] = d.quoted(t.fold(columns[i].name))
		}
		definitions = append(definitions, "PRIMARY KEY ("+strings.Join(primary, ", ")+")")
	}
	return []string{"CREATE TABLE " + name + " (" + strings.Join(definitions, ", ") + ")"}, nil
}

// column is the type of a column that the sink makes.
func (d *dialect) column(s *connect.Schema, key bool) (string, error) {
	k := kindOf(s)
	if k == arrays {
		if element, err := d.column(s.Element, false); d.arrays && err == nil {
			return element + "[]", nil
		}
		k = documents
	}
	name, ok := d.columns[k]
	if short := d.keys[k]; key && short != "" {
		name = short
	}
	if !ok {
		return "", fmt.Errorf("no column type for %s in %s", s.Type, d.name)
	}
	scale := s.Parameters["scale"]
	if _, err := strconv.ParseUint(scale, 10, 16); err != nil { // whoever writes a record chooses it
		scale = "30"
	}
	return strings.Replace(name, "$scale", scale, 1), nil
}
