package jsonschema

import (
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

func reader(text string, options ReadOptions, refs ...schema.Reference) (*Reader, error) {
	parsed, err := schema.Parse(schema.JSON, text, refs)
	if err != nil {
		return nil, err
	}
	model, err := parsed.JSONModel(refs)
	if err != nil {
		return nil, err
	}
	return NewReader(model, options)
}

func structOf(name string, fields ...connect.Field) *connect.Schema {
	return &connect.Schema{Type: connect.TypeStruct, Name: name, Fields: fields}
}

// The schemas are those of Confluent's JsonSchemaData, with sorted keys.
func TestSchemasAndValuesComeBack(t *testing.T) {
	decimal := &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1,
		Parameters: map[string]string{"scale": "2"}}
	const decimalKeywords = `{"connect.parameters":{"scale":"2"},"connect.type":"bytes","connect.version":1,` +
		`"title":"org.apache.kafka.connect.data.Decimal",`
	row := structOf("shop.Row", connect.Field{Name: "z", Schema: connect.Int16Schema},
		connect.Field{Name: "a", Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Default: "d"}})
	either := structOf(unionName, connect.Field{Name: unionName + ".field.0", Schema: connect.Int32Schema.OrNull()},
		connect.Field{Name: unionName + ".field.1", Schema: connect.StringSchema.OrNull()}).OrNull()
	price := connect.Decimal{Unscaled: big.NewInt(-1250), Scale: 2}
	for _, c := range []struct {
		schema     *connect.Schema
		value      any
		text, json string
	}{
		{connect.Int8Schema, int8(-128), `{"connect.type":"int8","type":"integer"}`, `-128`},
		{connect.Int64Schema, int64(math.MaxInt64), `{"connect.type":"int64","type":"integer"}`, `9223372036854775807`},
		{connect.Float32Schema, float32(0.1), `{"connect.type":"float32","type":"number"}`, `0.1`},
		{connect.Float64Schema, 1e21, `{"connect.type":"float64","type":"number"}`, `1.0E21`},
		{connect.BytesSchema, []byte{255}, `{"connect.type":"bytes","type":"string"}`, `"/w=="`},
		{connect.BooleanSchema.OrNull(), nil, `{"oneOf":[{"type":"null"},{"type":"boolean"}]}`, `null`},
		{decimal, price, decimalKeywords + `"type":"string"}`, `"+x4="`},
		{decimal, price, decimalKeywords + `"type":"number"}`, `-12.50`},
		{&connect.Schema{Type: connect.TypeInt32, Name: connect.DateName}, time.Unix(-86400, 0).UTC(),
			`{"connect.type":"int32","title":"org.apache.kafka.connect.data.Date","type":"integer"}`, `-1`},
		{&connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName}, time.UnixMilli(5).UTC(),
			`{"connect.type":"int64","title":"org.apache.kafka.connect.data.Timestamp","type":"integer"}`, `5`},
		{&connect.Schema{Type: connect.TypeArray, Element: connect.StringSchema}, []any{"<é>"},
			`{"items":{"type":"string"},"type":"array"}`, `["<é>"]`},
		{&connect.Schema{Type: connect.TypeMap, Key: connect.StringSchema, Element: connect.BooleanSchema},
			object{"k": true}, `{"additionalProperties":{"type":"boolean"},"connect.type":"map","type":"object"}`,
			`{"k":true}`},
		{&connect.Schema{Type: connect.TypeMap, Key: connect.BooleanSchema, Element: connect.StringSchema},
			map[any]any{true: "v"}, `{"connect.type":"map","items":{"properties":{"key":{"connect.index":0,` +
				`"type":"boolean"},"value":{"connect.index":1,"type":"string"}},"type":"object"},"type":"array"}`,
			`[{"key":true,"value":"v"}]`},
		{row, &connect.Struct{Schema: row, Values: []any{int16(1), nil}}, `{"properties":{"a":{"connect.index":1,` +
			`"oneOf":[{"type":"null"},{"default":"d","type":"string"}]},"z":{"connect.index":0,` +
			`"connect.type":"int16","type":"integer"}},"title":"shop.Row","type":"object"}`, `{"z":1,"a":null}`},
		{either, &connect.Struct{Schema: either, Values: []any{nil, "x"}}, `{"oneOf":[{"type":"null"},` +
			`{"connect.index":0,"connect.type":"int32","type":"integer"},{"connect.index":1,"type":"string"}]}`, `"x"`},
	} {
		w := NewWriter(WriteOptions{NumericDecimals: c.json == "-12.50", KeepNulls: true})
		if text, err := w.Schema(c.schema); text != c.text {
			t.Errorf("schema %s, %v\nwant %s", text, err, c.text)
		}
		if b, err := w.Append(nil, c.schema, c.value); string(b) != c.json {
			t.Errorf("%s: wrote %s, %v; want %s", c.text, b, err, c.json)
		}
		r, err := reader(c.text, ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if d, err := r.Read([]byte(c.json)); !reflect.DeepEqual(d, connect.Data{Schema: c.schema, Value: c.value}) {
			t.Errorf("%s: read %+v as %v, %v", c.text, d.Schema, connect.TextOf(d.Value), err)
		}
	}
}

func TestValuesAreReadExactlyOrRefused(t *testing.T) {
	const (
		decimal = `{"type":"number","connect.type":"bytes","title":"` + connect.DecimalName +
			`","connect.parameters":{"scale":"2"}}`
		pair = `{"properties":{"a":{"type":"integer"},"b":{"type":"string","default":"d"}},"required":["a"]}`
		pets = `{"oneOf":[{"properties":{"kind":{"const":"cat"}}},{"properties":{"kind":{"const":"dog"}}}]}`
	)
	for _, c := range [][3]string{
		{`{"type":"integer"}`, `1.0e2`, `100`},
		{`{"type":"integer"}`, `1.5`, `error: not a valid int64`},
		{`{"type":"integer"}`, `9223372036854775808`, `error: not a valid int64`},
		{`{"type":"integer"}`, `"1"`, `error: cannot be a JSON string`},
		{`{"type":"integer"}`, `null`, `error: cannot be a JSON null`},
		{`{"type":"integer"}`, `1 2`, `error: invalid JSON`},
		{`{"type":"integer","connect.type":"int8"}`, `128`, `error: not a valid int8`},
		{`{"type":"string"}`, `1`, `error: cannot be a JSON integer`},
		{`{"type":"number"}`, `0.10000000000000001`, `0.1`},
		{`{"type":"number"}`, `-0.0e0`, `-0.0`},
		{`{"type":"number"}`, `"NaN"`, `NaN`},
		{`{"type":"number"}`, `9007199254740993`, `error: would be rounded`},
		{`{"type":"number"}`, `1e-400`, `error: would be rounded`},
		{`{"type":"number"}`, `1e400`, `error: out of range`},
		{`{"type":"number","connect.type":"float32"}`, `16777217`, `error: would be rounded`},
		{decimal, `1e1`, `10.00`},
		{decimal, `0.125`, `error: more than 2 decimal places`},
		{`{"type":"integer","title":"` + connect.DateName + `"}`, `1`, `error: needs connect.type "int32"`},
		{pair, `{"a":1}`, `Struct{a=1,b=d}`},
		{pair, `{"a":1,"b":null}`, `Struct{a=1}`},
		{pair, `{"b":"x"}`, `error: property a is missing`},
		{pair, `{"a":1,"c":2}`, `error: does not declare the property "c"`},
		{pair, `{"a":1,"a":2}`, `error: duplicate`},
		{pets, `{"kind":"dog"}`, `Struct{` + unionName + `.field.1=Struct{kind=dog}}`},
		{`{"type":["null","number","integer"]}`, `9007199254740993`,
			`Struct{` + unionName + `.field.1=9007199254740993}`},
		{`{"type":["null","number","integer"]}`, `true`, `error: no branch`},
		{`{"type":"string","anyOf":[{"const":"a"},{"maxLength":0}]}`, `"a"`, `a`},
		{`{"type":"string","type":"integer"}`, `2`, `2`},
		{`{"$ref":"#/$defs/n","definitions":{"n":{"type":"integer","connect.type":"int8"}}}`, `300`, `error: int8`},
		{`{"properties":{"a":{"$ref":"https://x.example/a.json"}}}`, `{"a":[1]}`, `Struct{a=[1]}`},
		{`{"enum":[1,2,null]}`, `2`, `2`},
		{`{"allOf":[` + pair + `,{"properties":{"c":{"type":"boolean"}}}]}`, `{"a":1,"c":true}`,
			`Struct{a=1,b=d,c=true}`},
		{`{"type":"object"}`, `{"n":1.000000000000000000001,"s":"<"}`, `{"n":1.000000000000000000001,"s":"<"}`},
		{`{"type":"array","items":[{"type":"string"}]}`, `["a",1]`, `["a", 1]`},
		{`{"properties":{"next":{"$ref":"#"}}}`, `{"next":{"next":{}}}`, `Struct{next={"next":{}}}`},
		{`{"properties":{"a b/c":{"$ref":"lib.json#/definitions/a%20b"}}}`, `{"a b/c":300}`, `error: not a valid int8`},
		{`{"$id":"http://x.example/s/a.json","items":{"$ref":"lib.json#/definitions/a%20b"},"type":"array"}`, `[300]`,
			`error: not a valid int8`},
		{`{"type":"array","connect.type":"map","items":{"properties":{"key":{"type":"integer"},"value":{}}}}`,
			`[{"key":1,"value":1},{"key":1,"value":2}]`, `error: repeats a key`},
	} {
		var d connect.Data
		r, err := reader(c[0], ReadOptions{}, schema.Reference{
			Name: "lib.json", Text: `{"definitions":{"a b":{"type":"integer","connect.type":"int8"}}}`})
		if err == nil {
			d, err = r.Read([]byte(c[1]))
		}
		if want, fails := strings.CutPrefix(c[2], "error: "); fails && !strings.Contains(fmt.Sprint(err), want) ||
			!fails && (err != nil || connect.TextOf(d.Value) != want) {
			t.Errorf("%s as %s: %s, %v; want %s", c[1], c[0], connect.TextOf(d.Value), err, c[2])
		}
	}
}

func TestValuesThatWouldChangeAreNotWritten(t *testing.T) {
	either := structOf(unionName, connect.Field{Name: "a", Schema: connect.StringSchema.OrNull()},
		connect.Field{Name: "b", Schema: connect.BooleanSchema.OrNull()})
	for want, d := range map[string]connect.Data{
		"truncated": {Schema: &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName},
			Value: time.UnixMicro(1)},
		"UTF-8":    {Schema: connect.StringSchema, Value: "\xff"},
		"required": {Schema: connect.StringSchema},
		"as int8":  {Schema: connect.Int8Schema, Value: int64(300)},
		"several":  {Schema: either, Value: &connect.Struct{Schema: either, Values: []any{"x", true}}},
		"scale 3": {Value: connect.Decimal{Unscaled: big.NewInt(1), Scale: 3}, Schema: &connect.Schema{
			Type: connect.TypeBytes, Name: connect.DecimalName, Parameters: map[string]string{"scale": "2"}}},
	} {
		b, err := NewWriter(WriteOptions{}).Append(nil, d.Schema, d.Value)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("wrote %s, %v; want an error with %q", b, err, want)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	definitions, wide := `"d30":{"type":"string"}`, `"last":{}`
	for i := range 30 {
		definitions += fmt.Sprintf(`,"d%d":{"properties":{"a":{"$ref":"#/$defs/d%d"},"b":{"$ref":"#/$defs/d%[2]d"}}}`,
			i, i+1)
	}
	_, err := reader(`{"$ref":"#/$defs/d0","$defs":{`+definitions+`}}`, ReadOptions{})
	if !strings.Contains(fmt.Sprint(err), "elements") {
		t.Errorf("a schema that doubles 30 times: %v", err)
	}
	for i := range 300 {
		wide += fmt.Sprintf(`,"p%d":{}`, i)
	}
	r, err := reader(`{"type":"array","items":{"properties":{`+wide+`}}}`, ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = r.Read([]byte("[{}" + strings.Repeat(",{}", 10_000) + "]"))
	if !strings.Contains(fmt.Sprint(err), "large") {
		t.Errorf("three million empty fields: %v", err)
	}
}

func TestFloatsThatAreNotFiniteAreNotWrittenAsStrings(t *testing.T) {
	for _, v := range []any{math.NaN(), math.Inf(1), float32(math.Inf(-1))} {
		if b, err := NewWriter(WriteOptions{}).Append(nil, nil, v); err == nil {
			t.Errorf("%v is written as %s", v, b)
		}
	}
}
