package jsonschema

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

// WriteOptions configure a Writer.
type WriteOptions struct {
	NumericDecimals bool // otherwise base64
	Closed          bool // structs allow no additional properties
	KeepNulls       bool // otherwise a default replaces null
}

// Writer converts Connect's schemas and values. It belongs to one goroutine.
type Writer struct {
	WriteOptions
	// scalars spells them as Java does, so that keys have the same bytes and go to the same partitions.
	scalars connect.Converter
}

// NewWriter returns a writer.
func NewWriter(options WriteOptions) *Writer { return &Writer{options, convert.PlainJSON()} }

// Append appends v as JSON. s may be nil.
func (w *Writer) Append(b []byte, s *connect.Schema, v any) ([]byte, error) {
	if v == nil && s != nil && (!w.KeepNulls || !s.Optional) {
		v = s.Default
	}
	switch typ := connect.TypeOf(v); {
	case v == nil && s != nil && !s.Optional:
		return nil, errors.New("null value for a field that is required and has no default")
	case v == nil:
		return append(b, "null"...), nil
	case s != nil && typ != 0 && typ != s.Type:
		return nil, fmt.Errorf("a value of type %s cannot be written as %s", typ, s.Type)
	}
	switch v := v.(type) {
	case *connect.Struct:
		return w.structure(b, s, v)
	case []any:
		return w.array(b, s, v)
	case object:
		return appendMap(w, b, s, v)
	case map[any]any:
		return appendMap(w, b, s, v)
	}
	return w.scalar(b, s, v)
}

func (w *Writer) scalar(b []byte, s *connect.Schema, v any) ([]byte, error) {
	switch typed := v.(type) {
	case string:
		if !utf8.ValidString(typed) {
			return nil, errors.New("the string is not valid UTF-8")
		}
	case float32, float64:
		if x := reflect.ValueOf(typed).Float(); math.IsNaN(x) || math.IsInf(x, 0) {
			return nil, fmt.Errorf("JSON has no number for %v: have the source write a string", typed)
		}
	case time.Time:
		if typed.Nanosecond()%int(time.Millisecond) != 0 {
			return nil, fmt.Errorf("%s would be truncated to milliseconds: have the source write a number or a string",
				typed.Format(time.RFC3339Nano))
		}
	case connect.Decimal:
		if s != nil && !w.NumericDecimals {
			if scale, err := scaleOf(s); err != nil || scale != typed.Scale {
				return nil, fmt.Errorf("the decimal has scale %d, not %q", typed.Scale, s.Parameters["scale"])
			}
			v = connect.TwosComplement(typed.Unscaled)
		}
	}
	text, err := w.scalars.Write("", connect.Data{Schema: s, Value: v})
	return append(b, text...), err
}

func (w *Writer) structure(b []byte, s *connect.Schema, v *connect.Struct) (_ []byte, err error) {
	if s == nil {
		s = v.Schema
	}
	if len(v.Values) != len(s.Fields) {
		return nil, fmt.Errorf("the struct has %d fields, and its schema %d", len(v.Values), len(s.Fields))
	}
	if isUnion(s) {
		return w.union(b, s, v)
	}
	b = append(b, '{')
	for i, field := range s.Fields {
		if own := v.Schema.Fields[i].Name; own != field.Name {
			return nil, fmt.Errorf("the struct has the field %s where its schema has %s", own, field.Name)
		}
		if b, err = w.member(comma(b, i), field.Name, field.Schema, v.Values[i]); err != nil {
			return nil, err
		}
	}
	return append(b, '}'), nil
}

func (w *Writer) union(b []byte, s *connect.Schema, v *connect.Struct) ([]byte, error) {
	set := -1
	for i, value := range v.Values {
		if value != nil && set >= 0 {
			return nil, errors.New("several branches of a oneOf are set")
		} else if value != nil {
			set = i
		}
	}
	if set < 0 {
		return w.Append(b, &connect.Schema{Optional: s.Optional}, nil)
	}
	return w.Append(b, s.Fields[set].Schema, v.Values[set])
}

func (w *Writer) member(b []byte, name string, s *connect.Schema, v any) (_ []byte, err error) {
	if b, err = w.scalar(b, nil, name); err == nil {
		b, err = w.Append(append(b, ':'), s, v)
	}
	if err != nil {
		return nil, fmt.Errorf("field %.100s: %w", name, err)
	}
	return b, nil
}

func (w *Writer) array(b []byte, s *connect.Schema, items []any) (_ []byte, err error) {
	if s != nil {
		s = s.Element
	}
	b = append(b, '[')
	for i, item := range items {
		if b, err = w.Append(comma(b, i), s, item); err != nil {
			return nil, fmt.Errorf("item %d: %w", i, err)
		}
	}
	return append(b, ']'), nil
}

func appendMap[K comparable](w *Writer, b []byte, s *connect.Schema, m map[K]any) (_ []byte, err error) {
	var keys, values *connect.Schema
	_, asObject := any(m).(object)
	if s != nil {
		keys, values, asObject = s.Key, s.Element, hasObjectForm(s)
	}
	brackets := "[]"
	if asObject {
		brackets = "{}"
	}
	b = append(b, brackets[0])
	for i, key := range connect.SortedKeys(m) {
		if name, isText := any(key).(string); asObject && isText {
			b, err = w.member(comma(b, i), name, values, m[key])
		} else if asObject {
			err = fmt.Errorf("a key of a map with string keys is a %T", key)
		} else if b, err = w.member(append(comma(b, i), '{'), "key", keys, key); err == nil {
			b, err = w.member(append(b, ','), "value", values, m[key])
			b = append(b, '}')
		}
		if err != nil {
			return nil, err
		}
	}
	return append(b, brackets[1]), nil
}

func comma(b []byte, i int) []byte {
	if i > 0 {
		return append(b, ',')
	}
	return b
}
