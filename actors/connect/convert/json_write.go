package convert

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
)

// bufferMax is the largest buffer that is kept for the next value, in bytes.
const bufferMax = 1 << 20

// jsonWriter appends values to one buffer, by their schemas if they have any.
type jsonWriter struct {
	schemas, defaults, numeric bool
	fillsRequired              bool
	// known has the text of schemas that were written before, as in the envelope.
	known  cache[*connect.Schema, []byte]
	buffer []byte
}

func (w *jsonWriter) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Schema == nil && d.Value == nil {
		return nil, nil
	}
	b := w.buffer[:0]
	var err error
	if w.schemas {
		if b, err = w.envelope(b, d); err != nil {
			return nil, err
		}
		b = append(b, '}')
	} else if b, err = w.value(b, d.Schema, d.Value); err != nil {
		return nil, err
	}
	if cap(b) <= bufferMax {
		w.buffer = b
	}
	return bytes.Clone(b), nil
}

func (w *jsonWriter) envelope(b []byte, d connect.Data) ([]byte, error) {
	schema, ok := w.known.m[d.Schema]
	if !ok {
		var err error
		if schema, err = w.schema(nil, d.Schema, ""); err != nil {
			return nil, err
		}
		w.known.put(d.Schema, schema)
	}
	b = append(append(append(b, `{"schema":`...), schema...), `,"payload":`...)
	return w.value(b, d.Schema, d.Value)
}

func (w *jsonWriter) value(b []byte, s *connect.Schema, v any) ([]byte, error) {
	if s == nil {
		return w.free(b, v)
	}
	if v == nil {
		switch {
		case s.Default != nil && (w.defaults || w.fillsRequired && !s.Optional):
			return w.value(b, s, s.Default)
		case s.Optional:
			return append(b, "null"...), nil
		}
		return nil, errors.New("Conversion error: null value for field that is required and has no default value")
	}
	switch v := v.(type) {
	case time.Time:
		return appendTime(b, s, v)
	case connect.Decimal:
		return w.decimal(b, s, v)
	}
	return w.typed(b, s, v)
}

// typed writes what has no type of its own by its name.
func (w *jsonWriter) typed(b []byte, s *connect.Schema, v any) ([]byte, error) {
	if connect.TypeOf(v) != s.Type {
		return nil, fmt.Errorf("Invalid type for %s: %T", s.Type, v)
	}
	switch v := v.(type) {
	case []any:
		return w.array(b, s.Element, v)
	case map[string]any:
		return w.object(b, s.Element, v)
	case map[any]any:
		return w.pairs(b, s, v)
	}
	return w.free(b, v)
}

// free writes a value by its Go type alone.
func (w *jsonWriter) free(b []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return append(b, "null"...), nil
	case int64, int32, int16, int8:
		n, _ := integer(v)
		return strconv.AppendInt(b, n, 10), nil
	case int:
		return strconv.AppendInt(b, int64(v), 10), nil
	case string:
		return appendQuoted(b, v), nil
	case bool:
		return strconv.AppendBool(b, v), nil
	case float64:
		return appendNumber(b, v, 64), nil
	case float32:
		return appendNumber(b, float64(v), 32), nil
	case []byte:
		return appendBase64(b, v), nil
	case time.Time:
		return strconv.AppendInt(b, v.UnixMilli(), 10), nil
	case connect.Decimal:
		return connect.AppendText(b, v), nil
	case []any:
		return w.array(b, nil, v)
	case map[string]any:
		return w.object(b, nil, v)
	case map[any]any:
		return w.pairs(b, &connect.Schema{}, v)
	case *connect.Struct:
		return w.structure(b, v)
	}
	return nil, fmt.Errorf("Go type %T does not have a corresponding schema type", v)
}

func (w *jsonWriter) structure(b []byte, v *connect.Struct) (_ []byte, err error) {
	b = append(b, '{')
	for i := range v.Schema.Fields {
		field := &v.Schema.Fields[i]
		b = append(appendQuoted(comma(b, i), field.Name), ':')
		if b, err = w.value(b, field.Schema, v.Values[i]); err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		}
	}
	return append(b, '}'), nil
}

func (w *jsonWriter) array(b []byte, element *connect.Schema, v []any) (_ []byte, err error) {
	b = append(b, '[')
	for i := range v {
		if b, err = w.value(comma(b, i), element, v[i]); err != nil {
			return nil, err
		}
	}
	return append(b, ']'), nil
}

func (w *jsonWriter) object(b []byte, element *connect.Schema, v map[string]any) (_ []byte, err error) {
	b = append(b, '{')
	for i, key := range connect.SortedKeys(v) {
		b = append(appendQuoted(comma(b, i), key), ':')
		if b, err = w.value(b, element, v[key]); err != nil {
			return nil, err
		}
	}
	return append(b, '}'), nil
}

// pairs writes a map whose keys are no strings: [[key, value], …].
func (w *jsonWriter) pairs(b []byte, s *connect.Schema, v map[any]any) (_ []byte, err error) {
	b = append(b, '[')
	for i, key := range connect.SortedKeys(v) {
		if b, err = w.value(append(comma(b, i), '['), s.Key, key); err != nil {
			return nil, err
		}
		if b, err = w.value(append(b, ','), s.Element, v[key]); err != nil {
			return nil, err
		}
		b = append(b, ']')
	}
	return append(b, ']'), nil
}

func (w *jsonWriter) decimal(b []byte, s *connect.Schema, v connect.Decimal) ([]byte, error) {
	scale, err := scaleOf(s)
	switch {
	case err != nil:
		return nil, err
	case scale != v.Scale:
		return nil, fmt.Errorf("Decimal value has mismatching scale for given Decimal schema. Schema has scale %d, value has scale %d.", scale, v.Scale)
	case w.numeric:
		return connect.AppendText(b, v), nil
	}
	return appendBase64(b, connect.TwosComplement(v.Unscaled)), nil
}

func appendTime(b []byte, s *connect.Schema, t time.Time) ([]byte, error) {
	milli := t.UnixMilli()
	switch s.Name {
	case connect.TimestampName:
	case connect.DateName:
		if milli%dayMillis != 0 {
			return nil, errors.New("Kafka Connect Date type should not have any time fields set to non-zero values.")
		}
		milli /= dayMillis
	case connect.TimeName:
		if milli < 0 || milli > dayMillis { // 24:00 is a time of day to Kafka Connect
			return nil, errors.New("Kafka Connect Time type should not have any date fields set to non-zero values.")
		}
	default:
		return nil, fmt.Errorf("Invalid type for %s: a time", s.Type)
	}
	return strconv.AppendInt(b, milli, 10), nil
}

const dayMillis = 24 * 60 * 60 * 1000

func comma(b []byte, i int) []byte {
	if i > 0 {
		return append(b, ',')
	}
	return b
}

// appendQuoted appends a text as Jackson writes it, so that keys have the same bytes and so the same partitions: what is beyond 16 bits as two escaped surrogates.
func appendQuoted(b []byte, s string) []byte {
	b = append(b, '"')
	start := 0 // of what is not yet appended
	for i := 0; i < len(s); {
		if c := s[i]; c >= ' ' && c < utf8.RuneSelf && c != '"' && c != '\\' {
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		if r >= utf8.RuneSelf && r <= 0xffff && (r != utf8.RuneError || size > 1) {
			i += size
			continue
		}
		b = appendEscaped(append(b, s[start:i]...), r)
		i += size
		start = i
	}
	return append(append(b, s[start:]...), '"')
}

func appendEscaped(b []byte, r rune) []byte {
	switch r {
	case '"', '\\':
		return append(b, '\\', byte(r))
	case '\b':
		return append(b, `\b`...)
	case '\f':
		return append(b, `\f`...)
	case '\n':
		return append(b, `\n`...)
	case '\r':
		return append(b, `\r`...)
	case '\t':
		return append(b, `\t`...)
	case utf8.RuneError: // what is no UTF-8
		return utf8.AppendRune(b, r)
	}
	if r > 0xffff {
		high, low := utf16.EncodeRune(r)
		return fmt.Appendf(b, `\u%04X\u%04X`, high, low)
	}
	return fmt.Appendf(b, `\u%04X`, r)
}

func appendNumber(b []byte, f float64, bits int) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return append(connect.AppendFloat(append(b, '"'), f, bits), '"')
	}
	return connect.AppendFloat(b, f, bits)
}

func appendBase64(b, v []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), v), '"')
}
