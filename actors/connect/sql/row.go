package sql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// row is what one record does to one row of a table.
type row struct {
	record  *connect.Record
	layout  *layout
	values  []any // one for each column; of a row that goes those of the key alone
	gone    bool
	all     bool // every row of the table goes
	refused bool // by the database, and handed over
}

// layout is how records with the same schemas become rows.
type layout struct {
	table   string          // quoted
	columns []string        // quoted; those of the key first
	stored  []*storedColumn // of the columns that are written
	keys    int
	loose   bool    // see guard.go
	kept    int     // so many of the last columns stay as they are in a row that is there
	fields  []field // where the values of the columns are
	shape   string  // the same for layouts with the same table and columns
}

// field is where a record has a value.
type field struct {
	in     part
	index  int // of the field in a struct
	schema *connect.Schema
}

type part uint8

const (
	inKey   part = iota // the key itself
	inKeys              // a field of the key
	inValue             // a field of the value
	inTopic             // of all records: where they were read
	inPartition
	inOffset
)

// mapper makes rows of records, as the settings say.
type mapper struct {
	naming
	fitter
	log                *slog.Logger
	tables             *tables
	mode               string // insert.mode
	pkMode             string
	pkFields           []string
	deletes, truncates bool
	layouts            map[schemas]*layout
	topics             map[string]string // by table
}

// schemas are what the layout of a record follows from.
type schemas struct {
	topic      string
	table      string          // if it depends on more than the topic
	key, value *connect.Schema // value is nil for a row that goes
}

// layoutsMax bounds the layouts that are remembered, for converters that make a schema for every record.
const layoutsMax = 1000

// row is nil for a record that changes nothing: a delete that is not wanted, or whose table is not there, and what is no row at all.
func (m *mapper) row(ctx context.Context, r *connect.Record) (*row, error) {
	value, gone, err := content(r.Value)
	switch {
	case err != nil, r.Value.Value == nil && m.bySource(): // the delete event before a tombstone names the table
		return nil, err
	case gone && !m.deletes:
		connect.Warn(m.log, "deletes in %s are skipped, since delete.enabled is false", r.Topic)
		return nil, nil
	case value == nil && !gone:
		return m.truncate(ctx, r)
	}
	l, err := m.layout(ctx, r, value)
	if l == nil || err != nil {
		return nil, err
	}
	out := &row{record: r, layout: l, gone: gone, values: make([]any, len(l.columns))}
	var kept []int
	for i, f := range l.fields {
		v := f.of(r, value)
		switch lacking := i >= l.keys && unavailable(r, value, f.index); {
		case lacking && m.mode != insert:
			kept = append(kept, i)
			continue
		case lacking:
			connect.Warn(m.log, "%s of %s gets placeholders: set REPLICA IDENTITY FULL", l.columns[i], l.table)
		case v == nil && i < l.keys && (gone || m.mode != insert):
			return nil, &recordFault{fmt.Errorf("the key column %s is null, which selects no row", l.columns[i])}
		}
		if v == nil {
			continue
		}
		if v, err = m.fit(l.stored[i], f.schema, v); err != nil {
			return nil, &recordFault{fmt.Errorf("the column %s: %w", l.columns[i], err)}
		}
		out.values[i] = v
	}
	if len(kept) > 0 {
		out.keep(kept)
	}
	return out, nil
}

// truncate returns the row for an event without one, which is nil unless the event empties its table.
func (m *mapper) truncate(ctx context.Context, r *connect.Record) (*row, error) {
	if r.Value.Value.(*connect.Struct).Get("op") != "t" {
		return nil, nil
	}
	if !m.truncates {
		connect.Warn(m.log, "a TRUNCATE in %s is skipped, since truncate.enabled is false", r.Topic)
		return nil, nil
	}
	table, err := m.table(ctx, r)
	if err != nil {
		return nil, err
	}
	if there, err := m.tables.there(ctx, table); !there || err != nil {
		return nil, err
	}
	return &row{record: r, layout: &layout{table: m.dialect.identifier(table)}, all: true}, nil
}

// table names the table of a record. Two topics share one only if table.name.format names it outright.
func (m *mapper) table(ctx context.Context, r *connect.Record) (string, error) {
	table, err := m.expand(r.Topic, sourceOf(r))
	if err == nil {
		table, err = m.resolve(ctx, m.tables, table)
	}
	if err != nil || !placeholders.MatchString(m.format) {
		return table, err
	}
	id := table
	if m.dialect == lite {
		id = strings.ToLower(table)
	}
	if other := m.topics[id]; other != "" && other != r.Topic {
		return "", fmt.Errorf("the topics %s and %s would share the table %s: see table.name.format", other, r.Topic, table)
	}
	m.topics[id] = r.Topic
	return table, nil
}

// recordFault is a record that is to blame by itself.
type recordFault struct{ error }

func (f *recordFault) Unwrap() error { return f.error }

// content is the row in a value: the value itself, or what a change event of Debezium has behind the change. Both answers are empty for events that are about
// no row.
func content(d connect.Data) (value *connect.Struct, gone bool, err error) {
	if d.Value == nil {
		return nil, true, nil
	}
	s, ok := d.Value.(*connect.Struct)
	if !ok {
		return nil, false, &recordFault{errors.New("the value has no typed fields: the sink needs records with a schema, such as from JsonConverter with schemas.enable=true")}
	}
	if !strings.HasSuffix(s.Schema.Name, ".Envelope") || s.Schema.Field("op") < 0 {
		return s, false, nil
	}
	after, _ := s.Get("after").(*connect.Struct)
	return after, s.Get("op") == "d", nil
}

func (f field) of(r *connect.Record, value *connect.Struct) any {
	switch f.in {
	case inKey:
		return r.Key.Value
	case inKeys:
		if key, ok := r.Key.Value.(*connect.Struct); ok {
			return key.Values[f.index]
		}
		return nil // which no key may be, so the database refuses the row
	case inValue:
		return value.Values[f.index]
	case inTopic:
		return r.Original.Topic
	case inPartition:
		return int64(r.Original.Partition)
	}
	return r.Offset
}

func (m *mapper) layout(ctx context.Context, r *connect.Record, value *connect.Struct) (*layout, error) {
	id := schemas{topic: r.Topic, key: r.Key.Schema}
	if value != nil {
		id.value = value.Schema
	}
	if m.bySource() {
		id.table, _ = m.expand(r.Topic, sourceOf(r)) // table returns the error
	}
	if l := m.layouts[id]; l != nil && (m.pkMode != "record_key" || r.Key.Value != nil) { // key refuses one that is null
		return l, nil
	}
	table, err := m.table(ctx, r)
	if err != nil {
		return nil, err
	}
	if id.value == nil {
		if there, err := m.tables.there(ctx, table); !there || err != nil {
			return nil, err
		}
	}
	columns, fields, err := m.key(r, id.value)
	if err != nil {
		return nil, &recordFault{err}
	}
	keys := len(columns)
	if id.value != nil {
		for i, f := range id.value.Fields {
			isKey := slices.ContainsFunc(columns[:keys], func(c column) bool { return c.name == f.Name })
			if !isKey && m.writes(r.Topic, f.Name) {
				columns, fields = append(columns, column{f.Name, f.Schema}), append(fields, field{inValue, i, f.Schema})
			}
		}
	}
	if len(columns) == 0 {
		return nil, &recordFault{errors.New("no fields to write")}
	}
	stored, err := m.tables.fit(ctx, table, columns, keys, value != nil && strings.HasSuffix(id.value.Name, ".Value"))
	if err != nil {
		return nil, err
	}
	l, err := m.newLayout(table, stored, fields, keys, value != nil)
	if err != nil {
		return nil, err
	}
	if len(m.layouts) >= layoutsMax {
		clear(m.layouts)
	}
	m.layouts[id] = l
	return l, nil
}

// newLayout leaves out generated columns. whole is false for the layout of deletes.
func (m *mapper) newLayout(table string, stored []*storedColumn, fields []field, keys int, whole bool) (*layout, error) {
	t, l := m.tables.known[table], &layout{table: m.dialect.identifier(table), keys: keys}
	var names []string
	for i, c := range stored {
		if i < keys || !c.computed {
			l.columns, names = append(l.columns, m.dialect.quoted(c.name)), append(names, c.name)
			l.stored, l.fields = append(l.stored, c), append(l.fields, fields[i])
		}
		if c.kind == binaries && !c.array && fields[i].schema.Type == connect.TypeString {
			connect.Warn(m.log, "the binary column %s of %s gets text: base64 and hex are not decoded", c.name, table)
		}
		l.loose = l.loose || i < keys && c.inexact
	}
	l.shape = l.table + " " + strings.Join(l.columns, " ")
	unique := t.identifies(stored[:keys])
	// MySQL's upsert changes the row that any unique key selects.
	l.loose = l.loose || !unique || whole && m.dialect == mariadb && (len(t.keys) > 1 || len(t.keys[0]) < keys)
	if !whole {
		return l, nil
	}
	if m.tables.written[table] = names; m.mode == upsert && !unique && (len(t.keys) > 0 || m.dialect == mariadb) {
		return nil, fmt.Errorf("the key %v of the records is not a unique key of %s, which has %v: change one of them",
			names[:keys], table, t.keys)
	}
	return l, nil
}

// key is what identifies a row, by pk.mode. Source: io.confluent.connect.jdbc.sink.metadata.FieldsMetadata.
func (m *mapper) key(r *connect.Record, value *connect.Schema) ([]column, []field, error) {
	switch m.pkMode {
	case "kafka":
		names := m.pkFields
		if len(names) == 0 {
			names = []string{"__connect_topic", "__connect_partition", "__connect_offset"}
		}
		return []column{{names[0], connect.StringSchema}, {names[1], connect.Int32Schema}, {names[2], connect.Int64Schema}},
			[]field{{inTopic, 0, connect.StringSchema}, {inPartition, 0, connect.Int64Schema}, {inOffset, 0, connect.Int64Schema}}, nil
	case "record_value":
		if value == nil {
			return nil, nil, errors.New("cannot delete a row: the primary key comes from the record value, which is null")
		}
		return m.among(value, inValue)
	case "record_key":
		if r.Key.Value == nil || r.Key.Schema == nil {
			return nil, nil, errors.New("pk.mode=record_key requires a key with a schema")
		}
		if r.Key.Schema.Type == connect.TypeStruct {
			return m.among(r.Key.Schema, inKeys)
		}
		if len(m.pkFields) != 1 {
			return nil, nil, fmt.Errorf("the key is a single value of type %s, so pk.fields must name exactly one column", r.Key.Schema.Type)
		}
		return []column{{m.pkFields[0], r.Key.Schema}}, []field{{inKey, 0, r.Key.Schema}}, nil
	}
	return nil, nil, nil
}

// among finds pk.fields among the fields of a struct; without pk.fields all of them are the key.
func (m *mapper) among(s *connect.Schema, in part) (columns []column, fields []field, err error) {
	names := m.pkFields
	if len(names) == 0 {
		for _, f := range s.Fields {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 {
		return nil, nil, errors.New("no fields to use as the primary key")
	}
	for _, name := range names {
		i := s.Field(name)
		if i < 0 {
			return nil, nil, fmt.Errorf("missing field %s (pk.fields)", name)
		}
		columns, fields = append(columns, column{name, s.Fields[i].Schema}), append(fields, field{in, i, s.Fields[i].Schema})
	}
	return columns, fields, nil
}
