package registry

import (
	"fmt"
	"math/big"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// toAvro has a value as the library writes it. With nulls, a field that may be null is so in spite of its default.
func toAvro(s *connect.Schema, v any, nulls bool) (_ any, err error) {
	switch v := v.(type) {
	case time.Time:
		if s.Name == connect.TimeName {
			return v.Sub(time.Unix(0, 0)), nil
		}
		return v, nil
	case connect.Decimal:
		power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(v.Scale, -v.Scale))), nil)
		if v.Scale < 0 {
			return new(big.Rat).SetInt(power.Mul(power, v.Unscaled)), nil
		}
		return new(big.Rat).SetFrac(v.Unscaled, power), nil
	case []any:
		all := make([]any, len(v))
		for i := range v {
			if all[i], err = toAvro(s.Element, v[i], nulls); err != nil {
				return nil, err
			}
		}
		return all, nil
	case map[string]any:
		if s.Key.Optional {
			return entries(s, v, nulls)
		}
		m := make(map[string]any, len(v))
		for key, value := range v {
			if m[key], err = toAvro(s.Element, value, nulls); err != nil {
				return nil, err
			}
		}
		return m, nil
	case map[any]any:
		return entries(s, v, nulls)
	case *connect.Struct:
		m := make(map[string]any, len(v.Values))
		for i, field := range v.Schema.Fields {
			value := v.Values[i]
			if value == nil && (!nulls || !field.Schema.Optional) {
				value = field.Schema.Default
			}
			if m[avroFieldName(field.Name)], err = toAvro(field.Schema, value, nulls); err != nil {
				return nil, fmt.Errorf("field %s: %w", field.Name, err)
			}
		}
		return m, nil
	}
	return v, nil
}

func entries[K comparable](s *connect.Schema, v map[K]any, nulls bool) (any, error) {
	all := make([]any, 0, len(v))
	for _, key := range connect.SortedKeys(v) {
		k, err := toAvro(s.Key, key, nulls)
		if err != nil {
			return nil, err
		}
		value, err := toAvro(s.Element, v[key], nulls)
		if err != nil {
			return nil, err
		}
		all = append(all, map[string]any{"key": k, "value": value})
	}
	return all, nil
}

// fromAvro has what the library read by a schema.
func fromAvro(s *connect.Schema, v any) (any, error) {
	if converted, ok := logicalOf(s, v); ok {
		return converted, nil
	}
	switch v := v.(type) {
	case int32:
		switch s.Type {
		case connect.TypeInt8:
			return int8(v), nil
		case connect.TypeInt16:
			return int16(v), nil
		}
	case time.Time:
		if s.Name != connect.DateName && s.Name != connect.TimestampName { // finer than Connect's
			return v.UnixMicro(), nil
		}
		return v.UTC(), nil
	case time.Duration:
		if s.Name != connect.TimeName {
			return v.Microseconds(), nil
		}
		return time.Unix(0, 0).UTC().Add(v), nil
	case *big.Rat:
		return decimalOf(s, v)
	case []any:
		if s.Type == connect.TypeMap {
			return mapOf(s, v)
		}
		all := make([]any, len(v))
		for i := range v {
			var err error
			if all[i], err = fromAvro(s.Element, v[i]); err != nil {
				return nil, err
			}
		}
		return all, nil
	case map[string]any:
		return fieldsOf(s, v)
	case [16]byte:
		return v[:], nil
	}
	return v, nil
}

func fieldsOf(s *connect.Schema, v map[string]any) (_ any, err error) {
	if s.Type == connect.TypeMap {
		m := make(map[string]any, len(v))
		for key, value := range v {
			if m[key], err = fromAvro(s.Element, value); err != nil {
				return nil, err
			}
		}
		return m, nil
	}
	fields := connect.NewStruct(s)
	for i, field := range s.Fields {
		if fields.Values[i], err = fromAvro(field.Schema, v[field.Name]); err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		}
	}
	return fields, nil
}

func mapOf(s *connect.Schema, entries []any) (any, error) {
	text, free := map[string]any{}, map[any]any{}
	for _, entry := range entries {
		fields, _ := entry.(map[string]any)
		key, err := fromAvro(s.Key, fields["key"])
		if err != nil {
			return nil, err
		}
		value, err := fromAvro(s.Element, fields["value"])
		if err != nil {
			return nil, err
		}
		switch key := key.(type) {
		case string:
			text[key] = value
		case nil, bool, int8, int16, int32, int64, float32, float64:
			free[key] = value
		default:
			return nil, fmt.Errorf("keys of a map cannot be of type %s", s.Key.Type)
		}
	}
	if s.Key.Type == connect.TypeString {
		return text, nil
	}
	return free, nil
}

// scaleMax bounds what a schema can make of memory.
const scaleMax = 100_000

func decimalOf(s *connect.Schema, v *big.Rat) (any, error) {
	var scale int32
	if _, err := fmt.Sscan(s.Parameters["scale"], &scale); err != nil || scale < 0 || scale > scaleMax {
		return nil, fmt.Errorf("%q is not a valid decimal scale", s.Parameters["scale"])
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	scaled := new(big.Rat).Mul(v, new(big.Rat).SetInt(power))
	if !scaled.IsInt() {
		return nil, fmt.Errorf("%s has more than %d decimal places", v, scale)
	}
	return connect.Decimal{Unscaled: scaled.Num(), Scale: scale}, nil
}
