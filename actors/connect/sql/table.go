package sql

import (
	"context"
	"database/sql"
	"fmt"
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
	known          map[string]map[string]string // table → column in lower case → column
}

// fit answers the names that columns have in the table, of which the first ones are its key, and makes the table or its columns if they are not there.
func (t *tables) fit(ctx context.Context, table string, columns []column, keys int) ([]string, error) {
	names, missing := t.match(table, columns)
	if names != nil {
		return names, nil
	}
	if err := t.look(ctx, table); err != nil {
		return nil, err
	}
	if names, missing = t.match(table, columns); names != nil {
		return names, nil
	}
	statements, err := t.change(table, columns, missing, keys)
	if err != nil {
		return nil, err
	}
	var failed error
	for _, s := range statements {
		if _, err := t.db.ExecContext(ctx, s); err != nil {
			failed = fmt.Errorf("%s: %w", s, err)
		}
	}
	// Another task may have been faster: what counts is what is there now.
	if err := t.look(ctx, table); err != nil {
		return nil, err
	}
	if names, _ = t.match(table, columns); names == nil {
		return nil, t.dialect.passing(failed)
	}
	return names, nil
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
	names, err := t.dialect.names(ctx, t.db, table)
	if err != nil {
		return fmt.Errorf("reading the columns of %s: %w", table, err)
	}
	delete(t.known, table)
	if len(names) == 0 {
		return nil
	}
	t.known[table] = map[string]string{}
	for _, name := range names {
		t.known[table][strings.ToLower(name)] = name
	}
	return nil
}

// match is nil if something is missing.
func (t *tables) match(table string, columns []column) (names []string, missing []column) {
	names = make([]string, len(columns))
	for i, c := range columns {
		name, ok := t.known[table][strings.ToLower(c.name)]
		if !ok {
			missing = append(missing, c)
		}
		names[i] = name
	}
	if len(missing) > 0 {
		return nil, missing
	}
	return names, nil
}

// change answers the statements that make what is missing. Only columns of the key are NOT NULL: a field that later records do not have must not stop them.
func (t *tables) change(table string, columns, missing []column, keys int) ([]string, error) {
	d, name := t.dialect, t.dialect.identifier(table)
	fresh := t.known[table] == nil
	if fresh && !t.create {
		return nil, fmt.Errorf("there is no table %s, and auto.create is off: create it, or set auto.create=true", table)
	}
	if !fresh && !t.evolve {
		return nil, fmt.Errorf("the table %s has no column for the field %s, and auto.evolve is off: add it, set auto.evolve=true, or leave the field out by fields.whitelist", table, missing[0].name)
	}
	definitions := make([]string, len(missing))
	for i, c := range missing {
		kind, err := d.column(c.schema, fresh && i < keys)
		if err != nil {
			return nil, fmt.Errorf("the field %s: %w", c.name, err)
		}
		definitions[i] = d.quoted(c.name) + " " + kind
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
			primary[i] = d.quoted(columns[i].name)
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
		return "", fmt.Errorf("there is no column for the type %s in %s", s.Type, d.name)
	}
	scale := s.Parameters["scale"]
	if _, err := strconv.ParseUint(scale, 10, 16); err != nil { // whoever writes a record chooses it
		scale = "30"
	}
	return strings.Replace(name, "$scale", scale, 1), nil
}
