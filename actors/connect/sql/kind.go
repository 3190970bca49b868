package sql

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// kind is what a column holds, whatever databases call it.
type kind uint8

const (
	int8s kind = iota + 1
	int16s
	int32s
	int64s
	float32s
	float64s
	booleans
	texts
	binaries
	decimals
	dates
	times      // of a day
	timestamps // without a zone; UTC
	instants   // timestamps with a zone
	documents  // JSON
	uuids
	arrays // of another kind
)

var kinds = map[connect.Type]kind{
	connect.TypeInt8: int8s, connect.TypeInt16: int16s, connect.TypeInt32: int32s, connect.TypeInt64: int64s, connect.TypeFloat32: float32s,
	connect.TypeFloat64: float64s, connect.TypeBoolean: booleans, connect.TypeString: texts, connect.TypeBytes: binaries,
	connect.TypeArray: arrays, connect.TypeMap: documents, connect.TypeStruct: documents,
}

// meaning is what the name of a schema makes of its values; value is nil if they are as they should be.
type meaning struct {
	kind  kind
	value func(any) (any, error)
}

// named are Kafka Connect's names, and those of Debezium. Source: io.debezium.time, io.debezium.data.
var named = map[string]meaning{
	connect.DecimalName:   {decimals, nil},
	connect.DateName:      {dates, nil},
	connect.TimeName:      {times, nil},
	connect.TimestampName: {timestamps, nil},

	"io.debezium.time.Date":                 {dates, since(24 * time.Hour)},
	"io.debezium.time.Time":                 {times, span(time.Millisecond)},
	"io.debezium.time.MicroTime":            {times, span(time.Microsecond)},
	"io.debezium.time.NanoTime":             {times, span(time.Nanosecond)},
	"io.debezium.time.Timestamp":            {timestamps, since(time.Millisecond)},
	"io.debezium.time.MicroTimestamp":       {timestamps, since(time.Microsecond)},
	"io.debezium.time.NanoTimestamp":        {timestamps, since(time.Nanosecond)},
	"io.debezium.time.ZonedTimestamp":       {instants, instant},
	"io.debezium.data.Json":                 {documents, nil},
	"io.debezium.data.Uuid":                 {uuids, nil},
	"io.debezium.data.VariableScaleDecimal": {decimals, scaled},
}

func kindOf(s *connect.Schema) kind {
	if m, ok := named[s.Name]; ok {
		return m.kind
	}
	return kinds[s.Type]
}

// since makes times of numbers that count units since 1970.
func since(unit time.Duration) func(any) (any, error) {
	return func(v any) (any, error) {
		var n int64
		switch v := v.(type) {
		case int32:
			n = int64(v)
		case int64:
			n = v
		default:
			return nil, fmt.Errorf("%T is not a number", v)
		}
		perSecond := int64(time.Second / unit)
		if perSecond == 0 {
			return time.Unix(n*int64(unit/time.Second), 0).UTC(), nil
		}
		return time.Unix(n/perSecond, n%perSecond*int64(unit)).UTC(), nil
	}
}

// span makes text of numbers that count units since midnight. They may be negative, and more than a day.
func span(unit time.Duration) func(any) (any, error) {
	return func(v any) (any, error) {
		t, err := since(unit)(v)
		if err != nil {
			return nil, err
		}
		zero := time.Unix(0, 0).UTC()
		d, sign := t.(time.Time).Sub(zero), ""
		if d < 0 {
			d, sign = d.Abs(), "-"
		}
		return fmt.Sprintf("%s%02d%s", sign, d/time.Hour, zero.Add(d).Format(":04:05.999999999")), nil
	}
}

// instant leaves infinity to the database.
func instant(v any) (any, error) {
	text, _ := v.(string)
	if strings.HasSuffix(text, "infinity") {
		return text, nil
	}
	// Package time reads only years of four digits. The calendar repeats every 400 years.
	dash := strings.IndexByte(text[min(1, len(text)):], '-') + 1
	year, err := strconv.ParseInt(text[:dash], 10, 32)
	if err != nil {
		return nil, fmt.Errorf("%q is not a timestamp", text)
	}
	near := 2000 + int(year%400)
	t, err := time.Parse(time.RFC3339Nano, strconv.Itoa(near)+text[dash:])
	return t.UTC().AddDate(int(year)-near, 0, 0), err
}

func scaled(v any) (any, error) {
	s, _ := v.(*connect.Struct)
	if s == nil {
		return nil, fmt.Errorf("%T is not a variable-scale decimal", v)
	}
	scale, _ := s.Get("scale").(int32)
	digits, _ := s.Get("value").([]byte)
	return connect.Decimal{Unscaled: connect.FromTwosComplement(digits), Scale: scale}, nil
}

// plain makes of a value what all drivers take: bool, int64, float64, string, []byte, time.Time; and []any of them for an array.
func plain(s *connect.Schema, v any) (any, error) {
	if infinity := infinityOf(s, v); infinity != "" {
		return infinity, nil
	}
	k := kindOf(s)
	if m := named[s.Name]; m.value != nil {
		var err error
		if v, err = m.value(v); err != nil {
			return nil, err
		}
	}
	switch v := v.(type) {
	case int8:
		return int64(v), nil
	case int16:
		return int64(v), nil
	case int32:
		return int64(v), nil
	case float32:
		// The shortest text is the same number in both widths.
		return strconv.ParseFloat(strconv.FormatFloat(float64(v), 'g', -1, 32), 64)
	case connect.Decimal:
		return decimalText(v), nil
	case time.Time:
		switch k {
		case dates:
			return calendarText(v, ""), nil
		case times:
			if v.Unix() == secondsPerDay {
				return "24:00:00", nil
			}
			return v.Format("15:04:05.999999999"), nil
		}
		return v, nil
	case *connect.Struct, map[string]any, map[any]any:
		return jsonText(v)
	case []any:
		return elements(s.Element, v)
	}
	return v, nil
}

// plainScaleMax is how many zeros are written out. Whoever writes a record chooses the scale, and 1e2000000000 is for the database to refuse.
const plainScaleMax = 100

func decimalText(d connect.Decimal) string {
	if d.Scale < -plainScaleMax || d.Scale > plainScaleMax {
		return connect.TextOf(d) // with an exponent, where that is shorter
	}
	return d.String()
}

func elements(s *connect.Schema, values []any) (any, error) {
	out := make([]any, len(values))
	for i, v := range values {
		if v == nil {
			continue
		}
		var err error
		if out[i], err = plain(s, v); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func jsonText(v any) (any, error) {
	b, err := json.Marshal(document(v))
	return string(b), err
}

// document is v as package json writes it.
func document(v any) any {
	switch v := v.(type) {
	case *connect.Struct:
		fields := make(map[string]any, len(v.Values))
		for i, f := range v.Schema.Fields {
			fields[f.Name] = document(v.Values[i])
		}
		return fields
	case map[string]any:
		fields := make(map[string]any, len(v))
		for k, value := range v {
			fields[k] = document(value)
		}
		return fields
	case map[any]any:
		fields := make(map[string]any, len(v))
		for k, value := range v {
			fields[fmt.Sprint(k)] = document(value)
		}
		return fields
	case []any:
		all := make([]any, len(v))
		for i := range v {
			all[i] = document(v[i])
		}
		return all
	case connect.Decimal:
		return json.Number(decimalText(v))
	}
	return v
}
