package postgres

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// column is one of a table as the catalog has it.
type column struct {
	name       string
	oid        uint32 // of its type
	modifier   int32  // of its type, as atttypmod; -1: none
	optional   bool
	generated  bool
	expression string // that makes its default; "": none
}

// relation is a table as the catalog has it.
type relation struct {
	schema, name string
	columns      []column
	key          []string // columns that tell rows apart; none: nothing does
	partitioned  bool     // its rows are in its parts
	anyLabel     bool     // the log has labels of enumerated types that were renamed since
	deferrable   bool     // its key is
	filter       string   // the row filter of the publication
}

func (r *relation) id() string { return r.schema + "." + r.name }

func (r *relation) quoted() string { return pgx.Identifier{r.schema, r.name}.Sanitize() }

// from names its rows in a query. Those of tables that inherit from it are theirs, as their changes are.
func (r *relation) from() string {
	name := r.quoted()
	if !r.partitioned {
		name = "ONLY " + name
	}
	if r.filter != "" {
		return "(SELECT * FROM " + name + " WHERE " + r.filter + ") AS " + pgx.Identifier{r.name}.Sanitize()
	}
	return name
}

// table is a relation as events have it.
type table struct {
	relation
	*debezium.Table
}

// defaultPlaceholder is the one that sinks recognise without a header.
const defaultPlaceholder = "__debezium_unavailable_value"

// shaped is for rows with the columns of r, in that order.
func (s *source) shaped(r relation) *table {
	columns := make([]debezium.Column, len(r.columns))
	forms, placeholder := s.forms, s.task.Config.Text("unavailable.value.placeholder")
	forms.anyLabel = r.anyLabel
	for i, c := range r.columns {
		read, ok := forms.codec(s.types, c.oid, c.modifier)
		if !ok && !slices.Contains(r.key, c.name) {
			columns[i] = debezium.Column{Name: c.name, Type: cmp.Or(s.types[c.oid], &dataType{name: "unknown"}).name}
			continue
		}
		columns[i] = debezium.Column{
			Codec: read, Name: c.name, Optional: c.optional, Default: defaultOf(read, c, s.types[c.oid]),
			Unavailable: unavailable(read, placeholder), Inexact: forms.inexact(s.types, c.oid),
			Mistakable: mistakable(read) || placeholder != defaultPlaceholder,
		}
		if t := s.types[c.oid]; t != nil {
			columns[i].Type, columns[i].About = t.name, typeParameters(t.name, c)
			if (t.name == "varchar" || t.name == "bpchar") && c.modifier >= 4 {
				columns[i].Characters = int(c.modifier) - 4
			}
		}
	}
	return &table{r, s.run.Table(r.schema, r.name, columns, r.key, s.sourceOf(r.schema, r.name))}
}

// sourceOf has what all events of a table say of where they are from.
func (s *source) sourceOf(schema, table string) *connect.Struct {
	return s.run.Source(sourceSchema, s.task.Config.Text("database.dbname")).Set("schema", schema).Set("table", table)
}

// undefaulted are the types whose defaults no schema has. Source: PostgresDefaultValueConverter.
var undefaulted = map[string]bool{"bytea": true, "money": true, "inet": true, "cidr": true, "macaddr": true, "macaddr8": true, "oid": true, "timetz": true, "name": true}

// constants are the expressions that the server makes of constants: 5, (-5), true, 'text'::character varying.
var constants = regexp.MustCompile(`^(?:\(?(-?[0-9.]+)\)?|(true|false)|'((?:[^']|'')*)'(?:::.*)?)$`)

// defaultOf is what a schema says of the default of a column. One that is computed is that of the type where rows must have a value.
func defaultOf(read debezium.Codec, c column, t *dataType) any {
	switch {
	case c.expression == "" || strings.HasPrefix(c.expression, "NULL"), t == nil || undefaulted[t.name]:
		return nil
	case read.Schema.Type == connect.TypeArray || read.Schema.Type == connect.TypeStruct || read.Schema.Type == connect.TypeMap:
		return nil
	}
	m := constants.FindStringSubmatch(c.expression)
	if m == nil {
		if c.optional {
			return nil
		}
		return read.Absent
	}
	v, err := read.Parse(strings.ReplaceAll(m[1]+m[2]+m[3], "''", "'"))
	if err != nil {
		return nil
	}
	return v
}
