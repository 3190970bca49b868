package convert

import (
	"errors"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// literalDepthMax bounds how deep arrays and maps may be within each other; what is deeper is a string.
const literalDepthMax = 100

const (
	dateLayout      = "2006-01-02"
	timeLayout      = "15:04:05.000Z"
	timestampLayout = "2006-01-02T15:04:05.000Z"
)

var errNoLiteral = errors.New("not a literal")

// Literal is what a text looks like: a number of the smallest type that holds it, a date, an array, …; otherwise it is a string. Source: Values.parseString.
func Literal(text string) connect.Data {
	if d, err := parseLiteral(text); err == nil {
		return d
	}
	return connect.Data{Schema: connect.StringSchema, Value: text}
}

// parseLiteral finds the type that a text looks like; errNoLiteral: none. At the top a string has no quotes.
func parseLiteral(text string) (connect.Data, error) {
	trimmed := strings.TrimSpace(text)
	if trimmed == "" || trimmed[0] == '"' {
		return connect.Data{}, errNoLiteral
	}
	p := literals{rest: trimmed}
	d, err := p.value("", 0)
	if err == nil && p.rest != "" {
		err = errNoLiteral
	}
	return d, err
}

type literals struct{ rest string }

// take goes on behind c, if that is next.
func (p *literals) take(c string) bool {
	rest, ok := strings.CutPrefix(strings.TrimLeft(p.rest, " \t\r\n"), c)
	if ok {
		p.rest = rest
	}
	return ok
}

// value reads what ends before one of the characters of end, or with the text.
func (p *literals) value(end string, depth int) (connect.Data, error) {
	switch {
	case depth > literalDepthMax:
		return connect.Data{}, errNoLiteral
	case p.take("["):
		return p.array(depth)
	case p.take("{"):
		return p.object(depth)
	case p.take(`"`):
		return p.quoted()
	}
	n := len(p.rest)
	if i := strings.IndexAny(p.rest, end); i >= 0 {
		n = i
	}
	word := strings.TrimSpace(p.rest[:n])
	p.rest = p.rest[n:]
	return scalarLiteral(word)
}

func (p *literals) quoted() (connect.Data, error) {
	var b []byte
	for i := 0; i < len(p.rest); i++ {
		switch p.rest[i] {
		case '"':
			p.rest = p.rest[i+1:]
			return connect.Data{Schema: connect.StringSchema, Value: string(b)}, nil
		case '\\':
			if i++; i == len(p.rest) {
				return connect.Data{}, errNoLiteral
			}
		}
		b = append(b, p.rest[i])
	}
	return connect.Data{}, errNoLiteral
}

func (p *literals) array(depth int) (connect.Data, error) {
	var all []connect.Data
	for !p.take("]") {
		if len(all) > 0 && !p.take(",") {
			return connect.Data{}, errNoLiteral
		}
		d, err := p.value(",]", depth+1)
		if err != nil {
			return connect.Data{}, err
		}
		all = append(all, d)
	}
	element, values := unite(all)
	return connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Element: element}, Value: values}, nil
}

func (p *literals) object(depth int) (connect.Data, error) {
	var keys, values []connect.Data
	for !p.take("}") {
		if len(keys) > 0 && !p.take(",") {
			return connect.Data{}, errNoLiteral
		}
		key, err := p.value(":", depth+1)
		if err != nil || !p.take(":") || key.Schema == nil || key.Schema.Type >= connect.TypeBytes {
			return connect.Data{}, errNoLiteral
		}
		value, err := p.value(",}", depth+1)
		if err != nil {
			return connect.Data{}, err
		}
		keys, values = append(keys, key), append(values, value)
	}
	key, ks := unite(keys)
	element, vs := unite(values)
	schema := &connect.Schema{Type: connect.TypeMap, Key: key, Element: element}
	if key == nil && len(keys) == 0 {
		schema.Key = connect.StringSchema
	}
	if schema.Key == nil {
		return connect.Data{}, errNoLiteral
	}
	if schema.Key.Type == connect.TypeString {
		m := map[string]any{}
		for i := range ks {
			m[ks[i].(string)] = vs[i]
		}
		return connect.Data{Schema: schema, Value: m}, nil
	}
	m := map[any]any{}
	for i := range ks {
		m[ks[i]] = vs[i]
	}
	return connect.Data{Schema: schema, Value: m}, nil
}

// unite finds the schema that fits all, and the values by it; nil if there is none. Numbers become the widest of their types.
func unite(all []connect.Data) (*connect.Schema, []any) {
	var common *connect.Schema
	values, null, mixed := make([]any, len(all)), false, false
	for i, d := range all {
		values[i] = d.Value
		switch {
		case d.Schema == nil:
			null = true
		case common == nil, common.Type <= connect.TypeFloat64 && common.Name == "" && d.Schema.Type <= connect.TypeFloat64 && d.Schema.Name == "" && d.Schema.Type > common.Type:
			common = d.Schema
		case d.Schema.Type < common.Type && common.Type <= connect.TypeFloat64 && d.Schema.Name == "" && common.Name == "":
		default:
			mixed = mixed || !reflect.DeepEqual(common, d.Schema)
		}
	}
	if mixed || common == nil {
		return nil, values
	}
	for i := range values {
		values[i] = widen(common, values[i])
	}
	if null {
		return common.OrNull(), values
	}
	return common, values
}

func widen(s *connect.Schema, v any) any {
	n, whole := integer(v)
	switch {
	case whole && s.Type == connect.TypeFloat32:
		return float32(n)
	case whole && s.Type == connect.TypeFloat64:
		return float64(n)
	case whole:
		return ofInteger(s, n)
	}
	if f, ok := v.(float32); ok && s.Type == connect.TypeFloat64 {
		v, _ = strconv.ParseFloat(string(connect.AppendFloat(nil, float64(f), 32)), 64)
	}
	return v
}

func scalarLiteral(word string) (connect.Data, error) {
	switch word {
	case "null":
		return connect.Data{}, nil
	case "true", "false":
		return connect.Data{Schema: connect.BooleanSchema, Value: word == "true"}, nil
	case "":
		return connect.Data{}, errNoLiteral
	}
	for _, x := range []struct {
		layout string
		schema *connect.Schema
	}{{dateLayout, dateSchema}, {timeLayout, timeSchema}, {timestampLayout, timestampSchema}} {
		if t, err := time.Parse(x.layout, word); err == nil {
			if x.schema == timeSchema {
				t = t.AddDate(1970, 0, 0)
			}
			return connect.Data{Schema: x.schema, Value: t}, nil
		}
	}
	return numberLiteral(word)
}

var (
	dateSchema      = &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1}
	timeSchema      = &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1}
	timestampSchema = &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}
)

// numberLiteral has the smallest type that holds the number.
func numberLiteral(word string) (connect.Data, error) {
	if strings.Trim(word, "0123456789+-.eE") != "" || word[0] == '.' {
		return connect.Data{}, errNoLiteral
	}
	d, err := parseDecimal(word)
	if err != nil {
		return connect.Data{}, errNoLiteral
	}
	if n, ok := whole(d); ok {
		schema := connect.Int64Schema
		switch n {
		case int64(int8(n)):
			schema = connect.Int8Schema
		case int64(int16(n)):
			schema = connect.Int16Schema
		case int64(int32(n)):
			schema = connect.Int32Schema
		}
		return connect.Data{Schema: schema, Value: ofInteger(schema, n)}, nil
	}
	f, _ := strconv.ParseFloat(word, 64)
	if d.Scale == 0 || math.IsInf(f, 0) {
		schema := &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1, Parameters: map[string]string{"scale": strconv.Itoa(int(d.Scale))}}
		return connect.Data{Schema: schema, Value: d}, nil
	}
	short := float32(f)
	if back, _ := strconv.ParseFloat(strconv.FormatFloat(float64(short), 'g', -1, 32), 64); back == f {
		return connect.Data{Schema: connect.Float32Schema, Value: short}, nil
	}
	return connect.Data{Schema: connect.Float64Schema, Value: f}, nil
}

// whole is the number, if it is one of 64 bits without a fraction.
func whole(d connect.Decimal) (int64, bool) {
	n := d.Unscaled
	if d.Scale < -18 || n.BitLen() < 3*int(d.Scale) { // too large, or less than 1
		return 0, n.Sign() == 0
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(d.Scale, -d.Scale))), nil)
	if d.Scale < 0 {
		n = new(big.Int).Mul(n, power)
	} else {
		var rest *big.Int
		if n, rest = new(big.Int).QuoRem(n, power, new(big.Int)); rest.Sign() != 0 {
			return 0, false
		}
	}
	return n.Int64(), n.IsInt64()
}
