package debezium

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Cell is a value of a row as the server sends it.
type Cell struct {
	Text string
	Kind CellKind
}

// CellKind says whether a cell has a text.
type CellKind byte

// Kinds of cells, by the letters that PostgreSQL has for them.
const (
	IsText      CellKind = 't'
	IsNull      CellKind = 'n'
	IsUnchanged CellKind = 'u' // it is stored beside the row, and was not touched
)

// Column is one of a table as events would have it if no setting said otherwise.
type Column struct {
	Codec       // without a schema: its type is unknown, and events do not have it
	Name        string
	Optional    bool
	Default     any
	Unavailable any  // in place of a value that the log does not have
	Mistakable  bool // that could be a value: a zero, say
	Characters  int  // that a text may have; 0: its type does not say
	Type        string
	About       map[string]string // what TypeParameters says of it
	// Inexact returns what events lose of a value, or "". It may be nil.
	Inexact func(text string) string
}

// Table makes rows of a table into values of events. It is immutable, like the schemas that the events share.
type Table struct {
	ID     string // schema.table
	topic  string
	fields []field         // one for each column that the server sends
	keys   []int           // those of them that are the key
	source *connect.Struct // what all its events have in common there

	row, key, envelope *connect.Schema

	ownKey   []string // the fields of the table's own key
	addedKey string   // a column of message.key.columns that is not in the table's own key

	fault error // why it can have no events
}

// field is a column in events.
type field struct {
	Codec
	name        string
	at          int           // in the row; -1: events do not have it
	edit        func(any) any // nil: the value stays
	fallback    any           // in place of null where that is none
	unavailable any
	mistakable  bool
	required    bool
	omitted     bool // it is wanted, and its type is unknown
	inexact     func(string) string
}

// Table is for rows with these columns, in that order, of which key tells rows apart. source has what all its events have in common there.
func (r *Run) Table(schema, table string, columns []Column, key []string, source *connect.Struct) *Table {
	t := &Table{ID: schema + "." + table, topic: r.Topic(schema, table), source: source}
	name := r.schemaName(t.topic)
	t.row = &connect.Schema{Type: connect.TypeStruct, Name: name + ".Value", Optional: true}
	keyFields := map[string]connect.Field{}
	for _, c := range columns {
		if c.Schema == nil {
			f := field{at: -1}
			if c.Name != "" && r.columns.wanted.Has(t.ID+"."+c.Name) {
				reason := "omitted from events: type " + c.Type + " needs include.unknown.datatypes=true"
				r.altered(t, c.Name, reason)
				f.name, f.omitted = r.fieldName(c.Name), true
				f.edit, _ = r.columns.edit(t.ID+"."+c.Name, 0)
			}
			t.fields = append(t.fields, f)
			continue
		}
		f, schema, about := r.column(t.ID, c)
		keyFields[c.Name] = connect.Field{Name: f.name, Schema: schema}
		if r.columns.wanted.Has(t.ID + "." + c.Name) {
			f.at = len(t.row.Fields)
			t.row.Fields = append(t.row.Fields, connect.Field{Name: f.name, Schema: withParameters(schema, about)})
		}
		t.fields = append(t.fields, f)
	}
	t.key = &connect.Schema{Type: connect.TypeStruct, Name: r.keyName(t.topic)}
	own := key
	for _, c := range own {
		t.ownKey = append(t.ownKey, r.fieldName(c))
	}
	key, err := r.columns.key(t.ID, key, columns)
	t.fault = cmp.Or(err, r.checkNames(t, [2]string{schema, table}))
	for _, c := range key {
		if !slices.Contains(own, c) {
			t.addedKey = c
		}
		if f, ok := keyFields[c]; ok {
			t.keys, t.key.Fields = append(t.keys, slices.IndexFunc(columns, func(o Column) bool { return o.Name == c })), append(t.key.Fields, f)
		} else { // a part of a key would merge rows
			t.fault = fmt.Errorf("the key column %s of %s is not published, or has an unsupported type", c, t.ID)
		}
	}
	if len(t.keys) == 0 {
		t.key = nil
	}
	t.envelope = envelopeSchema(name, t.row, source.Schema)
	return t
}

// column is how events have one, and what rows, not keys, say about it besides.
func (r *Run) column(table string, c Column) (field, *connect.Schema, map[string]string) {
	schema := c.Schema.Clone()
	schema.Optional, schema.Default = c.Optional, c.Default
	f := field{Codec: c.Codec, name: r.fieldName(c.Name), at: -1, fallback: c.Absent, unavailable: c.Unavailable, mistakable: c.Mistakable}
	f.required, f.inexact = !c.Optional, c.Inexact
	if schema.Default != nil {
		f.fallback = schema.Default
	}
	if c.Optional {
		f.fallback = nil
	}
	edit, about := r.columns.edit(table+"."+c.Name, c.Characters)
	if edit != nil && c.Schema.Type != connect.TypeString && about["masked"] != "" {
		connect.Warn(r.task.Log, "the column %s of %s is not text and cannot be masked: exclude it", c.Name, table)
	}
	if f.edit = edit; edit == nil && r.columns.typed(table, c.Name, c.Type) {
		about = c.About
	}
	return f, schema, about
}

// read makes a row of cells. older are those of the row before, which has what an update did not touch if the table logs whole rows; nil: nobody knows them.
func (t *Table) read(cells, older []Cell, r *Run) (*connect.Struct, error) {
	row := connect.NewStruct(t.row)
	r.lossy = r.lossy[:0]
	for i := range min(len(cells), len(t.fields)) {
		f := &t.fields[i]
		if f.omitted {
			r.lossy = append(r.lossy, i)
		}
		if f.at < 0 {
			continue
		}
		v, err := f.value(cells, older, i)
		lossy := err != nil
		if err != nil {
			r.allowNull(t, i, err)
			row.Schema = t.row
			if err = r.failed(t, f, err); err != nil {
				return nil, err
			}
			v = f.fallback
		}
		if f.inexact != nil && cells[i].Text != "" {
			if reason := f.inexact(cells[i].Text); reason != "" {
				r.altered(t, f.name, reason)
				lossy = true
			}
		}
		if lossy {
			r.lossy = append(r.lossy, i)
		}
		if f.edit != nil && known(cells, older, i).Kind != IsUnchanged { // sinks must recognise the placeholder
			v = f.edit(v)
		}
		row.Values[f.at] = v
	}
	return row, nil
}

// known is a cell, or what the row before has for one that was not touched.
func known(cells, older []Cell, i int) Cell {
	if cells[i].Kind == IsUnchanged && i < len(older) && older[i].Kind == IsText {
		return older[i]
	}
	return cells[i]
}

// unavailable are the headers for values that the log does not have. Debezium has none.
func (t *Table) unavailable(cells, older []Cell) (headers []connect.Header) {
	for i := range min(len(cells), len(t.fields)) {
		if f := &t.fields[i]; f.mistakable && f.at >= 0 && known(cells, older, i).Kind == IsUnchanged {
			headers = append(headers, connect.Header{Key: connect.UnavailableHeader, Value: connect.Data{Schema: connect.StringSchema, Value: f.name}})
		}
	}
	return headers
}

func (f *field) value(cells, older []Cell, i int) (any, error) {
	switch c := known(cells, older, i); c.Kind {
	case IsText:
		return f.Parse(c.Text)
	case IsUnchanged:
		return f.unavailable, nil
	}
	return f.fallback, nil
}

// keyOf is the key of a row, nil if the table has none.
func (t *Table) keyOf(cells, older []Cell) (connect.Data, error) {
	if t.key == nil {
		return connect.Data{}, nil
	}
	key := connect.NewStruct(t.key)
	for at, i := range t.keys {
		if i >= len(cells) {
			continue
		}
		v, err := t.fields[i].value(cells, older, i)
		if err != nil {
			return connect.Data{}, fmt.Errorf("the key column %s of %s: %w", t.fields[i].name, t.ID, err)
		}
		key.Values[at] = v
	}
	return connect.Data{Schema: t.key, Value: key}, nil
}

// moved reports whether an update gave a row another key.
func (t *Table) moved(before, after []Cell) bool {
	return slices.ContainsFunc(t.keys, func(i int) bool {
		return i < len(before) && i < len(after) && after[i].Kind != IsUnchanged && before[i] != after[i]
	})
}
