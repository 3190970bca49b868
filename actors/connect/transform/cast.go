package transform

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

var castPlugins = forBoth("Cast", "Changes the type of fields, or of the whole value.", connect.Settings{
	{Name: "spec", Type: connect.List, Required: true, Importance: connect.High,
		Doc: "Fields and their new types, as field1:type,field2:type, or one type for the whole value: int8, int16, int32, int64, float32, float64, boolean or string."},
	defaultsSetting,
}, changes(newCast))

var castTypes = map[string]connect.Type{
	"int8": connect.TypeInt8, "int16": connect.TypeInt16, "int32": connect.TypeInt32, "int64": connect.TypeInt64,
	"float32": connect.TypeFloat32, "float64": connect.TypeFloat64, "boolean": connect.TypeBoolean, "string": connect.TypeString,
}

type cast struct {
	whole  connect.Type // 0: only fields
	fields map[string]connect.Type
	nulls  defaults
	known  remembered[*connect.Schema]
}

func newCast(config connect.Config) (change, error) {
	c := &cast{fields: map[string]connect.Type{}, nulls: defaultsOf(config), known: remembered[*connect.Schema]{}}
	spec := config.List("spec")
	for _, one := range spec {
		field, name, ok := strings.Cut(one, ":")
		if !ok {
			field, name = "", one
		}
		t := castTypes[strings.ToLower(strings.TrimSpace(name))]
		switch {
		case t == 0:
			return nil, fmt.Errorf("spec: cannot cast to type %q", name)
		case ok:
			c.fields[strings.TrimSpace(field)] = t
		case len(spec) > 1:
			return nil, errors.New("spec: Cast transformations that specify a type to cast the entire value to may only specify a single cast in their spec")
		default:
			c.whole = t
		}
	}
	if len(spec) == 0 {
		return nil, errors.New("spec: Must specify at least one field to cast.")
	}
	return c.change, nil
}

func (c *cast) change(d connect.Data) (connect.Data, error) {
	switch {
	case d.Value == nil:
		return d, nil
	case d.Schema == nil:
		return c.free(d)
	}
	schema, err := c.known.of(d.Schema, func() (*connect.Schema, error) { return c.schema(d.Schema) })
	if err != nil {
		return d, err
	}
	if c.whole != 0 {
		v, err := castTo(d.Schema, d.Value, c.whole)
		return connect.Data{Schema: schema, Value: v}, err
	}
	s, err := structOf(d, "cast types")
	if err != nil {
		return d, err
	}
	values := c.nulls.all(s)
	for i, field := range s.Schema.Fields {
		if t := c.fields[field.Name]; t != 0 {
			if values[i], err = castTo(field.Schema, values[i], t); err != nil {
				return d, fmt.Errorf("field %s: %w", field.Name, err)
			}
		}
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: values}}, nil
}

func (c *cast) free(d connect.Data) (_ connect.Data, err error) {
	if c.whole != 0 {
		d.Value, err = castFree(d.Value, c.whole)
		return d, err
	}
	m, err := mapOf(d, "cast types")
	if err != nil {
		return d, err
	}
	m = maps.Clone(m)
	for field, t := range c.fields {
		if m[field], err = castFree(m[field], t); err != nil {
			return d, fmt.Errorf("field %s: %w", field, err)
		}
	}
	return connect.Data{Value: m}, nil
}

func (c *cast) schema(s *connect.Schema) (_ *connect.Schema, err error) {
	if c.whole != 0 {
		changed := s.Clone()
		changed.Type = c.whole
		changed.Default, err = castTo(s, s.Default, c.whole)
		return changed, err
	}
	changed := s.Clone()
	changed.Default = nil
	for i, field := range s.Fields {
		t := c.fields[field.Name]
		if t == 0 {
			continue
		}
		other := &connect.Schema{Type: t, Optional: field.Schema.Optional}
		if other.Default, err = castTo(field.Schema, field.Schema.Default, t); err != nil {
			return nil, fmt.Errorf("the default of field %s: %w", field.Name, err)
		}
		changed.Fields[i].Schema = other
	}
	return changed, nil
}

// castFree has the types that values without a schema have.
func castFree(v any, t connect.Type) (any, error) {
	v, err := castTo(nil, v, t)
	switch v := v.(type) {
	case int8:
		return int64(v), err
	case int16:
		return int64(v), err
	case int32:
		return int64(v), err
	case float32:
		f, _ := strconv.ParseFloat(strconv.FormatFloat(float64(v), 'g', -1, 32), 64)
		return f, err
	}
	return v, err
}

// castTo changes a value of a schema, if it has one, as Java's narrowing and parsing do. Source: Cast.castValueToType.
func castTo(s *connect.Schema, v any, t connect.Type) (any, error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case []any, map[string]any, map[any]any, *connect.Struct:
		return nil, fmt.Errorf("Cast transformation does not support casting from %s", kind(v))
	case time.Time:
		if t != connect.TypeString {
			return castTo(nil, encodeTime(s, v), t)
		}
	}
	switch t {
	case connect.TypeString:
		if b, ok := v.([]byte); ok {
			return base64.StdEncoding.EncodeToString(b), nil
		}
		return connect.TextOf(v), nil
	case connect.TypeBoolean:
		if text, ok := v.(string); ok {
			return strings.EqualFold(text, "true"), nil
		}
		n, err := castInteger(v, 64)
		return n != 0, err
	case connect.TypeFloat32:
		f, err := castFloat(v, 32)
		return float32(f), err
	case connect.TypeFloat64:
		return castFloat(v, 64)
	case connect.TypeInt8:
		n, err := castInteger(v, 8)
		return int8(n), err
	case connect.TypeInt16:
		n, err := castInteger(v, 16)
		return int16(n), err
	case connect.TypeInt32:
		n, err := castInteger(v, 32)
		return int32(n), err
	}
	return castInteger(v, 64)
}

// encodeTime is the number that a time is in topics.
func encodeTime(s *connect.Schema, t time.Time) int64 {
	if s != nil && s.Name == connect.DateName {
		return t.Unix() / (24 * 60 * 60)
	}
	return t.UnixMilli()
}

// castInteger has a number whose lowest bits count, and floating point numbers end at the largest of 32 or 64 bits.
func castInteger(v any, bits int) (int64, error) {
	switch v := v.(type) {
	case int64:
		return v, nil
	case int32:
		return int64(v), nil
	case int16:
		return int64(v), nil
	case int8:
		return int64(v), nil
	case bool:
		if v {
			return 1, nil
		}
		return 0, nil
	case float32:
		return castInteger(float64(v), bits)
	case float64:
		return truncate(v, bits), nil
	case connect.Decimal:
		return wholePart(v), nil
	case string:
		n, err := strconv.ParseInt(v, 10, bits)
		if err != nil {
			return 0, fmt.Errorf("Value (%s) was out of range for requested data type", v)
		}
		return n, nil
	}
	return 0, fmt.Errorf("Unexpected type in Cast transformation: %s", kind(v))
}

func truncate(f float64, bits int) int64 {
	low, high := int64(math.MinInt32), int64(math.MaxInt32)
	if bits == 64 {
		low, high = math.MinInt64, math.MaxInt64
	}
	switch {
	case f != f:
		return 0
	case f <= float64(low):
		return low
	case f >= float64(high):
		return high
	}
	return int64(f)
}

func wholePart(d connect.Decimal) int64 {
	text, _, _ := strings.Cut(d.String(), ".")
	n, _ := new(big.Int).SetString(text, 10)
	return new(big.Int).And(n, new(big.Int).SetUint64(math.MaxUint64)).Int64()
}

func castFloat(v any, bits int) (float64, error) {
	switch v := v.(type) {
	case float64:
		return v, nil
	case float32:
		return float64(v), nil
	case connect.Decimal:
		return castFloat(v.String(), bits)
	case string:
		f, err := strconv.ParseFloat(strings.TrimSpace(v), bits)
		if err != nil && !errors.Is(err, strconv.ErrRange) {
			return 0, fmt.Errorf("Value (%s) was out of range for requested data type", v)
		}
		return f, nil
	}
	n, err := castInteger(v, 64)
	return float64(n), err
}
