package transform

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

var unwrapPlugin = connect.TransformPlugin{
	Class:   debeziumClasses + "ExtractNewRecordState",
	Aliases: []string{debeziumClasses + "UnwrapFromEnvelope"},
	Keys:    unwrapKeys,
	Doc:     "Replaces a Debezium change event with the row's new state. Other records pass through unchanged.",
	Settings: connect.Settings{
		{Name: "delete.tombstone.handling.mode", Type: connect.Text, Default: "tombstone",
			Valid: connect.OneOf("drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"),
			Doc: "How to handle a delete event and its tombstone. drop: emit nothing. tombstone, delete-to-tombstone: one tombstone. " +
				"rewrite: the old row; all rows get a __deleted field. rewrite-with-tombstone: the old row and the tombstone."},
		{Name: "route.by.field", Type: connect.Text, Importance: connect.Low, Doc: "A field of the row whose value is the topic."},
		{Name: "add.fields", Type: connect.List, Importance: connect.Low,
			Doc: "Event metadata to add to the row: op,source.ts_ms,lsn:position adds __op, __source_ts_ms and __position."},
		{Name: "add.fields.prefix", Type: connect.Text, Default: "__", Importance: connect.Low, Doc: "Prefix for added fields."},
		{Name: "add.headers", Type: connect.List, Importance: connect.Low, Doc: "Event metadata to add as headers, in the format of add.fields."},
		{Name: "add.headers.prefix", Type: connect.Text, Default: "__", Importance: connect.Low, Doc: "Prefix for added headers."},
		{Name: "drop.fields.header.name", Type: connect.Text, Importance: connect.Low, Doc: "Header that lists fields to drop from the row."},
		{Name: "drop.fields.from.key", Type: connect.Boolean, Default: "false", Importance: connect.Low, Doc: "Whether to drop the listed fields from the key too."},
		{Name: "drop.fields.keep.schema.compatible", Type: connect.Boolean, Default: "true", Importance: connect.Low, Doc: "Whether to drop only optional fields."},
		defaultsSetting,
	},
	New: newUnwrap,
}

type unwrap struct {
	mode, route, dropHeader string
	dropFromKey, dropAll    bool
	fields, headers         []metadata
	rewrite, tombstones     bool
	nulls, dropNulls        defaults
	known, optional         remembered[*connect.Schema]
}

func newUnwrap(config connect.Config) (connect.Transform, error) {
	c := &unwrap{
		mode: config.Text("delete.tombstone.handling.mode"), route: config.Text("route.by.field"), dropHeader: config.Text("drop.fields.header.name"),
		dropFromKey: config.Bool("drop.fields.from.key"), dropAll: !config.Bool("drop.fields.keep.schema.compatible"),
		fields:  parseMetadata(config.List("add.fields"), config.Text("add.fields.prefix")),
		headers: parseMetadata(config.List("add.headers"), config.Text("add.headers.prefix")),
		known:   remembered[*connect.Schema]{}, optional: remembered[*connect.Schema]{},
	}
	c.tombstones = c.mode == "rewrite-with-tombstone"
	if err := c.readOldKeys(config); err != nil {
		return nil, err
	}
	c.rewrite = c.mode == "rewrite" || c.mode == "rewrite-with-tombstone"
	c.nulls = defaults(c.rewrite) && defaultsOf(config)
	c.dropNulls = defaultsOf(config)
	return c.apply, nil
}

const tombstoneMode = "delete.tombstone.handling.mode"

// readOldKeys applies the two keys that Debezium 1.x and 2.x had in place of tombstoneMode, with their defaults.
func (c *unwrap) readOldKeys(config connect.Config) error {
	deletes, drop := strings.ToLower(config.Text("delete.handling.mode")), config.Text("drop.tombstones")
	if deletes+drop == "" || c.mode != "tombstone" {
		return nil
	}
	c.mode = map[string]string{"": "drop", "drop": "drop", "none": "tombstone", "rewrite": "rewrite"}[deletes]
	if c.mode == "" {
		return errors.New("delete.handling.mode must be drop, none or rewrite")
	}
	dropped, err := strconv.ParseBool(cmp.Or(drop, "true"))
	if c.tombstones = !dropped; err != nil {
		return errors.New("drop.tombstones must be true or false")
	}
	return nil
}

func (c *unwrap) apply(r connect.Record) (connect.Record, bool, error) {
	if r.Value.Value == nil {
		return r, c.tombstones, nil // the others have made theirs of the event
	}
	e, ok := eventOf(r.Value)
	if !ok {
		return r, true, nil
	}
	row, deleted := e.after, e.after.Value == nil
	if deleted {
		row = e.before
	}
	if row.Value == nil || deleted && c.mode == "drop" {
		return r, false, nil // no row: the table was truncated
	}
	c.addHeaders(&r, e)
	if c.route != "" {
		topic, ok := fieldOf(row, c.route)
		if !ok || topic.Value == nil {
			return r, true, fmt.Errorf("route.by.field: the row has no value in %s", c.route)
		}
		r.Topic = connect.TextOf(topic.Value)
	}
	if deleted && !c.rewrite {
		r.Value = connect.Data{}
		return r, true, nil
	}
	var err error
	if r.Value, err = c.row(e, row, deleted); err == nil && c.dropHeader != "" {
		err = c.drop(&r)
	}
	return r, true, err
}

func (c *unwrap) orNull(s *connect.Schema) *connect.Schema {
	if s == nil {
		return nil
	}
	optional, _ := c.optional.of(s, func() (*connect.Schema, error) { return s.OrNull(), nil })
	return optional
}

func (c *unwrap) addHeaders(r *connect.Record, e event) {
	r.Headers = slices.Clip(r.Headers)
	for _, m := range c.headers {
		if d, ok := m.of(e.envelope); ok {
			r.Headers = append(r.Headers, connect.Header{Key: m.name, Value: connect.Data{Schema: c.orNull(d.Schema), Value: d.Value}})
		}
	}
}

const deletedField = "__deleted"

// row is that of the table, with what was asked for.
func (c *unwrap) row(e event, row connect.Data, deleted bool) (connect.Data, error) {
	if row.Schema == nil {
		return c.freeRow(e, row, deleted)
	}
	s, err := structOf(row, "extracting the row")
	if err != nil {
		return row, err
	}
	schema, err := c.known.of(e.envelope.Schema, func() (*connect.Schema, error) { return c.schema(e, s.Schema) })
	if err != nil {
		return row, err
	}
	values := c.nulls.all(s)
	if c.rewrite {
		values = append(values, fmt.Sprint(deleted))
	}
	for _, m := range c.fields {
		if d, ok := m.of(e.envelope); ok {
			values = append(values, d.Value)
		}
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, nil
}

func (c *unwrap) schema(e event, row *connect.Schema) (*connect.Schema, error) {
	s := row.Clone()
	s.Optional = false
	if c.rewrite {
		s.Fields = append(s.Fields, connect.Field{Name: deletedField, Schema: c.orNull(connect.StringSchema)})
	}
	for _, m := range c.fields {
		if d, ok := m.of(e.envelope); ok {
			s.Fields = append(s.Fields, connect.Field{Name: m.name, Schema: c.orNull(d.Schema)})
		}
	}
	return s, s.CheckNames()
}

func (c *unwrap) freeRow(e event, row connect.Data, deleted bool) (connect.Data, error) {
	fields, err := mapOf(row, "extracting the row")
	if err != nil {
		return row, err
	}
	fields = maps.Clone(fields)
	if c.rewrite {
		fields[deletedField] = fmt.Sprint(deleted)
	}
	for _, m := range c.fields {
		if d, ok := m.of(e.envelope); ok {
			fields[m.name] = d.Value
		}
	}
	return connect.Data{Value: fields}, nil
}

// drop takes away the fields that a header lists. Source: ExtractNewRecordState, which has the list from ExtractChangedRecordState.
func (c *unwrap) drop(r *connect.Record) error {
	at := slices.IndexFunc(r.Headers, func(h connect.Header) bool { return h.Key == c.dropHeader })
	if at < 0 {
		return nil
	}
	list, ok := r.Headers[at].Value.Value.([]any)
	if !ok {
		return errors.New("drop.fields.header.name: the header is not a list")
	}
	parts := []*connect.Data{&r.Value}
	if c.dropFromKey {
		parts = append(parts, &r.Key)
	}
	for _, d := range parts {
		if s, ok := d.Value.(*connect.Struct); ok {
			*d = choose(s.Schema, func(name string) (string, bool) {
				return name, !slices.Contains(list, any(name)) || !c.dropAll && !s.Schema.Fields[s.Schema.Field(name)].Schema.Optional
			}).of(s, c.dropNulls)
		}
	}
	return nil
}
