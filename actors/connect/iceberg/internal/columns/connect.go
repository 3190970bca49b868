package columns

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

// FromConnect returns the shape of the values of a Connect schema.
func FromConnect(s *connect.Schema) (*Shape, error) { return (&budget{}).connect(s, false) }

// FromFile returns the shape of rows that were read from a table's file, or projected for one. It needs no Evolve.
func FromFile(s *connect.Schema) (*Shape, error) { return (&budget{}).connect(s, true) }

var connectKinds = map[connect.Type]format.Kind{
	connect.TypeInt32: format.Int, connect.TypeInt64: format.Long, connect.TypeFloat32: format.Float,
	connect.TypeFloat64: format.Double, connect.TypeBoolean: format.Boolean, connect.TypeString: format.String,
	connect.TypeBytes: format.Binary,
}

const (
	variableDecimal = "io.debezium.data.VariableScaleDecimal"
	oneOfName       = "io.confluent.connect.json.OneOf"
)

func (b *budget) connect(s *connect.Schema, stored bool) (*Shape, error) {
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer func() { b.depth-- }()
	var parts []connect.Field
	switch {
	case s.Type == connect.TypeStruct && s.Name == variableDecimal:
		return scalar(format.String, func(v *connect.Struct) (any, error) {
			return variableText(v.Get("scale"), v.Get("value"))
		}), nil
	case s.Type == connect.TypeStruct:
		parts = s.Fields
	case s.Type == connect.TypeArray:
		parts = []connect.Field{{Name: "element", Schema: s.Element}}
	case s.Type == connect.TypeMap:
		parts = []connect.Field{{Name: "key", Schema: s.Key}, {Name: "value", Schema: s.Element}}
	case stored && s.Name != connect.DecimalName:
		return &Shape{Kind: storedKind}, nil
	default:
		return connectLeaf(s), nil
	}
	var members []*Member
	for i, f := range parts {
		shape, err := b.connect(f.Schema, stored)
		if err != nil {
			return nil, err
		}
		members = append(members, &Member{
			Name: strings.TrimPrefix(f.Name, oneOfName+"."), Doc: f.Schema.Doc, Shape: shape,
			ID: parquet.FieldID(f.Schema), Get: field(i), Filled: !f.Schema.Optional || f.Schema.Default != nil,
		})
	}
	switch s.Type {
	case connect.TypeArray:
		return &Shape{Kind: format.List, Members: members}, nil
	case connect.TypeMap:
		return &Shape{Kind: format.Map, Members: members, Read: entriesOf}, nil
	}
	shape := structOf(members)
	shape.Union = s.Name == oneOfName || s.Name == "io.confluent.connect.avro.Union"
	return shape, nil
}

func field(i int) func(any) any {
	return func(parent any) any { return parent.(*connect.Struct).Values[i] }
}

// storedKind is that of a file's column, whose type is that of the table or one that Iceberg promotes to it.
const storedKind format.Kind = "stored"

func entriesOf(v any) (any, error) {
	keys, values := parquet.Pairs(v)
	return parquet.Entries{Keys: keys, Values: values}, nil
}

func connectLeaf(s *connect.Schema) *Shape {
	plain := &Shape{Kind: connectKinds[s.Type]}
	switch s.Type {
	case connect.TypeInt8, connect.TypeInt16:
		return &Shape{Kind: format.Int, Read: func(v any) (any, error) {
			n, _ := integer(v)
			return int32(n), nil
		}}
	case connect.TypeString:
		plain = Text()
	}
	if s.Name == connect.DecimalName {
		scale, _ := strconv.Atoi(s.Parameters["scale"])
		read := scalar(format.Decimal, func(d connect.Decimal) (any, error) { return d, nil }).Read
		return decimal(declaredPrecision(s.Parameters[parquet.PrecisionParameter]), scale, read)
	}
	if s.Name == connect.DateName || s.Name == connect.TimeName || s.Name == connect.TimestampName {
		return named(s.Name, nil) // the value is a time.Time
	}
	return named(s.Name, plain)
}

// named returns the shape for a logical type of Connect or Debezium, or plain. Nanoseconds stay plain numbers.
func named(name string, plain *Shape) (s *Shape) {
	switch name {
	case connect.DateName, "io.debezium.time.Date":
		s = &Shape{Kind: format.Date, Unit: "date", Read: date}
	case connect.TimeName, "io.debezium.time.Time":
		s = moment(format.Time, millis)
	case "io.debezium.time.MicroTime":
		s = moment(format.Time, micros)
	case connect.TimestampName:
		s = moment(format.TimestampTZ, millis)
	case "io.debezium.time.Timestamp":
		s = moment(format.Timestamp, millis)
	case "io.debezium.time.MicroTimestamp":
		s = moment(format.Timestamp, micros)
	case "io.debezium.time.ZonedTimestamp":
		s = scalar(format.TimestampTZ, zoned)
	case "io.debezium.time.NanoTimestamp":
		plain.Unit = "timestamp in ns"
		return plain
	case "io.debezium.time.NanoTime":
		plain.Unit = "time in ns"
		return plain
	default:
		return plain
	}
	s.Plain = plain
	if s.Kind != format.Time {
		s.Read = withInfinity(s.Kind, s.Read)
	}
	return s
}

// withInfinity gives PostgreSQL's infinite dates and timestamps the largest number of their column, or its negative.
// DuckDB reads those as infinity.
func withInfinity(kind format.Kind, read func(any) (any, error)) func(any) (any, error) {
	return func(v any) (any, error) {
		switch sign := placeholder.Infinity(v); {
		case sign == 0:
			return read(v)
		case kind == format.Date:
			return int32(sign) * math.MaxInt32, nil
		default:
			return int64(sign) * math.MaxInt64, nil
		}
	}
}

func date(v any) (any, error) {
	days, ok := integer(v)
	if t, isTime := v.(time.Time); isTime {
		days, ok = t.Unix()/86400, t.Unix()%86400 == 0
	}
	if !ok || days < math.MinInt32 || days > math.MaxInt32 {
		return nil, fmt.Errorf("%v is not a date", v)
	}
	return int32(days), nil
}

func zoned(text string) (any, error) {
	rest, cycles := withPlainYear(text)
	t, err := time.Parse(time.RFC3339Nano, rest)
	if err != nil {
		t, err = time.Parse("2006-01-02T15:04Z07:00", rest) // Java omits zero seconds
	}
	if err != nil {
		return nil, fmt.Errorf("%.100q is not a timestamp", text)
	} else if t.Nanosecond()%1000 != 0 {
		return nil, errNanos
	}
	t = t.AddDate(400*cycles, 0, 0)
	if !time.UnixMicro(t.UnixMicro()).Equal(t) {
		return nil, fmt.Errorf("%.100q is out of range for a timestamp", text)
	}
	return t.UnixMicro(), nil
}

// withPlainYear moves a year with a sign into the range that Go parses, by cycles of 400 years.
func withPlainYear(text string) (_ string, cycles int) {
	if text == "" || text[0] != '+' && text[0] != '-' {
		return text, 0
	}
	digits, rest, _ := strings.Cut(text[1:], "-")
	year, err := strconv.ParseInt(text[:1]+digits, 10, 32)
	if err != nil {
		return text, 0
	}
	return fmt.Sprint(2000+year%400, "-", rest), int(year/400) - 5
}

// variableText is for a decimal whose scale differs from row to row, which no column's does.
func variableText(scale, digits any) (any, error) {
	n, ok := scale.(int32)
	b, isBytes := digits.([]byte)
	if !ok || !isBytes {
		return nil, errors.New("the value is not a " + variableDecimal)
	}
	return decimalText(connect.Decimal{Unscaled: connect.FromTwosComplement(b), Scale: n})
}

var physicalTypes = map[format.Kind]connect.Type{
	format.Boolean: connect.TypeBoolean, format.Int: connect.TypeInt32, format.Long: connect.TypeInt64,
	format.Float: connect.TypeFloat32, format.Double: connect.TypeFloat64, format.Date: connect.TypeInt32,
	format.Time: connect.TypeInt64, format.Timestamp: connect.TypeInt64, format.TimestampTZ: connect.TypeInt64,
	format.String: connect.TypeString, format.Struct: connect.TypeStruct, format.List: connect.TypeArray,
	format.Map: connect.TypeMap,
}

// FileSchema returns the schema of the files and rows of a table.
func FileSchema(fields []format.Field) *connect.Schema {
	return fileSchema(format.Field{Required: true, Type: format.Type{Kind: format.Struct, Fields: fields}})
}

func fileSchema(f format.Field) *connect.Schema {
	t := f.Type
	s := &connect.Schema{Type: connect.TypeBytes, Optional: !f.Required, Name: string(t.Kind)}
	if physical, ok := physicalTypes[t.Kind]; ok {
		s.Type = physical
	}
	parquet.SetFieldID(s, f.ID)
	switch {
	case t.Kind == format.Struct:
		s.Name = "table"
		for _, part := range t.Fields {
			s.Fields = append(s.Fields, connect.Field{Name: part.Name, Schema: fileSchema(part)})
		}
	case t.Kind == format.List:
		s.Element = fileSchema(t.Fields[0])
	case t.Kind == format.Map:
		s.Key, s.Element = fileSchema(t.Fields[0]), fileSchema(t.Fields[1])
	case t.Kind == format.Decimal:
		s.Name, s.Parameters["scale"] = connect.DecimalName, strconv.Itoa(t.Scale)
		s.Parameters[parquet.PrecisionParameter] = strconv.Itoa(t.Precision)
	case t.FixedLength() > 0:
		s.Name, s.Parameters[parquet.LengthParameter] = parquet.FixedName, strconv.Itoa(t.FixedLength())
	}
	return s
}
