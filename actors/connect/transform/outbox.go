package transform

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

var outboxPlugin = connect.TransformPlugin{
	Class: debeziumClasses + "outbox.EventRouter",
	Doc:   "Turns rows inserted into an outbox table into messages, and routes them to topics by a column.",
	Keys:  outboxKeys,
	Settings: connect.Settings{
		{Name: "table.field.event.id", Type: connect.Text, Default: "id", Importance: connect.Low, Doc: "The column that identifies the message; it becomes the header id."},
		{Name: "table.field.event.key", Type: connect.Text, Default: "aggregateid", Importance: connect.Low, Doc: "The column that is the key."},
		{Name: "table.field.event.payload", Type: connect.Text, Default: "payload", Importance: connect.Low, Doc: "The column that is the value."},
		{Name: "table.field.event.timestamp", Type: connect.Text, Doc: "Column with the message timestamp. Default: the event's timestamp."},
		{Name: "table.field.event.schema.version", Type: connect.Text, Importance: connect.Low, Doc: "A column with the version of the value's schema, if that is a struct."},
		{Name: "table.fields.additional.placement", Type: connect.List, Importance: connect.High,
			Doc: "Additional columns, as column:header, column:envelope or column:partition, each with an optional :alias. With envelope, the value is a struct that contains the payload."},
		{Name: "table.fields.additional.error.on.missing", Type: connect.Boolean, Default: "true", Doc: "Whether a missing additional column is an error."},
		{Name: "table.op.invalid.behavior", Type: connect.Text, Default: "warn", Valid: connect.OneOf("warn", "error", "fatal"),
			Doc: "How to handle unexpected updates of outbox rows: fatal is an error; other values skip them."},
		{Name: "table.expand.json.payload", Type: connect.Boolean, Default: "false", Doc: "Whether to expand a JSON payload into a struct or array with an inferred schema."},
		{Name: "table.json.payload.null.behavior", Type: connect.Text, Default: "ignore", Valid: connect.OneOf("ignore", "optional_bytes"),
			Doc: "How to handle null in an expanded payload, where its type is unknown: omit it, or use the type bytes."},
		{Name: "route.by.field", Type: connect.Text, Default: "aggregatetype", Importance: connect.High, Doc: "Column that determines the topic."},
		{Name: "route.topic.regex", Type: connect.Text, Default: "(?<routedByValue>.*)", Importance: connect.Low, Valid: validRegex, Doc: "Regular expression that the routing column must match."},
		{Name: "route.topic.replacement", Type: connect.Text, Default: "outbox.event.${routedByValue}", Importance: connect.High, Doc: "Topic name, which may refer to capture groups."},
		{Name: "route.tombstone.on.empty.payload", Type: connect.Boolean, Default: "false", Importance: connect.High, Doc: "Whether a message without a payload is a tombstone."},
	},
	New: newOutbox,
}

type outbox struct {
	id, key, payload, timestamp, version, by string
	headers, envelope, partition             []metadata
	lenient, fatal, tombstones               bool
	expand, keepNull                         bool
	router                                   connect.Transform
	known                                    map[envelope]*connect.Schema
}

// envelope is what decides about the schema of a value with more columns.
type envelope struct {
	row, payload *connect.Schema
	by           string
	version      int
}

func newOutbox(config connect.Config) (_ connect.Transform, err error) {
	c := &outbox{
		id: config.Text("table.field.event.id"), key: config.Text("table.field.event.key"), payload: config.Text("table.field.event.payload"),
		timestamp: config.Text("table.field.event.timestamp"), version: config.Text("table.field.event.schema.version"), by: config.Text("route.by.field"),
		lenient: !config.Bool("table.fields.additional.error.on.missing"), fatal: config.Text("table.op.invalid.behavior") == "fatal",
		tombstones: config.Bool("route.tombstone.on.empty.payload"),
		expand:     config.Bool("table.expand.json.payload"), keepNull: config.Text("table.json.payload.null.behavior") == "optional_bytes",
		known: map[envelope]*connect.Schema{},
	}
	for _, placement := range config.List("table.fields.additional.placement") {
		parts := strings.Split(placement, ":")
		places := map[string]*[]metadata{"header": &c.headers, "envelope": &c.envelope, "partition": &c.partition}
		if len(parts) < 2 || len(parts) > 3 || places[parts[1]] == nil {
			return nil, fmt.Errorf("table.fields.additional.placement: %q is not of the form column:header, column:envelope:alias or column:partition", placement)
		}
		place := places[parts[1]]
		*place = append(*place, metadata{parts[:1], parts[len(parts)-1]})
		if len(parts) == 2 {
			(*place)[len(*place)-1].name = parts[0]
		}
	}
	c.router, err = regexRouterPlugin.New(connect.Config{"regex": config.Text("route.topic.regex"), "replacement": config.Text("route.topic.replacement")})
	return c.apply, err
}

func (c *outbox) apply(r connect.Record) (connect.Record, bool, error) {
	e, ok := eventOf(r.Value)
	switch {
	case r.Value.Value == nil, ok && e.operation == "d":
		return r, false, nil // the outbox was tidied
	case !ok:
		return r, true, nil
	case e.operation == "u" && c.fatal:
		return r, false, errors.New("an outbox row was updated; only inserts and deletes are expected")
	case e.after.Value == nil, e.operation == "u":
		return r, false, nil
	}
	row := e.after
	by, err := column(row, c.by)
	if err != nil {
		return r, false, err
	}
	r.Topic = connect.TextOf(by.Value)
	if r, _, err = c.router(r); err != nil {
		return r, false, err
	}
	if r.Key, err = column(row, c.key); err != nil {
		return r, false, err
	}
	if err = c.place(&r, e, row); err != nil {
		return r, false, err
	}
	r.Value, err = c.value(row, connect.TextOf(by.Value))
	return r, true, err
}

func column(row connect.Data, name string) (connect.Data, error) {
	d, ok := fieldOf(row, name)
	if !ok {
		return d, fmt.Errorf("%s is not a valid field name: the outbox table has no such column", name)
	}
	return d, nil
}

// place sets headers, the partition and the time.
func (c *outbox) place(r *connect.Record, e event, row connect.Data) error {
	id, err := column(row, c.id)
	if err != nil {
		return err
	}
	r.Headers = append(slices.Clip(r.Headers), connect.Header{Key: "id", Value: id})
	for _, m := range c.headers {
		d, ok := m.of(row)
		if ok {
			r.Headers = append(r.Headers, connect.Header{Key: m.name, Value: d})
		} else if !c.lenient {
			return fmt.Errorf("%s is not a valid field name: the outbox table has no such column", m.path[0])
		}
	}
	r.Partition = connect.NoPartition
	for _, m := range c.partition {
		d, err := column(row, m.path[0])
		if err != nil && !c.lenient {
			return err
		}
		if d.Value != nil {
			partition, err := castInteger(d.Value, 32)
			if err != nil {
				return err
			}
			r.Partition = int32(partition)
		}
	}
	at, _ := fieldOf(e.envelope, "ts_ms")
	if c.timestamp != "" {
		if at, err = column(row, c.timestamp); err != nil {
			return err
		}
		if at.Schema != nil && at.Schema.Name == "" {
			return fmt.Errorf("table.field.event.timestamp: %s is not a timestamp column", c.timestamp)
		}
	}
	if at.Value != nil {
		r.Timestamp, err = milliseconds(at)
	}
	return err
}

// milliseconds reads a time by the names that Debezium has for its units.
func milliseconds(d connect.Data) (int64, error) {
	if t, ok := d.Value.(time.Time); ok {
		return t.UnixMilli(), nil
	}
	n, ok := d.Value.(int64)
	if !ok {
		return 0, fmt.Errorf("%s is not a timestamp", kind(d.Value))
	}
	if d.Schema != nil {
		switch d.Schema.Name {
		case "io.debezium.time.MicroTimestamp":
			return n / 1000, nil
		case "io.debezium.time.NanoTimestamp":
			return n / 1_000_000, nil
		}
	}
	return n, nil
}

// value is what a message says, with the value by which it was routed in the name of its envelope.
func (c *outbox) value(row connect.Data, by string) (connect.Data, error) {
	payload, err := column(row, c.payload)
	if err != nil {
		return payload, err
	}
	text, isText := payload.Value.(string)
	if c.tombstones && (payload.Value == nil || isText && text == "") {
		return connect.Data{}, nil
	}
	if c.expand && isText {
		if expanded, ok := expandJSON(text, c.payload, c.keepNull); ok {
			payload = expanded
		}
	}
	if len(c.envelope) == 0 {
		return payload, nil
	}
	if row.Schema == nil {
		return c.freeEnvelope(row, payload), nil
	}
	values := []any{payload.Value}
	fields := []connect.Field{{Name: "payload", Schema: payload.Schema}}
	for _, m := range c.envelope {
		d, err := column(row, m.path[0])
		if err != nil && !c.lenient {
			return d, err
		}
		if err == nil {
			fields, values = append(fields, connect.Field{Name: m.name, Schema: d.Schema}), append(values, d.Value)
		}
	}
	version, _ := fieldOf(row, c.version)
	n, _ := castInteger(version.Value, 32)
	key := envelope{row.Schema, payload.Schema, by, int(n)}
	schema := c.known[key]
	if schema == nil {
		schema = &connect.Schema{Type: connect.TypeStruct, Name: strings.TrimSuffix(row.Schema.Name, "Value") + by + ".Value", Version: int(n), Fields: fields}
		if err := schema.CheckNames(); err != nil {
			return connect.Data{}, err
		}
		if len(c.known) >= rememberedMax {
			clear(c.known)
		}
		c.known[key] = schema
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, nil
}

func (c *outbox) freeEnvelope(row, payload connect.Data) connect.Data {
	fields := map[string]any{"payload": payload.Value}
	for _, m := range c.envelope {
		if d, ok := fieldOf(row, m.path[0]); ok {
			fields[m.name] = d.Value
		}
	}
	return connect.Data{Value: fields}
}
