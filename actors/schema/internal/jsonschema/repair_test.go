package jsonschema

import "testing"

func TestWhatOnlyTheMetaschemaRefusesKeepsItsMeaning(t *testing.T) {
	for _, c := range [][3]string{ // schema, valid, invalid
		{`{"$schema":"http://iglu.example/self#","type":"integer"}`, `1`, `"a"`},
		{`{"$schema":"file:///no/such/file","type":"integer"}`, `1`, `"a"`},
		{`{"$schema":"http://json-schema.org/schema#","minimum":1,"exclusiveMinimum":true}`, `2`, `1`},
		{`{"type":"null","type":"integer"}`, `1`, `null`},
		{`{"properties":{"description":{"type":"string","required":true,"examples":"x"}}}`, `{}`, `{"description":1}`},
		{`{"required":["a","a"],"title":null}`, `{"a":1}`, `{}`},
		{`{"$schema":"http://json-schema.org/draft-04/schema#","required":[],"enum":[1,1,2]}`, `2`, `3`},
		{`{"properties":{"a":{"$id":"urn:x","type":"null"},"b":{"$id":"urn:x","type":"integer"}}}`, `{"b":1}`,
			`{"b":null}`},
		{`{` + draft2020 + `"items":{"$id":"#/items","type":"null"}}`, `[null]`, `[1]`},
		{`{"type":"null","definitions":{"unused":{"type":"text"}}}`, `null`, `1`},
		{`{"id":"#top","type":"array","items":{"$ref":"#top"}}`, `[[]]`, `[1]`},
		{`{"properties":{"a":{"enum":[]},"b":{"items":[]}},"dependencies":{"b":[]}}`, `{"b":[1]}`, `{"a":1}`},
		{`{"items":{"$ref":"#/$defs/n"},"definitions":{"n":{"type":"null"}}}`, `[null]`, `[1]`},
	} {
		for _, s := range []*Schema{parse(t, c[0]), parse(t, `{"$ref":"r"}`, ref{"r", c[0]})} {
			expect(t, c[0], s.CheckStrict(), "")
			expect(t, c[0], s.Validate([]byte(c[1])), "")
			if s.Validate([]byte(c[2])) == nil {
				t.Errorf("%s accepts %s", c[0], c[2])
			}
		}
	}
}

func TestSchemaWithURLDecodesAndEvolves(t *testing.T) {
	object := func(target, more string) *Schema {
		return parse(t, `{"properties":{"a":{"$ref":"https://schemas.invalid/`+target+`"}`+more+`}`+closed)
	}
	for _, target := range []string{"a.json", "all.json#/definitions/a"} {
		s := object(target, "")
		expect(t, target, s.CheckStrict(), "never loaded")
		expect(t, target, s.Validate([]byte(`{}`)), "")
		expect(t, target, s.Validate([]byte(`{"a":1}`)), "never loaded")
		_, err := s.FromJSON([]byte(`{"a":1}`), "")
		expect(t, target, err, "never loaded")
		doc, err := s.ToJSON([]byte(`{ "a": 1 }`))
		expect(t, target, err, "")
		expect(t, target, string(doc), `{"a":1}`)
		expect(t, target, Incompatibilities(object(target, `,"b":{"type":"null"}`), s, false), "")
		expect(t, target, Incompatibilities(object(target+"2", ""), s, false), "never loaded")
	}
}
