package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/murmur3"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

// Spec says how the rows of a table are partitioned.
type Spec struct {
	ID     int              `json:"spec-id"`
	Fields []PartitionField `json:"fields"`
}

// PartitionField is a transform of a column.
type PartitionField struct {
	SourceID  int    `json:"source-id"`
	ID        int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// Transform computes a partition value: a bool, int32, int64 or string.
type Transform struct {
	Result Kind
	Apply  func(notNull any) (any, error)
}

const (
	hourMicros = int64(time.Hour / time.Microsecond)
	dayMicros  = 24 * hourMicros
)

// NewTransform fails for a transform that Iceberg lacks for the source type, and for decimal, binary and float sources.
func NewTransform(name string, source Kind) (Transform, error) {
	base, argument, _ := strings.Cut(strings.TrimSuffix(name, "]"), "[")
	width, _ := strconv.ParseInt(argument, 10, 32)
	stamped := source == Timestamp || source == TimestampTZ
	ordered := source == Int || source == Long || source == String
	switch {
	case base == "void":
		return Transform{Int, func(any) (any, error) { return nil, nil }}, nil
	case base == "identity" && (ordered || stamped || source == Date || source == Boolean):
		return Transform{source, func(v any) (any, error) { return v, nil }}, nil
	case base == "bucket" && width > 0 && (ordered || stamped || source == Date):
		return Transform{Int, func(v any) (any, error) { return int32(hash(v)&math.MaxInt32) % int32(width), nil }}, nil
	case base == "truncate" && width > 0 && ordered:
		return Transform{source, func(v any) (any, error) { return truncate(v, width) }}, nil
	case base == "hour" && stamped:
		return Transform{Int, hourOf}, nil
	case base == "day" && (stamped || source == Date):
		return Transform{Date, func(v any) (any, error) { return dayOf(v), nil }}, nil
	case base == "month" && (stamped || source == Date):
		return Transform{Int, func(v any) (any, error) { return monthOf(v), nil }}, nil
	case base == "year" && (stamped || source == Date):
		return Transform{Int, func(v any) (any, error) { return int32(floorDiv(int64(monthOf(v)), 12)), nil }}, nil
	}
	return Transform{}, fmt.Errorf("the partition transform %s is not supported for the type %s", name, source)
}

func floorDiv(n, d int64) int64 {
	if n%d < 0 {
		return n/d - 1
	}
	return n / d
}

var errPartitionRange = errors.New("the value is out of range for its partition transform")

func hourOf(v any) (any, error) {
	hour := floorDiv(v.(int64), hourMicros)
	if hour != int64(int32(hour)) {
		return nil, errPartitionRange
	}
	return int32(hour), nil
}

func dayOf(v any) int32 {
	if micros, ok := v.(int64); ok {
		return int32(floorDiv(micros, dayMicros))
	}
	return v.(int32)
}

func monthOf(v any) int32 {
	year, month, _ := time.Unix(int64(dayOf(v))*86400, 0).UTC().Date()
	return int32((year-1970)*12 + int(month) - 1)
}

func hash(v any) uint32 {
	switch v := v.(type) {
	case int32:
		return hash(int64(v))
	case int64:
		return murmur3.Sum32(binary.LittleEndian.AppendUint64(nil, uint64(v)))
	}
	return murmur3.StringSum32(v.(string))
}

func truncate(v any, width int64) (any, error) {
	switch v := v.(type) {
	case int32:
		if n := floorDiv(int64(v), width) * width; n >= math.MinInt32 {
			return int32(n), nil
		}
	case int64:
		if n := floorDiv(v, width) * width; n <= v {
			return n, nil
		}
	case string:
		return prefix(v, int(width)), nil
	}
	return nil, errPartitionRange
}

// prefix returns the first n code points.
func prefix(s string, n int) string {
	for i := range s {
		n--
		if n < 0 {
			return s[:i]
		}
	}
	return s
}

// SpecFor returns the spec that partitions by terms: one that the table has, or a new one.
func (m *Metadata) SpecFor(terms []partitioning.Term) (Spec, error) {
	spec, lastID, schema := Spec{Fields: []PartitionField{}}, m.LastPartitionID, m.Schema()
	var earlier []PartitionField
	for _, s := range m.Specs {
		spec.ID, earlier = max(spec.ID, s.ID+1), append(earlier, s.Fields...)
	}
	for _, term := range terms {
		source, _ := schema.ByName(term.Column)
		if source == nil {
			return spec, fmt.Errorf("the table has no column %s", term.Column)
		}
		if _, err := NewTransform(term.Transform, source.Type.Kind); err != nil {
			return spec, fmt.Errorf("column %s: %w", term.Column, err)
		}
		f := PartitionField{SourceID: source.ID, Name: term.Column, Transform: term.Transform}
		same := func(e PartitionField) bool { return e.SourceID == f.SourceID && e.Transform == f.Transform }
		if i := slices.IndexFunc(earlier, same); i >= 0 {
			f = earlier[i]
		} else {
			lastID++
			f.ID, f.Name = lastID, partitionName(schema, term)
		}
		spec.Fields = append(spec.Fields, f)
	}
	if i := slices.IndexFunc(m.Specs, func(s Spec) bool { return slices.Equal(s.Fields, spec.Fields) }); i >= 0 {
		return m.Specs[i], nil
	}
	return spec, nil
}

// partitionName is that of the column only for the identity transform.
func partitionName(schema *Schema, term partitioning.Term) string {
	if term.Transform == "identity" {
		return term.Column
	}
	name := term.Column + "_" + strings.NewReplacer("[", "_", "]", "").Replace(term.Transform)
	for taken, _ := schema.ByName(name); taken != nil; taken, _ = schema.ByName(name) {
		name += "_"
	}
	return name
}

// partitionKinds returns a spec and the types of its values. The source of an old spec may be only in an old schema.
func (m *Metadata) partitionKinds(specID int) (Spec, []Kind, error) {
	at := slices.IndexFunc(m.Specs, func(s Spec) bool { return s.ID == specID })
	if at < 0 {
		return Spec{}, nil, fmt.Errorf("the table has no partition spec %d", specID)
	}
	var kinds []Kind
	for _, f := range m.Specs[at].Fields {
		source, _ := m.Schema().ByID(f.SourceID)
		for i := len(m.Schemas) - 1; source == nil && i >= 0; i-- {
			source, _ = m.Schemas[i].ByID(f.SourceID)
		}
		if source == nil {
			return Spec{}, nil, fmt.Errorf("the partition field %s has no source column", f.Name)
		}
		t, err := NewTransform(f.Transform, source.Type.Kind)
		if err != nil {
			return Spec{}, nil, err
		}
		kinds = append(kinds, t.Result)
	}
	return m.Specs[at], kinds, nil
}

// AppendPartitionKey appends text that is equal for equal partition values.
func AppendPartitionKey(b []byte, values []any) []byte {
	for _, v := range values {
		switch v := v.(type) {
		case int32:
			b = strconv.AppendInt(b, int64(v), 10)
		case int64:
			b = strconv.AppendInt(b, v, 10)
		case string:
			b = strconv.AppendQuote(b, v)
		case bool:
			b = strconv.AppendBool(b, v)
		}
		b = append(b, '/')
	}
	return b
}
