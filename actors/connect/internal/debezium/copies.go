package debezium

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

// RefreshMode is the setting that says which tables are read again after their rows have changed without events.
const RefreshMode = "snapshot.refresh.mode"

// DeleteOfNothing returns the events that delete a row of zeros. They are true, and change nothing, if the table is
// empty.
func (r *Run) DeleteOfNothing(t *Table) []connect.Record {
	cells := make([]Cell, len(t.fields))
	for i := range cells {
		cells[i].Kind = IsNull
	}
	before, key, err := r.read(t, cells, nil)
	if err != nil { // the table can have no events
		return nil
	}
	return r.deletedAlone(t, key, before)
}

// DeleteOfKey is DeleteOfNothing for a table of which only a key is known. A tombstone alone would not pass
// ExtractNewRecordState.
func (r *Run) DeleteOfKey(schema, table string, key *connect.Struct) []connect.Record {
	t := &Table{ID: schema + "." + table, topic: r.Topic(schema, table), source: r.log.Source(schema, table)}
	name := r.schemaName(t.topic)
	t.key = &connect.Schema{Type: connect.TypeStruct, Name: r.keyName(t.topic), Fields: key.Schema.Fields}
	t.row = &connect.Schema{Type: connect.TypeStruct, Name: name + ".Value", Optional: true, Fields: t.key.Fields}
	t.envelope = envelopeSchema(name, t.row, t.source.Schema)
	named := connect.Data{Schema: t.key, Value: &connect.Struct{Schema: t.key, Values: key.Values}}
	return r.deletedAlone(t, named, &connect.Struct{Schema: t.row, Values: key.Values})
}

// unlikely has a number of each type that few keys are, and that fits the smallest column of that type.
var unlikely = map[connect.Type]any{
	connect.TypeInt8: int8(-128), connect.TypeInt16: int16(-127), connect.TypeInt32: int32(-8_388_607),
	connect.TypeInt64: int64(-8_388_607),
}

// MakeUnlikely changes the events of DeleteOfNothing for a table that may have rows, so that they hardly delete one. It
// reports false if the key has no field for that.
func MakeUnlikely(deletes []connect.Record) (done bool) {
	if len(deletes) == 0 || deletes[0].Key.Value == nil {
		return false
	}
	key := deletes[0].Key.Value.(*connect.Struct) // the tombstone shares it
	before := deletes[0].Value.Value.(*connect.Struct).Values[envelopeBefore].(*connect.Struct)
	for i, f := range key.Schema.Fields {
		isText := f.Schema.Type == connect.TypeString && (f.Schema.Name == "" || f.Schema.Name == UUIDName)
		done = done || isText && f.Schema.Default == nil // it is empty, or all zeros
		if n, ok := unlikely[f.Schema.Type]; ok && f.Schema.Name == "" {
			key.Values[i], done = n, true
			if before.Schema.Field(f.Name) >= 0 {
				before.Set(f.Name, n)
			}
		}
	}
	return done
}

// deletedAlone is deleted outside a transaction.
func (r *Run) deletedAlone(t *Table, key connect.Data, before *connect.Struct) []connect.Record {
	defer func(metadata bool) { r.Metadata = metadata }(r.Metadata)
	r.Metadata = false
	return r.deleted(nil, t, key, before)
}

// KeyFields returns the names of the fields of the events' key.
func (t *Table) KeyFields() (names []string) {
	if t.key == nil {
		return nil
	}
	for _, f := range t.key.Fields {
		names = append(names, f.Name)
	}
	return names
}

// MergesRows reports whether a key of some fields lacks one of the table's own key. nil is the key of the events.
func (t *Table) MergesRows(fields []string) bool {
	if fields == nil {
		fields = t.KeyFields()
	}
	lacks := func(name string) bool { return !slices.Contains(fields, name) }
	return fields != nil && slices.ContainsFunc(t.ownKey, lacks)
}

// keyName returns the name of the schema of a topic's keys.
func (r *Run) keyName(topic string) string { return r.schemaName(topic) + ".Key" }

// Holds returns the topic of the row that follows those that Add has returned.
func (m *Marker) Holds() string {
	if m.held == nil {
		return ""
	}
	return m.held.Topic
}

func (r *Run) hasCopy(topic string) bool { return r.CopyOf != nil && r.CopyOf(topic) != nil }

func (r *Run) diverged(topic string) {
	if r.Diverged != nil {
		r.Diverged(topic)
	}
}

func (r *Run) sendsTexts(t *Table) bool { return r.hasCopy(t.topic) && r.CopyOf(t.topic).Unchanged }

// allowNull makes the field of a NOT NULL column optional when it cannot hold a value, provided that a copy gets that
// value as text. The task would fail otherwise.
func (r *Run) allowNull(t *Table, column int, cause error) {
	f := &t.fields[column]
	if !f.required || errors.Is(cause, ErrOutdated) || slices.Contains(t.keys, column) || !r.sendsTexts(t) {
		return
	}
	f.required, f.fallback = false, nil
	optional := t.row.Fields[f.at].Schema.Clone()
	optional.Optional, optional.Default = true, nil
	row := t.row.Clone() // earlier events keep theirs
	row.Fields[f.at].Schema = optional
	t.row, t.envelope = row, envelopeSchema(r.schemaName(t.topic), row, t.source.Schema)
}

// texts returns headers with the values that the last row from read lacks or has inexactly, if a copy wants them.
func (r *Run) texts(t *Table, cells, older []Cell) (headers []connect.Header) {
	if len(r.lossy) == 0 || !r.sendsTexts(t) {
		return nil
	}
	for _, i := range r.lossy {
		c := known(cells, older, i)
		if c.Kind == IsUnchanged {
			c.Text = placeholder.Text
		}
		if f := &t.fields[i]; (c.Kind != IsNull || c.Text != "") && f.edit == nil {
			text := connect.Data{Schema: connect.StringSchema, Value: c.Text}
			headers = append(headers, connect.Header{Key: copymark.TextPrefix + f.name, Value: text})
		}
	}
	return headers
}
