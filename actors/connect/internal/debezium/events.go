package debezium

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Change is an insert, an update or a delete.
type Change struct {
	Op     string
	Before []Cell // nil: nothing is known of the row before
	Whole  bool   // Before has the whole row, not the key alone
	After  []Cell
}

// Change adds its events to out. An update of the key is a delete and an insert to those who read by keys.
func (r *Run) Change(out []connect.Record, t *Table, c *Change) (_ []connect.Record, err error) {
	var before, after *connect.Struct
	var oldKey, newKey connect.Data
	if c.Op == OpUpdate && c.Before == nil && t.addedKey != "" {
		r.altered(t, t.addedKey, "it is in message.key.columns, and changing it leaves the old key in the targets "+
			"without REPLICA IDENTITY FULL")
	}
	if c.Before != nil {
		if err := r.checkOldKey(t, c); err != nil {
			return out, err
		}
		if before, oldKey, err = r.read(t, c.Before, nil); err != nil {
			return out, err
		}
	}
	if c.Op != OpDelete {
		if after, newKey, err = r.read(t, c.After, c.Before); err != nil {
			return out, err
		}
	}
	if before != nil {
		before.Schema = t.row // reading the new row may have made a field optional
	}
	headers := t.unavailable(c.After, c.Before)
	if after != nil {
		headers = append(headers, r.texts(t, c.After, c.Before)...)
	}
	switch {
	case c.Op == OpDelete:
		return r.deleted(out, t, oldKey, before), nil
	case c.Op == OpUpdate && t.moved(c.Before, c.After):
		out = r.deleted(out, t, oldKey, before, connect.Header{Key: "__debezium.newkey", Value: newKey})
		headers = append(headers, connect.Header{Key: "__debezium.oldkey", Value: oldKey})
		return append(out, r.record(t, newKey, r.envelope(t, OpCreate, nil, after, NotSnapshot), headers...)), nil
	case !c.Whole:
		before = nil
	}
	return append(out, r.record(t, newKey, r.envelope(t, c.Op, before, after, NotSnapshot), headers...)), nil
}

// Recount counts the events of a change that were there before this connection: those behind them go on from there.
func (r *Run) Recount(t *Table, c *Change) {
	r.Count.Add(t.ID)
	if c.Op == OpUpdate && t.moved(c.Before, c.After) {
		r.Count.Add(t.ID)
	}
}

// Row is the event of a row that was there already.
func (r *Run) Row(t *Table, cells []Cell, as string) (connect.Record, error) {
	row, key, err := r.read(t, cells, nil)
	if err != nil {
		return connect.Record{}, err
	}
	return r.record(t, key, r.envelope(t, OpRead, nil, row, as), r.texts(t, cells, nil)...), nil
}

// Truncated is the event of a table that has lost all its rows.
func (r *Run) Truncated(t *Table) connect.Record {
	return r.record(t, connect.Data{}, r.envelope(t, OpTruncate, nil, nil, NotSnapshot))
}

func (r *Run) read(t *Table, cells, older []Cell) (row *connect.Struct, key connect.Data, err error) {
	if t.fault != nil {
		return nil, key, t.fault
	}
	if row, err = t.read(cells, older, r); err == nil {
		key, err = t.keyOf(cells, older)
	}
	return row, key, err
}

func (r *Run) deleted(out []connect.Record, t *Table, key connect.Data, before *connect.Struct, headers ...connect.Header) []connect.Record {
	out = append(out, r.record(t, key, r.envelope(t, OpDelete, before, nil, NotSnapshot), headers...))
	if r.tombstones {
		out = append(out, r.record(t, key, connect.Data{}, headers...))
	}
	return out
}

// record has the headers of the run behind its own. Records share them.
func (r *Run) record(t *Table, key, value connect.Data, own ...connect.Header) connect.Record {
	headers := r.headers
	if len(own) > 0 {
		headers = slices.Concat(own, headers)
	}
	return connect.Record{Topic: t.topic, Partition: connect.NoPartition, Key: key, Value: value, Headers: headers}
}

// envelope is an event about a row.
func (r *Run) envelope(t *Table, op string, before, after *connect.Struct, as string) connect.Data {
	now := r.clock()
	v := make([]any, envelopeFields)
	if before != nil {
		v[envelopeBefore] = before
	}
	if after != nil {
		v[envelopeAfter] = after
	}
	v[envelopeSource], v[envelopeOp] = r.Origin(t.source, as), op
	if as == NotSnapshot {
		v[envelopeTransaction] = r.Block(t.ID)
	}
	v[envelopeMillis], v[envelopeMicros], v[envelopeNanos] = now[0], now[1], now[2]
	return connect.Data{Schema: t.envelope, Value: &connect.Struct{Schema: t.envelope, Values: v}}
}

var (
	beatKeySchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.common.ServerNameKey", Version: 1, Fields: []connect.Field{
		{Name: "serverName", Schema: connect.StringSchema},
	}}
	beatSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.common.Heartbeat", Version: 1, Fields: []connect.Field{
		{Name: "ts_ms", Schema: connect.Int64Schema},
	}}
)

// HeartbeatDue reports whether heartbeat.interval.ms has passed since it last said so.
func (r *Run) HeartbeatDue() bool {
	every := r.task.Config.Millis("heartbeat.interval.ms")
	if every == 0 || time.Now().Before(r.heartbeat) {
		return false
	}
	r.heartbeat = time.Now().Add(every)
	return true
}

// Heartbeat is a record that moves the offset where no table changes.
func (r *Run) Heartbeat() connect.Record {
	return connect.Record{
		Topic: topicCharacters.ReplaceAllString(r.task.Config.Text("topic.heartbeat.prefix")+"."+r.prefix, "_"), Partition: connect.NoPartition,
		Key:   connect.Data{Schema: beatKeySchema, Value: &connect.Struct{Schema: beatKeySchema, Values: []any{r.prefix}}},
		Value: connect.Data{Schema: beatSchema, Value: &connect.Struct{Schema: beatSchema, Values: []any{time.Now().UnixMilli()}}},
	}
}
