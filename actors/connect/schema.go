package connect

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// Type is what kind of value a schema describes.
type Type uint8

// The types of Kafka Connect.
const (
	TypeInt8 Type = iota + 1
	TypeInt16
	TypeInt32
	TypeInt64
	TypeFloat32
	TypeFloat64
	TypeBoolean
	TypeString
	TypeBytes
	TypeArray
	TypeMap
	TypeStruct
)

var typeNames = [...]string{"", "int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string", "bytes", "array", "map", "struct"}

// String is the type's name in Connect's JSON, but for the floats, which are float and double there.
func (t Type) String() string {
	if int(t) < len(typeNames) {
		return typeNames[t]
	}
	return fmt.Sprintf("type %d", uint8(t))
}

// Names of schemas whose values have a Go type of their own. Other names only tell readers what a value means.
const (
	DecimalName   = "org.apache.kafka.connect.data.Decimal"   // of bytes; the parameter "scale" has the number of digits behind the point
	DateName      = "org.apache.kafka.connect.data.Date"      // of int32: days since 1970
	TimeName      = "org.apache.kafka.connect.data.Time"      // of int32: milliseconds since midnight
	TimestampName = "org.apache.kafka.connect.data.Timestamp" // of int64: milliseconds since 1970
)

// TypeOf is the type whose values are of v's Go type, whatever the name of their schema; 0 if there is none.
func TypeOf(v any) Type {
	switch v.(type) {
	case int8:
		return TypeInt8
	case int16:
		return TypeInt16
	case int32:
		return TypeInt32
	case int64:
		return TypeInt64
	case float32:
		return TypeFloat32
	case float64:
		return TypeFloat64
	case bool:
		return TypeBoolean
	case string:
		return TypeString
	case []byte:
		return TypeBytes
	case []any:
		return TypeArray
	case map[string]any, map[any]any:
		return TypeMap
	case *Struct:
		return TypeStruct
	}
	return 0
}

// Schema describes a value. Schemas are shared between records, and so are never changed once a record has them: Clone first.
type Schema struct {
	Type     Type
	Optional bool // null is a value
	Name     string
	Version  int // 0: none
	Doc      string
	Default  any // nil: none
	// Parameters belong to Name.
	Parameters map[string]string
	Fields     []Field // of a struct
	Key        *Schema // of a map
	Element    *Schema // of an array, and the values of a map
}

// Field is one of a struct.
type Field struct {
	Name   string
	Schema *Schema
}

// Field is the index of a field, -1 without it.
func (s *Schema) Field(name string) int {
	return slices.IndexFunc(s.Fields, func(f Field) bool { return f.Name == name })
}

// Clone is a schema that may be changed without changing s; the schemas of its fields and elements are still shared.
func (s *Schema) Clone() *Schema {
	c := *s
	c.Parameters, c.Fields = maps.Clone(s.Parameters), slices.Clone(s.Fields)
	return &c
}

// OrNull is the schema whose values may be null too.
func (s *Schema) OrNull() *Schema {
	if s.Optional {
		return s
	}
	c := s.Clone()
	c.Optional = true
	return c
}

// CheckNames refuses two fields with one name; it does not look into them. Source: SchemaBuilder.field.
func (s *Schema) CheckNames() error {
	taken := map[string]bool{}
	for _, field := range s.Fields {
		if taken[field.Name] {
			return fmt.Errorf("Cannot create field because of field name duplication %s", field.Name)
		}
		taken[field.Name] = true
	}
	return nil
}

// partsMax bounds a schema from outside. Where types have names, a kilobyte describes millions of fields: each has two of the one before.
const partsMax = 50_000

// CheckSize fails for a schema that has too many parts when it is written out, as JSON does with each record.
func (s *Schema) CheckSize() error {
	if s.spend(partsMax) < 0 {
		return fmt.Errorf("the schema has more than %d elements with all type references expanded", partsMax)
	}
	return nil
}

// spend is what is left of a number of parts behind those of s. It does not count on below 0.
func (s *Schema) spend(left int) int {
	if s == nil || left < 0 {
		return left
	}
	left = s.Element.spend(s.Key.spend(left - 1))
	for _, f := range s.Fields {
		left = f.Schema.spend(left)
	}
	return left
}

// Schemas without anything to say but their type.
var (
	Int8Schema    = &Schema{Type: TypeInt8}
	Int16Schema   = &Schema{Type: TypeInt16}
	Int32Schema   = &Schema{Type: TypeInt32}
	Int64Schema   = &Schema{Type: TypeInt64}
	Float32Schema = &Schema{Type: TypeFloat32}
	Float64Schema = &Schema{Type: TypeFloat64}
	BooleanSchema = &Schema{Type: TypeBoolean}
	StringSchema  = &Schema{Type: TypeString}
	BytesSchema   = &Schema{Type: TypeBytes}
)

// Struct is a value with fields.
type Struct struct {
	Schema *Schema
	Values []any // one for each of Schema.Fields, in their order
}

// NewStruct has null in every field.
func NewStruct(s *Schema) *Struct { return &Struct{Schema: s, Values: make([]any, len(s.Fields))} }

// Get is the value of a field, nil if it is null or not there.
func (s *Struct) Get(name string) any {
	if i := s.Schema.Field(name); i >= 0 {
		return s.Values[i]
	}
	return nil
}

// Set gives a field its value; a field that the schema does not have is a mistake of the caller, and panics.
func (s *Struct) Set(name string, value any) *Struct {
	i := s.Schema.Field(name)
	if i < 0 {
		panic(fmt.Sprintf("connect: the schema %q has no field %q", s.Schema.Name, name))
	}
	s.Values[i] = value
	return s
}

// ScaleMax bounds the scales that come from outside, either way: a few characters stand for as many digits.
const ScaleMax = 100_000

// Decimal is Unscaled / 10^Scale, exactly.
type Decimal struct {
	Unscaled *big.Int
	Scale    int32 // negative: zeros before the point
}

// String is the number as SQL writes it: "-12.50".
func (d Decimal) String() string {
	if d.Unscaled == nil {
		return "0"
	}
	if d.Scale <= 0 {
		return new(big.Int).Mul(d.Unscaled, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(-d.Scale)), nil)).String()
	}
	digits := new(big.Int).Abs(d.Unscaled).String()
	digits = strings.Repeat("0", max(0, int(d.Scale)+1-len(digits))) + digits
	point := len(digits) - int(d.Scale)
	sign := ""
	if d.Unscaled.Sign() < 0 {
		sign = "-"
	}
	return sign + digits[:point] + "." + digits[point:]
}
