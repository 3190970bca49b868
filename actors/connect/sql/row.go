package sql

import (
	"context"
	"errors"
	"fmt"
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
	refused bool // by the database, and handed over
}

// layout is how records with the same schemas become rows.
type layout struct {
	table   string   // quoted
	columns []string // quoted; those of the key first
	keys    int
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
	tables      *tables
	format      string // table.name.format
	pkMode      string
	pkFields    []string
	fields      []string // fields.whitelist; none: all
	deletes     bool
	replaces    bool // rows that are there: insert.mode is upsert or update
	underscores bool // dots of topics do not divide schemas from tables. Source: Debezium's DefaultCollectionNamingStrategy
	layouts     map[schemas]*layout
}

// schemas are what the layout of a record follows from.
type schemas struct {
	topic      string
	key, value *connect.Schema // value is nil for a row that goes
}

// layoutsMax bounds the layouts that are remembered, for converters that make a schema for every record.
const layoutsMax = 1000

// row is nil for a record that changes nothing: a delete that is not wanted, or whose table is not there, and what is no row at all.
func (m *mapper) row(ctx context.Context, r *connect.Record) (*row, error) {
	value, gone, err := content(r.Value)
	if err != nil || value == nil && !gone || gone && !m.deletes {
		return nil, err
	}
	l, err := m.layout(ctx, r, value)
	if l == nil || err != nil {
		return nil, err
	}
	out := &row{record: r, layout: l, gone: gone, values: make([]any, len(l.columns))}
	var kept []int
	for i, f := range l.fields {
		v := f.of(r, value)
		if m.replaces && i >= l.keys && unavailable(r, value, f.index) {
			v, kept = standIn(f.schema, v), append(kept, i)
		}
		if v == nil {
			continue
		}
		if v, err = plain(f.schema, v); err == nil {
			v, err = m.tables.dialect.bind(v)
		}
		if err != nil {
			return nil, &recordFault{fmt.Errorf("the column %s: %w", l.columns[i], err)}
		}
		out.values[i] = v
	}
	if len(kept) > 0 {
		out.keep(kept)
	}
	return out, nil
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
		return nil, false, &recordFault{errors.New("its value has no fields with types: the sink needs records with a schema, as JsonConverter makes with schemas.enable=true")}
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
	if l := m.layouts[id]; l != nil && (m.pkMode != "record_key" || r.Key.Value != nil) { // key refuses one that is null
		return l, nil
	}
	table := strings.ReplaceAll(m.format, "${topic}", r.Topic)
	if m.underscores {
		table = strings.ReplaceAll(table, ".", "_")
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
			if !isKey && (len(m.fields) == 0 || slices.Contains(m.fields, f.Name)) {
				columns, fields = append(columns, column{f.Name, f.Schema}), append(fields, field{inValue, i, f.Schema})
			}
		}
	}
	if len(columns) == 0 {
		return nil, &recordFault{errors.New("it has no field that is written")}
	}
	names, err := m.tables.fit(ctx, table, columns, keys)
	if err != nil {
		return nil, err
	}
	l := &layout{table: m.tables.dialect.identifier(table), keys: keys, fields: fields}
	for _, name := range names {
		l.columns = append(l.columns, m.tables.dialect.quoted(name))
	}
	l.shape = l.table + " " + strings.Join(l.columns, " ")
	if len(m.layouts) >= layoutsMax {
		clear(m.layouts)
	}
	m.layouts[id] = l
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
			return nil, nil, errors.New("a row cannot be deleted by a value that is null")
		}
		return m.among(value, inValue)
	case "record_key":
		if r.Key.Value == nil || r.Key.Schema == nil {
			return nil, nil, errors.New("it has no key with a schema, and pk.mode=record_key needs one")
		}
		if r.Key.Schema.Type == connect.TypeStruct {
			return m.among(r.Key.Schema, inKeys)
		}
		if len(m.pkFields) != 1 {
			return nil, nil, fmt.Errorf("its key is one value of type %s, so pk.fields must be the name of one column", r.Key.Schema.Type)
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
		return nil, nil, errors.New("it has no fields, of which the primary key could be made")
	}
	for _, name := range names {
		i := s.Field(name)
		if i < 0 {
			return nil, nil, fmt.Errorf("it has no field %s, which pk.fields names", name)
		}
		columns, fields = append(columns, column{name, s.Fields[i].Schema}), append(fields, field{in, i, s.Fields[i].Schema})
	}
	return columns, fields, nil
}
