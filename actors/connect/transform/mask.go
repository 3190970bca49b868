package transform

import (
	"fmt"
	"maps"
	"math/big"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

var maskFieldPlugins = forBoth("MaskField", "Masks fields with 0, false, an empty string or a replacement.", connect.Settings{
	{Name: "fields", Type: connect.List, Required: true, Importance: connect.High, Doc: "The names of the fields."},
	{Name: "replacement", Type: connect.Text, Importance: connect.Low, Doc: "Replacement for numbers and strings."},
	defaultsSetting,
}, changes(func(config connect.Config) (change, error) {
	c := maskField{fields: config.List("fields"), replacement: config.Text("replacement"), nulls: defaultsOf(config)}
	c.number = convert.Literal(c.replacement).Value
	return c.change, nil
}))

type maskField struct {
	fields      []string
	replacement string
	number      any // what replacement is, if it is one
	nulls       defaults
}

func (c *maskField) change(d connect.Data) (connect.Data, error) {
	if d.Schema == nil && d.Value == nil {
		return d, nil
	}
	if d.Schema == nil {
		m, err := mapOf(d, "mask fields")
		if err != nil {
			return d, err
		}
		m = maps.Clone(m)
		for _, field := range c.fields {
			if m[field], err = c.masked(m[field]); err != nil {
				return d, fmt.Errorf("field %s: %w", field, err)
			}
		}
		return connect.Data{Value: m}, nil
	}
	s, err := structOf(d, "mask fields")
	if err != nil {
		return d, err
	}
	masked := &connect.Struct{Schema: s.Schema, Values: c.nulls.all(s)}
	for _, field := range c.fields {
		if i := s.Schema.Field(field); i >= 0 {
			if masked.Values[i], err = c.masked(masked.Values[i]); err != nil {
				return d, fmt.Errorf("field %s: %w", field, err)
			}
		}
	}
	return connect.Data{Schema: d.Schema, Value: masked}, nil
}

func (c *maskField) masked(v any) (any, error) {
	custom := c.replacement != ""
	switch v := v.(type) {
	case nil:
		return nil, nil
	case string:
		return c.replacement, nil
	case connect.Decimal:
		return c.decimal(v)
	case int8, int16, int32, int64, float32, float64:
		t := connect.TypeOf(v)
		if !custom {
			return castTo(nil, int64(0), t)
		}
		if _, text := c.number.(string); text {
			return nil, fmt.Errorf("Unable to convert %s to a number", c.replacement)
		}
		return castTo(nil, c.number, t)
	}
	if !custom {
		switch v.(type) {
		case bool:
			return false, nil
		case time.Time:
			return time.Unix(0, 0).UTC(), nil
		case []any:
			return []any{}, nil
		case map[string]any:
			return map[string]any{}, nil
		case map[any]any:
			return map[any]any{}, nil
		}
	}
	return nil, fmt.Errorf("Cannot mask value of type %s", kind(v))
}

// decimal keeps the scale, which belongs to the schema.
func (c *maskField) decimal(v connect.Decimal) (any, error) {
	n := int64(0)
	if c.replacement != "" {
		var err error
		if n, err = castInteger(c.replacement, 64); err != nil {
			return nil, err
		}
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(v.Scale, 0))), nil)
	return connect.Decimal{Unscaled: power.Mul(power, big.NewInt(n)), Scale: v.Scale}, nil
}
