package protobuf

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"

	"github.com/tidwall/gjson"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	decimalMessage   = "confluent.type.Decimal"
	dateMessage      = "google.type.Date"
	decimalDigitsMax = 1000
)

var plainDecimal = regexp.MustCompile(`^-?\d+(?:\.(\d+))?$`)

// decimalFields and dateFields are the ProtoJSON of decimalMessage and dateMessage.
type (
	decimalFields struct {
		Value     []byte `json:"value"` // the unscaled number in two's complement
		Precision int    `json:"precision"`
		Scale     int    `json:"scale"`
	}
	dateFields struct {
		Year  int `json:"year"`
		Month int `json:"month"`
		Day   int `json:"day"`
	}
)

// ToReadableJSON is ToJSON with the fields that hold their default, 64-bit integers and decimals as numbers, and dates
// as strings. It leaves out a decimal's precision.
func (s *Schema) ToReadableJSON(payload []byte) ([]byte, error) {
	m, doc, err := s.toJSON(payload, true)
	if err != nil {
		return nil, err
	}
	return s.convertFields(nil, m, gjson.ParseBytes(doc), toReadable, 0), nil
}

// fromReadableJSON converts what ToReadableJSON writes back to ProtoJSON.
func (s *Schema) fromReadableJSON(m message, doc []byte) []byte {
	_, noDecimal := s.files.FindDescriptorByName(decimalMessage)
	_, noDate := s.files.FindDescriptorByName(dateMessage)
	if noDecimal != nil && noDate != nil || !json.Valid(doc) {
		return doc
	}
	return s.convertFields(nil, m, gjson.ParseBytes(doc), fromReadable, 0)
}

// convertFields appends the JSON of a message to out, with the values for which replace returns a text replaced.
func (s *Schema) convertFields(out []byte, m message, doc gjson.Result, replace func(field, gjson.Result) string,
	depth int,
) []byte {
	if m != nil && m.FullName() == "google.protobuf.Any" { // it has the fields of its content
		if content, err := s.types.FindMessageByURL(doc.Get(`\@type`).Str); err == nil {
			m = content.Descriptor()
		}
	}
	if m == nil || !doc.IsObject() || m.ParentFile().Package() == "google.protobuf" || depth > nestingMax {
		return append(out, doc.Raw...)
	}
	one := func(f field, value gjson.Result) {
		if text := replace(f, value); text != "" {
			out = append(out, text...)
		} else {
			out = s.convertFields(out, f.Message(), value, replace, depth+1)
		}
	}
	each := func(container gjson.Result, visit func(key string, value gjson.Result)) {
		out = append(out, container.Raw[0])
		start := len(out)
		container.ForEach(func(key, value gjson.Result) bool {
			if len(out) > start {
				out = append(out, ',')
			}
			if container.IsObject() {
				out = append(append(out, key.Raw...), ':')
			}
			visit(key.Str, value)
			return true
		})
		out = append(out, container.Raw[0]+2) // the closing bracket
	}
	each(doc, func(name string, value gjson.Result) {
		switch f := cmp.Or(m.Fields().ByTextName(name), m.Fields().ByJSONName(name)); {
		case f == nil:
			out = append(out, value.Raw...)
		case f.IsMap() && value.IsObject():
			each(value, func(_ string, v gjson.Result) { one(f.MapValue(), v) })
		case f.IsList() && value.IsArray():
			each(value, func(_ string, v gjson.Result) { one(f, v) })
		default:
			one(f, value)
		}
	})
	return out
}

func messageName(f field) protoreflect.FullName {
	if f.Message() == nil {
		return ""
	}
	return f.Message().FullName()
}

func toReadable(f field, value gjson.Result) string {
	switch name := messageName(f); {
	case strings.HasSuffix(f.Kind().String(), "64"), name == "google.protobuf.Int64Value",
		name == "google.protobuf.UInt64Value":
		return value.Str
	case name == decimalMessage:
		var d decimalFields
		if json.Unmarshal([]byte(value.Raw), &d) != nil ||
			d.Scale < 0 || max(d.Scale, len(d.Value)) > decimalDigitsMax {
			return ""
		}
		n := new(big.Int).SetBytes(d.Value)
		if len(d.Value) > 0 && d.Value[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), 8*uint(len(d.Value))))
		}
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(d.Scale)), nil)
		return new(big.Rat).SetFrac(n, unit).FloatString(d.Scale)
	case name == dateMessage:
		var d dateFields
		err := json.Unmarshal([]byte(value.Raw), &d)
		text := fmt.Sprintf("%04d-%02d-%02d", d.Year, d.Month, d.Day)
		if _, invalid := time.Parse(time.DateOnly, text); err == nil && invalid == nil {
			return `"` + text + `"`
		}
	}
	return ""
}

func fromReadable(f field, value gjson.Result) string {
	var fields any
	switch text := strings.Trim(value.Raw, `"`); messageName(f) {
	case decimalMessage:
		parts := plainDecimal.FindStringSubmatch(text)
		if parts == nil || len(text) > 4*decimalDigitsMax {
			return ""
		}
		n, _ := new(big.Int).SetString(strings.Replace(text, ".", "", 1), 10)
		d := decimalFields{Value: make([]byte, n.BitLen()/8+1), Scale: len(parts[1])}
		d.Precision = len(strings.TrimPrefix(n.String(), "-"))
		if n.Sign() < 0 {
			n.Add(n, new(big.Int).Lsh(big.NewInt(1), 8*uint(len(d.Value))))
		}
		n.FillBytes(d.Value)
		fields = d
	case dateMessage:
		t, err := time.Parse(time.DateOnly, text)
		if err != nil {
			return ""
		}
		fields = dateFields{t.Year(), int(t.Month()), t.Day()}
	default:
		return ""
	}
	doc, _ := json.Marshal(fields) // these types cannot fail
	return string(doc)
}
