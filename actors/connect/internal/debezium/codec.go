package debezium

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Codec is how the values of a type become those of events.
type Codec struct {
	Schema *connect.Schema // of values that are never null
	Parse  func(text string) (any, error)
	// Absent stands for a value in a column that is never null if the log did not bring it, as after a delete.
	Absent any
}

// NewCodec is the codec of its parts.
func NewCodec(schema *connect.Schema, parse func(text string) (any, error), absent any) Codec {
	return Codec{Schema: schema, Parse: parse, Absent: absent}
}

// ErrOutdated from a codec says that its type has changed since it was made, and that the table has to be made anew. No setting makes null of such a value.
var ErrOutdated = errors.New("unknown value of an enum type")

// Names of schemas, which tell readers what a value means. Source: io.debezium.data.
const (
	BitsName       = "io.debezium.data.Bits"
	EnumName       = "io.debezium.data.Enum"
	JSONName       = "io.debezium.data.Json"
	UUIDName       = "io.debezium.data.Uuid"
	variableName   = "io.debezium.data.VariableScaleDecimal"
	precisionParam = "connect.decimal.precision"
)

// Named is a schema that has a meaning, in version 1 like all of them.
func Named(t connect.Type, name string) *connect.Schema {
	return &connect.Schema{Type: t, Name: name, Version: 1}
}

// Codecs that are the same whatever the settings say.
var (
	Int8    = Codec{connect.Int8Schema, func(s string) (any, error) { n, err := strconv.ParseInt(s, 10, 8); return int8(n), err }, int8(0)}
	Int16   = Codec{connect.Int16Schema, func(s string) (any, error) { n, err := strconv.ParseInt(s, 10, 16); return int16(n), err }, int16(0)}
	Int32   = Codec{connect.Int32Schema, func(s string) (any, error) { n, err := strconv.ParseInt(s, 10, 32); return int32(n), err }, int32(0)}
	Int64   = Codec{connect.Int64Schema, func(s string) (any, error) { return strconv.ParseInt(s, 10, 64) }, int64(0)}
	Float32 = Codec{connect.Float32Schema, func(s string) (any, error) { f, err := strconv.ParseFloat(s, 32); return float32(f), err }, float32(0)}
	Float64 = Codec{connect.Float64Schema, func(s string) (any, error) { return strconv.ParseFloat(s, 64) }, float64(0)}
	Text    = Codec{connect.StringSchema, asText, ""}
	JSON    = Codec{Named(connect.TypeString, JSONName), asText, "{}"}
	UUID    = Codec{Named(connect.TypeString, UUIDName), asText, "00000000-0000-0000-0000-000000000000"}
)

func asText(text string) (any, error) { return text, nil }

// NamedText is a codec for texts that have a meaning.
func NamedText(name string) Codec { return Codec{Named(connect.TypeString, name), asText, ""} }

// Labelled is a codec for texts that are made of some labels, which the schema names.
func Labelled(name string, labels []string) Codec {
	c := NamedText(name)
	c.Schema.Parameters = map[string]string{"allowed": strings.Join(labels, ",")}
	return c
}

// Numeric is a codec for numbers with precision digits, scale of them behind the point; precision 0: as many as each value has.
func Numeric(mode string, precision, scale int) Codec {
	switch {
	case mode == "string":
		return Codec{connect.StringSchema, asDecimalText, "0"}
	case mode == "double":
		return Float64
	case precision == 0:
		return Codec{variableSchema, asVariable, asVariableMust("0")}
	}
	schema := Named(connect.TypeBytes, connect.DecimalName)
	schema.Parameters = map[string]string{"scale": strconv.Itoa(scale), precisionParam: strconv.Itoa(precision)}
	parse := func(s string) (any, error) { return parseDecimal(s, int32(scale)) }
	return Codec{schema, parse, connect.Decimal{Unscaled: new(big.Int), Scale: int32(scale)}}
}

// notFinite are the numbers that are none. Source: SpecialValueDecimal.
var notFinite = map[string]string{"NaN": "NAN", "Infinity": "POSITIVE_INFINITY", "-Infinity": "NEGATIVE_INFINITY"}

func asDecimalText(s string) (any, error) {
	if special, ok := notFinite[s]; ok {
		return special, nil
	}
	return s, nil
}

func parseDecimal(s string, scale int32) (connect.Decimal, error) {
	d, err := connect.ParseDecimal(s, scale)
	if err != nil {
		err = fmt.Errorf("%w: set decimal.handling.mode=string or double", err)
	}
	return d, err
}

var variableSchema = &connect.Schema{
	Type: connect.TypeStruct, Name: variableName, Version: 1, Doc: "Variable scaled decimal",
	Fields: []connect.Field{{Name: "scale", Schema: connect.Int32Schema}, {Name: "value", Schema: connect.BytesSchema}},
}

// asVariable leaves out zeros at the end behind the point.
func asVariable(s string) (any, error) {
	if strings.Contains(s, ".") {
		s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	}
	_, fraction, _ := strings.Cut(s, ".")
	d, err := parseDecimal(s, int32(len(fraction)))
	if err != nil {
		return nil, err
	}
	return &connect.Struct{Schema: variableSchema, Values: []any{d.Scale, connect.TwosComplement(d.Unscaled)}}, nil
}

func asVariableMust(s string) any {
	v, err := asVariable(s)
	if err != nil {
		panic(err)
	}
	return v
}

// Bits are a boolean if there is but one, and otherwise bytes, the lowest first. Their text is of 0 and 1.
func Bits(length int) Codec {
	if length == 1 {
		return Codec{connect.BooleanSchema, func(s string) (any, error) { return s == "1", nil }, false}
	}
	schema := Named(connect.TypeBytes, BitsName)
	schema.Parameters = map[string]string{"length": strconv.Itoa(length)}
	parse := func(s string) (any, error) {
		b := make([]byte, (len(s)+7)/8)
		for i := range len(s) {
			if s[len(s)-1-i] == '1' {
				b[i/8] |= 1 << (i % 8)
			}
		}
		return bytes.TrimRight(b, "\x00"), nil
	}
	return Codec{schema, parse, []byte{}}
}

// Binary is for binary.handling.mode.
func Binary(mode string, read func(string) ([]byte, error)) Codec {
	encode := map[string]func([]byte) string{
		"base64": base64.StdEncoding.EncodeToString, "base64-url-safe": base64.URLEncoding.EncodeToString, "hex": hex.EncodeToString,
	}[mode]
	if encode == nil {
		return Codec{connect.BytesSchema, func(s string) (any, error) { return read(s) }, []byte{}}
	}
	return Codec{connect.StringSchema, func(s string) (any, error) {
		b, err := read(s)
		return encode(b), err
	}, ""}
}

// withParameters is s with more of them.
func withParameters(s *connect.Schema, more map[string]string) *connect.Schema {
	if len(more) == 0 {
		return s
	}
	s = s.Clone()
	if s.Parameters == nil {
		s.Parameters = map[string]string{}
	}
	maps.Copy(s.Parameters, more)
	return s
}

// Schemas of figures, which have them in the Well-Known Binary format.
var (
	PointSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.data.geometry.Point", Version: 1, Doc: "Geometry (POINT)", Fields: []connect.Field{
		{Name: "x", Schema: connect.Float64Schema}, {Name: "y", Schema: connect.Float64Schema},
		{Name: "wkb", Schema: connect.BytesSchema.OrNull()}, {Name: "srid", Schema: connect.Int32Schema.OrNull()},
	}}
	GeometrySchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.data.geometry.Geometry", Version: 2, Doc: "Geometry", Fields: []connect.Field{
		{Name: "wkb", Schema: connect.BytesSchema}, {Name: "srid", Schema: connect.Int32Schema.OrNull()},
		{Name: "extensions", Schema: &connect.Schema{Type: connect.TypeMap, Key: connect.StringSchema, Element: connect.StringSchema, Optional: true}},
	}}
)
