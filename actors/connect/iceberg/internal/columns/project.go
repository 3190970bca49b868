package columns

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// Projection converts a value to a row. An error names the column.
type Projection func(value any) (*connect.Struct, error)

// ColumnError says that the value of a field does not fit its column.
type ColumnError struct {
	Column, Field string
	Err           error
}

func (e *ColumnError) Error() string { return e.Column + ": " + e.Err.Error() }
func (e *ColumnError) Unwrap() error { return e.Err }

// convert takes a value that is not nil.
type convert func(any) (any, error)

// Project compiles the conversion from a struct shape whose members have their IDs. file is FileSchema(fields).
func Project(row *Shape, fields []format.Field, file *connect.Schema) Projection {
	c := compile(row, format.Type{Kind: format.Struct, Fields: fields}, file)
	return func(value any) (*connect.Struct, error) {
		v, err := c(value)
		row, _ := v.(*connect.Struct)
		return row, err
	}
}

// cellsMax bounds the elements of a list times their columns. An element of one byte can have thousands of nulls.
const cellsMax = 1 << 23

func compile(s *Shape, t format.Type, file *connect.Schema) convert {
	var c convert
	switch {
	case s.Kind == format.Struct && t.Kind == format.Struct:
		c = compileStruct(s, t, file)
	case s.Union:
		c = compileBranches(s, t, file)
	case s.Kind == format.List && t.Kind == format.List:
		element := compileField(s.Members[0], t.Fields[0], file.Element)
		most := cellsMax / parquet.Columns(file.Element)
		c = func(v any) (any, error) {
			if list := v.([]any); len(list) > most {
				return nil, fmt.Errorf("the list has %d elements, and at most %d fit in memory", len(list), most)
			}
			return convertAll(element, v.([]any), s.scratch)
		}
	case s.Kind == format.Map && t.Kind == format.Map:
		c = compileMap(s, t, file)
	case s.Kind == t.Kind && t.Kind != format.Decimal && s.Read != nil:
		return s.Read
	case s.Kind == t.Kind && t.Kind != format.Decimal:
		return func(v any) (any, error) { return v, nil }
	case s.Plain != nil && s.Kind != t.Kind && holds(t.Kind, s.Plain.Kind):
		return compile(s.Plain, t, file)
	default:
		c = coercion(s.Kind, t)
	}
	if s.Read == nil {
		return c
	}
	return func(v any) (any, error) {
		v, err := s.Read(v)
		if err != nil {
			return nil, err
		}
		return c(v)
	}
}

var errNull = errors.New("the column is required, and the value is null")

// compileField is compile for a value that may be nil.
func compileField(m *Member, f format.Field, file *connect.Schema) convert {
	c := compile(m.Shape, f.Type, file)
	if unfit := m.unfit; unfit != nil {
		c = func(any) (any, error) { return nil, unfit }
	}
	return func(v any) (any, error) {
		if v != nil {
			return c(v)
		} else if f.Required {
			return nil, errNull
		}
		return nil, nil
	}
}

func compileStruct(s *Shape, t format.Type, file *connect.Schema) convert {
	gets, converts := make([]func(any) any, len(t.Fields)), make([]convert, len(t.Fields))
	names := make([]string, len(t.Fields))
	inPlace := s.scratch && slices.EqualFunc(s.Members, t.Fields, func(m *Member, f format.Field) bool {
		return m.ID == f.ID
	})
	for i, f := range t.Fields {
		m := &Member{Shape: &Shape{Kind: storedKind}, Get: func(any) any { return nil }}
		if at := slices.IndexFunc(s.Members, func(m *Member) bool { return m.ID == f.ID }); at >= 0 {
			m = s.Members[at]
		}
		gets[i], names[i], converts[i] = m.Get, m.Name, compileField(m, f, file.Fields[i].Schema)
	}
	return func(v any) (_ any, err error) {
		row, _ := v.(*connect.Struct)
		if !inPlace {
			row = connect.NewStruct(file)
		}
		row.Schema = file
		for i, get := range gets {
			row.Values[i], err = converts[i](get(v))
			if err != nil {
				return nil, &ColumnError{t.Fields[i].Name, names[i], err}
			}
		}
		return row, nil
	}
}

func compileBranches(s *Shape, t format.Type, file *connect.Schema) convert {
	var converts []convert
	for _, m := range s.Members {
		converts = append(converts, compile(m.Shape, t, file))
	}
	return func(v any) (any, error) {
		for i, m := range s.Members {
			if branch := m.Get(v); branch != nil {
				return converts[i](branch)
			}
		}
		return nil, errors.New("the union has no value")
	}
}

func compileMap(s *Shape, t format.Type, file *connect.Schema) convert {
	key := compileField(s.Members[0], t.Fields[0], file.Key)
	value := compileField(s.Members[1], t.Fields[1], file.Element)
	return func(v any) (any, error) {
		e := v.(parquet.Entries)
		keys, err := convertAll(key, e.Keys, s.scratch)
		if err != nil {
			return nil, fmt.Errorf("key: %w", err)
		}
		if hasDuplicates(keys) { // which readers refuse
			return nil, errors.New("the map has a key twice")
		}
		values, err := convertAll(value, e.Values, s.scratch)
		return parquet.Entries{Keys: keys, Values: values}, err
	}
}

func hasDuplicates(keys []any) bool {
	if len(keys) < 2 {
		return false
	} else if _, texts := keys[0].(string); texts && len(keys) <= 8 { // faster without a map
		for i, key := range keys {
			if slices.Contains(keys[:i], key) {
				return true
			}
		}
		return false
	}
	seen := make(map[string]struct{}, 8)
	for _, key := range keys {
		text, ok := key.(string)
		if !ok {
			text = connect.TextOf(key)
		}
		seen[text] = struct{}{}
	}
	return len(seen) < len(keys)
}

func convertAll(c convert, values []any, inPlace bool) (_ []any, err error) {
	all := values
	if !inPlace {
		all = make([]any, len(values))
	}
	for i, v := range values {
		all[i], err = c(v)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

var numbers = []format.Kind{format.Int, format.Long, format.Float, format.Double, format.Decimal}

// coercion converts the values of one type that another represents exactly.
func coercion(from format.Kind, to format.Type) convert {
	limit := power(to.Precision)
	switch {
	case from == storedKind:
		return func(v any) (any, error) { return promote(v, to.Kind), nil }
	case from == format.String && to.Kind == format.Binary:
		return func(v any) (any, error) { return []byte(v.(string)), nil }
	case from == format.Binary && to.Kind == format.String:
		text := Text()
		return func(v any) (any, error) { return text.Read(string(v.([]byte))) }
	case slices.Contains(numbers, from) && slices.Contains(numbers, to.Kind):
		return func(v any) (any, error) {
			if n, ok := exactNumber(promote(v, to.Kind), to, limit); ok {
				return n, nil
			}
			return nil, fmt.Errorf("the %s %.100s does not fit the column's type %s", from, connect.TextOf(v), to)
		}
	}
	return func(any) (any, error) { return nil, fmt.Errorf("the value is a %s, and the column is a %s", from, to) }
}

func promote(v any, to format.Kind) any {
	if n, ok := v.(int32); ok && to == format.Long {
		return int64(n)
	} else if f, ok := v.(float32); ok && to == format.Double {
		return float64(f)
	}
	return v
}

func power(exponent int) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil)
}

// exactNumber converts a number to a numeric type. limit is 10 to the power of a decimal type's precision.
func exactNumber(v any, to format.Type, limit *big.Int) (any, bool) {
	d, isDecimal := v.(connect.Decimal)
	switch {
	case isDecimal && to.Kind == format.Decimal && int(d.Scale) == to.Scale:
		return v, d.Unscaled.CmpAbs(limit) < 0
	case !isDecimal && connect.TypeOf(v) == physicalTypes[to.Kind]:
		return v, true
	}
	r := rational(v)
	if r == nil {
		return nil, false
	}
	switch to.Kind {
	case format.Float:
		return r.Float32()
	case format.Double:
		return r.Float64()
	case format.Decimal:
		r.Mul(r, new(big.Rat).SetInt(power(to.Scale)))
		return connect.Decimal{Unscaled: r.Num(), Scale: int32(to.Scale)}, r.IsInt() && r.Num().CmpAbs(limit) < 0
	}
	n := r.Num().Int64()
	if whole := r.IsInt() && r.Num().IsInt64(); to.Kind == format.Long || !whole {
		return n, whole
	}
	return int32(n), n == int64(int32(n))
}

// rational returns nil for NaN, infinity and decimals of absurd size.
func rational(v any) *big.Rat {
	if n, ok := integer(v); ok {
		return new(big.Rat).SetInt64(n)
	}
	if f, ok := promote(v, format.Double).(float64); ok {
		return new(big.Rat).SetFloat64(f)
	}
	const digitsMax = 1000
	d, ok := v.(connect.Decimal)
	switch {
	case !ok || d.Scale > digitsMax || d.Scale < -digitsMax || d.Unscaled.BitLen() > 4*digitsMax:
		return nil
	case d.Scale < 0:
		return new(big.Rat).SetInt(new(big.Int).Mul(d.Unscaled, power(int(-d.Scale))))
	}
	return new(big.Rat).SetFrac(d.Unscaled, power(int(d.Scale)))
}
