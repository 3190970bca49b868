// Package columns turns record values into the rows of a table. It does no I/O.
//
// A Shape describes the values of one Avro, Protobuf or Connect schema in Iceberg's types. Evolve finds or adds a
// column for each of its fields, and Project compiles the conversion. A value that would change in it is an error.
package columns

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// Limits of a table, and so of a schema with its type references expanded.
const (
	fieldsMax = 5000
	depthMax  = 32
)

var errTooLarge = fmt.Errorf("a table has at most %d fields, nested %d levels deep", fieldsMax, depthMax)

// Shape describes values as a decoder returns them.
type Shape struct {
	Kind             format.Kind
	Precision, Scale int
	// Members are the fields of a struct, the element of a list, or the key and the value of a map.
	Members []*Member
	// Read converts a value that is not nil: a scalar to the Go type of its Kind, a list to []any, a map to
	// parquet.Entries, and a struct to what its members' Get takes. It is nil if the value has that form already.
	Read func(any) (any, error)
	// Plain is the shape without its logical type, for a column that is older than that. It may be nil.
	Plain *Shape
	// Unit says what the plain values count, such as "timestamp in ms". It is empty without a logical type.
	Unit string
	// Union says that one member has a value.
	Union bool
	// Inferred says that the shape comes from values or from the table, so a change of it is none of a source's schema.
	Inferred bool
	// scratch says that a projection may reuse the memory of a value for its result.
	scratch bool
}

// Member is a part of a Shape.
type Member struct {
	Name, Doc string
	Aliases   []string // earlier names
	Tag       string   // identifies the field whatever its name is; may be empty
	Filled    bool     // it has a default other than null, or is never null
	Shape     *Shape
	Get       func(parent any) any // of a struct's field
	ID        int                  // of its column; Evolve sets it
	unfit     error                // of every value, for the column that Evolve has found
}

// Convert applies Read.
func (s *Shape) Convert(v any) (any, error) {
	if s.Read == nil {
		return v, nil
	}
	return s.Read(v)
}

// Member returns the field with a name, or nil.
func (s *Shape) Member(name string) *Member {
	for _, m := range s.Members {
		if m.Name == name && s.Kind == format.Struct {
			return m
		}
	}
	return nil
}

func scalar[T any](kind format.Kind, read func(T) (any, error)) *Shape {
	return &Shape{Kind: kind, Read: func(v any) (any, error) {
		if t, ok := v.(T); ok {
			return read(t)
		}
		return nil, fmt.Errorf("a %T is not a valid %s", v, kind)
	}}
}

func listOf(element *Shape, read func(any) (any, error)) *Shape {
	return &Shape{Kind: format.List, Members: []*Member{{Name: "element", Shape: element}}, Read: read}
}

func mapOf(key, value *Shape, read func(any) (any, error)) *Shape {
	members := []*Member{{Name: "key", Shape: key}, {Name: "value", Shape: value}}
	return &Shape{Kind: format.Map, Members: members, Read: read}
}

// structOf gives a struct without fields one that is always null, because Parquet has no empty groups.
func structOf(members []*Member) *Shape {
	if len(members) == 0 {
		members = []*Member{{Name: "_empty", Shape: &Shape{Kind: format.Boolean}, Get: func(any) any { return nil }}}
	}
	return &Shape{Kind: format.Struct, Members: members}
}

// budget bounds the work for one schema.
type budget struct{ fields, depth int }

func (b *budget) enter() error {
	b.fields++
	b.depth++
	if b.fields > 2*fieldsMax || b.depth > 2*depthMax {
		return errTooLarge
	}
	return nil
}

// Bytes is the shape of byte slices.
var Bytes = &Shape{Kind: format.Binary}

var errNotText = errors.New("the string is not valid UTF-8")

// Text is the shape of strings. One invalid string would fail every query of its column.
func Text() *Shape {
	return &Shape{Kind: format.String, Read: func(v any) (any, error) {
		if s, ok := v.(string); !ok || !utf8.ValidString(s) {
			return nil, errNotText
		}
		return v, nil
	}}
}

// The units of times, in microseconds.
const (
	micros = 1
	millis = 1000
)

func integer(v any) (int64, bool) {
	switch n := v.(type) {
	case int8:
		return int64(n), true
	case int16:
		return int64(n), true
	case int32:
		return int64(n), true
	case int64:
		return n, true
	}
	return 0, false
}

// moment is the shape of times and timestamps that count a unit, or are a time.Time of whole milliseconds.
func moment(kind format.Kind, unit int64) *Shape {
	name := strings.TrimSuffix(string(kind), "tz") + map[int64]string{millis: " in ms", micros: " in µs"}[unit]
	return &Shape{Kind: kind, Unit: name, Read: func(v any) (any, error) {
		n, ok := integer(v)
		if t, isTime := v.(time.Time); isTime {
			n, ok = t.UnixMilli(), unit == millis
			if t.Nanosecond()%1e6 != 0 && t.Nanosecond()%1e3 == 0 { // from ProtobufConverter
				return t.UnixMicro(), nil
			} else if t.Nanosecond()%1e6 != 0 {
				return nil, errNanos
			}
		}
		if !ok || n > math.MaxInt64/unit || n < math.MinInt64/unit ||
			kind == format.Time && (n < 0 || n*unit >= int64(24*time.Hour/time.Microsecond)) {
			return nil, fmt.Errorf("%v is out of range for the type %s", v, kind)
		}
		return n * unit, nil
	}}
}

var errNanos = errors.New("the timestamp has nanoseconds, and the column has microseconds")

// decimal is the shape of what read makes a connect.Decimal. It is a string if no Iceberg decimal has its scale.
func decimal(precision, scale int, read func(any) (any, error)) *Shape {
	if scale >= 0 && scale <= format.PrecisionMax && precision <= format.PrecisionMax {
		if precision < max(1, scale) {
			precision = format.PrecisionMax
		}
		return &Shape{Kind: format.Decimal, Precision: precision, Scale: scale, Read: read}
	}
	return &Shape{Kind: format.String, Read: func(v any) (any, error) {
		d, err := read(v)
		if err != nil {
			return nil, err
		}
		return decimalText(d.(connect.Decimal))
	}}
}

// decimalText refuses what would take long to print.
func decimalText(d connect.Decimal) (any, error) {
	if d.Scale > connect.ScaleMax || d.Scale < -connect.ScaleMax || d.Unscaled.BitLen() > 8*connect.ScaleMax {
		return nil, errors.New("the decimal is too long")
	}
	return d.String(), nil
}

// declaredPrecision is 0 for the 64 that Avro converters declare when they know none.
func declaredPrecision(text string) int {
	if n, _ := strconv.Atoi(text); n != 64 {
		return n
	}
	return 0
}
