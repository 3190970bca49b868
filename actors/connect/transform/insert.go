package transform

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

const insertDoc = " Append ! to make the field required, or ? for optional (the default)."

var insertFieldPlugins = forBoth("InsertField", "Adds fields with record metadata or a static value.", connect.Settings{
	{Name: "topic.field", Type: connect.Text, Doc: "The name of a field for the topic." + insertDoc},
	{Name: "partition.field", Type: connect.Text, Doc: "The name of a field for the partition." + insertDoc},
	{Name: "offset.field", Type: connect.Text, Doc: "The name of a field for the offset (sinks only)." + insertDoc},
	{Name: "timestamp.field", Type: connect.Text, Doc: "The name of a field for the timestamp." + insertDoc},
	{Name: "static.field", Type: connect.Text, Doc: "The name of a field for static.value." + insertDoc},
	{Name: "static.value", Type: connect.Text, Doc: "The value of static.field."},
	defaultsSetting,
}, newInsertField)

var timestampSchema = &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}

// insertion is a field to add; its value is nil if the record has none.
type insertion struct {
	connect.Field
	value func(*connect.Record) (any, error)
}

// insertions are what can be said about a record, by the setting that has the name of the field.
var insertions = []struct {
	setting string
	schema  *connect.Schema
	value   func(*connect.Record) (any, error)
}{
	{"topic.field", connect.StringSchema, func(r *connect.Record) (any, error) { return r.Topic, nil }},
	{"partition.field", connect.Int32Schema, func(r *connect.Record) (any, error) {
		if r.Partition == connect.NoPartition {
			return nil, nil
		}
		return r.Partition, nil
	}},
	{"offset.field", connect.Int64Schema, func(r *connect.Record) (any, error) {
		if r.Original.Topic == "" {
			return nil, errors.New("offset.field: the records of a source have no offset yet")
		}
		return r.Offset, nil
	}},
	{"timestamp.field", timestampSchema, func(r *connect.Record) (any, error) {
		if !r.Timed() {
			return nil, nil
		}
		return time.UnixMilli(r.Timestamp).UTC(), nil
	}},
}

type insertField struct {
	fields []insertion
	nulls  defaults
	known  remembered[*connect.Schema]
}

func newInsertField(config connect.Config, p part) (connect.Transform, error) {
	c := &insertField{nulls: defaultsOf(config), known: remembered[*connect.Schema]{}}
	for _, i := range insertions {
		c.add(config.Text(i.setting), i.schema, i.value)
	}
	if config.Text("static.field") != "" {
		value, ok := config["static.value"]
		if !ok {
			return nil, errors.New("static.value: No value specified for static.field")
		}
		c.add(config.Text("static.field"), connect.StringSchema, func(*connect.Record) (any, error) { return value, nil })
	}
	if len(c.fields) == 0 {
		return nil, errors.New("No field insertion configured")
	}
	return func(r connect.Record) (_ connect.Record, _ bool, err error) {
		d := p.of(&r)
		switch {
		case d.Value == nil:
		case d.Schema == nil:
			err = c.free(&r, d)
		default:
			err = c.typed(&r, d)
		}
		return r, true, err
	}, nil
}

func (c *insertField) add(name string, schema *connect.Schema, value func(*connect.Record) (any, error)) {
	if name == "" {
		return
	}
	name, required := strings.CutSuffix(name, "!")
	if !required {
		name, schema = strings.TrimSuffix(name, "?"), schema.OrNull()
	}
	c.fields = append(c.fields, insertion{connect.Field{Name: name, Schema: schema}, value})
}

func (c *insertField) free(r *connect.Record, d *connect.Data) error {
	m, err := mapOf(*d, "field insertion")
	if err != nil {
		return err
	}
	m = maps.Clone(m)
	for _, field := range c.fields {
		v, err := field.value(r)
		if err != nil {
			return err
		}
		switch value := v.(type) {
		case int32:
			v = int64(value)
		case time.Time:
			v = value.UnixMilli()
		}
		m[field.Name] = v
	}
	d.Value = m
	return nil
}

func (c *insertField) typed(r *connect.Record, d *connect.Data) error {
	s, err := structOf(*d, "field insertion")
	if err != nil {
		return err
	}
	schema, err := c.known.of(s.Schema, func() (*connect.Schema, error) {
		more := s.Schema.Clone()
		more.Default = nil
		for _, field := range c.fields {
			if more.Field(field.Name) >= 0 {
				return nil, fmt.Errorf("Cannot create field because of field name duplication %s", field.Name)
			}
			more.Fields = append(more.Fields, field.Field)
		}
		return more, nil
	})
	if err != nil {
		return err
	}
	values := c.nulls.all(s)
	for _, field := range c.fields {
		v, err := field.value(r)
		if err != nil {
			return err
		}
		values = append(values, v)
	}
	*d = connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}
	return nil
}
