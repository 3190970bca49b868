package transform

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

var timestampConverterPlugins = forBoth("TimestampConverter", "Converts a timestamp to a string, a number or a Connect logical type.", connect.Settings{
	{Name: "field", Type: connect.Text, Empty: true, Importance: connect.High, Doc: "The timestamp field. If empty, the whole value is converted."},
	{Name: "target.type", Type: connect.Text, Required: true, Importance: connect.High, Valid: connect.OneOf("string", "unix", "Date", "Time", "Timestamp"), Doc: "The target type."},
	{Name: "format", Type: connect.Text, Empty: true, Valid: validDateFormat, Doc: "SimpleDateFormat pattern for formatting and parsing strings, in UTC."},
	{Name: "unix.precision", Type: connect.Text, Default: "milliseconds", Importance: connect.Low,
		Valid: connect.OneOf("nanoseconds", "microseconds", "milliseconds", "seconds"), Doc: "Unit of Unix timestamps. Sub-millisecond precision is lost."},
	defaultsSetting,
}, changes(newTimestampConverter))

type timestampConverter struct {
	field, target string
	format        *connect.DateFormat // nil without one
	unit          time.Duration       // of numbers
	nulls         defaults
	known         remembered[*connect.Schema]
}

func newTimestampConverter(config connect.Config) (_ change, err error) {
	units := map[string]time.Duration{"nanoseconds": 1, "microseconds": time.Microsecond, "milliseconds": time.Millisecond, "seconds": time.Second}
	c := &timestampConverter{
		field: config.Text("field"), target: config.Text("target.type"), unit: units[config.Text("unix.precision")], nulls: defaultsOf(config), known: remembered[*connect.Schema]{},
	}
	if format := config.Text("format"); format != "" {
		c.format, err = connect.ParseDateFormat(format)
	} else if c.target == "string" {
		err = errors.New("TimestampConverter requires format option to be specified when using string timestamps")
	}
	return c.change, err
}

func (c *timestampConverter) change(d connect.Data) (connect.Data, error) {
	if d.Schema == nil {
		return c.free(d)
	}
	if c.field == "" {
		schema, err := c.known.of(d.Schema, func() (*connect.Schema, error) { return c.schema(d.Schema) })
		if err != nil {
			return d, err
		}
		v, err := c.convert(d.Value)
		return connect.Data{Schema: schema, Value: v}, err
	}
	if d.Schema.Type != connect.TypeStruct {
		_, err := structOf(d, "converting timestamp formats")
		return d, err
	}
	i := d.Schema.Field(c.field)
	schema, err := c.known.of(d.Schema, func() (_ *connect.Schema, err error) {
		changed := d.Schema.Clone()
		changed.Default = nil
		if i >= 0 {
			changed.Fields[i].Schema, err = c.schema(d.Schema.Fields[i].Schema)
		}
		return changed, err
	})
	s, ok := d.Value.(*connect.Struct)
	if err != nil || !ok {
		return connect.Data{Schema: schema}, err
	}
	values := c.nulls.all(s)
	if i >= 0 {
		values[i], err = c.convert(values[i])
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, err
}

func (c *timestampConverter) free(d connect.Data) (_ connect.Data, err error) {
	if d.Value == nil || c.field == "" {
		d.Value, err = c.convert(d.Value)
		return d, err
	}
	m, err := mapOf(d, "converting timestamp formats")
	if err != nil {
		return d, err
	}
	m = maps.Clone(m)
	m[c.field], err = c.convert(m[c.field])
	return connect.Data{Value: m}, err
}

// schema is that of the new form of a time with schema s.
func (c *timestampConverter) schema(s *connect.Schema) (*connect.Schema, error) {
	switch {
	case s.Name == connect.TimestampName, s.Name == connect.DateName, s.Name == connect.TimeName, s.Type == connect.TypeString, s.Type == connect.TypeInt64:
	default:
		return nil, fmt.Errorf("a schema of type %s does not correspond to a known timestamp type format", s.Type)
	}
	changed := map[string]*connect.Schema{
		"string": connect.StringSchema, "unix": connect.Int64Schema, "Timestamp": timestampSchema,
		"Date": {Type: connect.TypeInt32, Name: connect.DateName, Version: 1},
		"Time": {Type: connect.TypeInt32, Name: connect.TimeName, Version: 1},
	}[c.target]
	if s.Optional {
		changed = changed.OrNull()
	}
	return changed, nil
}

func (c *timestampConverter) convert(v any) (any, error) {
	t, err := c.time(v)
	if v == nil || err != nil {
		return nil, err
	}
	switch c.target {
	case "string":
		return c.format.Format(t), nil
	case "unix":
		if c.unit == time.Second {
			return t.Unix(), nil
		}
		return t.UnixMilli() * int64(time.Millisecond/c.unit), nil
	case "Date":
		return t.Truncate(24 * time.Hour), nil
	case "Time":
		return time.UnixMilli(((t.UnixMilli() % dayMillis) + dayMillis) % dayMillis).UTC(), nil
	}
	return t, nil
}

const dayMillis = 24 * 60 * 60 * 1000

// time reads every form that a time may have.
func (c *timestampConverter) time(v any) (time.Time, error) {
	switch v := v.(type) {
	case nil:
		return time.Time{}, nil
	case time.Time:
		return v, nil
	case int64:
		if c.unit == time.Second {
			return time.Unix(v, 0).UTC(), nil
		}
		return time.UnixMilli(v / int64(time.Millisecond/c.unit)).UTC(), nil
	case string:
		if c.format == nil {
			return time.Time{}, errors.New("format: required to parse a string as a timestamp")
		}
		return c.format.Parse(v)
	}
	return time.Time{}, fmt.Errorf("TimestampConverter does not support %s as timestamps", kind(v))
}
