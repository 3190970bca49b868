package sql

import (
	"context"
	"database/sql"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// dialect is what differs between databases. Each has a file of its own, with one table of its types.
type dialect struct {
	name  string // as messages call it
	quote string // around identifiers, and doubled inside them
	// numbered has parameters as $1, $2, …, not as ?.
	numbered      bool
	parametersMax int // of one statement
	isolation     sql.IsolationLevel

	// columns are the types of the columns that the sink makes; keys are those that must be others in a primary key. arrays says that there are columns of arrays.
	columns, keys map[kind]string
	arrays        bool
	// exact is the type of short text that is compared byte by byte.
	exact string
	// locking ends a SELECT whose rows nobody else may change before the transaction ends.
	locking string
	// replace ends an INSERT whose rows take the place of those with the same key. The names are quoted.
	replace func(keys, others []string) string
	// bind makes of a value, never nil, what the driver stores exactly, or says why the database cannot.
	bind func(value any) (any, error)

	// types are the columns that the source reads, by the driver's names of their types; all others are texts. What is in wall is read off a clock on the wall,
	// without a zone.
	types map[string]kind
	wall  []string
	// sorted makes of an expression for a time one that compares with what bind makes of times; nil: all do.
	sorted func(expression string) string
	// tables lists schema, name and whether it is a view; required the columns of a table (schema and name are parameters) that are never null; now asks for
	// the time, "" if the clock of this machine is that of the database.
	tables, required, now string
	catalog               catalogQueries

	// code is the error code of the server, and its class; "" if the error is of another kind. faults knows codes and classes, all others are onTask.
	code   func(error) (code, class string)
	faults map[string]blame
	absent string // the code of: there is no such table
}

// blame is what has to change before a statement can succeed.
type blame uint8

const (
	onTask   blame = iota // the configuration or the database
	onMoment              // nothing: it may pass by itself
	onRecord              // a row of the statement; or the connection is gone, which the next statement will tell
)

func (d *dialect) blame(err error) blame {
	code, class := d.code(err)
	if code == "" {
		return onRecord
	}
	if b, ok := d.faults[code]; ok {
		return b
	}
	return d.faults[class]
}

// passing marks an error of a statement that has nothing of a record's in it, unless only another configuration helps.
func (d *dialect) passing(err error) error {
	if err == nil || !d.transient(err) {
		return err
	}
	return connect.Retriable(err)
}

// identifier quotes the name of a table; its parts are divided by dots, as in schema.table.
func (d *dialect) identifier(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = d.quoted(part)
	}
	return strings.Join(parts, ".")
}

func (d *dialect) quoted(name string) string {
	return d.quote + strings.ReplaceAll(name, d.quote, d.quote+d.quote) + d.quote
}

// names are the columns of a table as the database writes them; none if there is no such table.
func (d *dialect) names(ctx context.Context, db *sql.DB, table string) ([]string, error) {
	rows, err := db.QueryContext(ctx, "SELECT * FROM "+d.identifier(table)+" WHERE 1 = 0")
	if err != nil {
		if code, _ := d.code(err); code == d.absent {
			return nil, nil
		}
		return nil, d.passing(err)
	}
	defer rows.Close()
	return rows.Columns()
}

// onConflict is replace for the databases that share it.
func onConflict(keys, others []string) string {
	clause := " ON CONFLICT (" + strings.Join(keys, ", ") + ") DO "
	if len(others) == 0 {
		return clause + "NOTHING"
	}
	return clause + "UPDATE SET " + assignments(others, func(c string) string { return "EXCLUDED." + c })
}

func assignments(columns []string, value func(column string) string) string {
	sets := make([]string, len(columns))
	for i, c := range columns {
		sets[i] = c + " = " + value(c)
	}
	return strings.Join(sets, ", ")
}
