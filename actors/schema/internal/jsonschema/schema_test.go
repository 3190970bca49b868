package jsonschema

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

type ref = struct{ Name, Text string }

const draft2020 = `"$schema":"https://json-schema.org/draft/2020-12/schema",`

func parse(t *testing.T, text string, refs ...ref) *Schema {
	t.Helper()
	s, err := Parse(text, refs)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

// expect checks that an error or a list of messages contains want, or is empty if want is.
func expect(t *testing.T, input string, result any, want string) {
	t.Helper()
	got := fmt.Sprint(result)
	if empty := result == nil || got == "[]"; empty != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%.300s: got %s, want %q", input, got, want)
	}
}

// doubling returns a schema with 2^40 paths to leaf.
func doubling(keyword, leaf string) string {
	text := `{"$ref":"#/definitions/0","definitions":{`
	for i := range 40 {
		text += fmt.Sprintf(`"%d":{%q:[{"$ref":"#/definitions/%d"},{"$ref":"#/definitions/%[3]d"}]},`, i, keyword, i+1)
	}
	return text + `"40":` + leaf + "}}"
}

func TestInvalidSchemas(t *testing.T) {
	file := filepath.Join(t.TempDir(), "valid.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{
		{`{"$ref":"file://` + file + `"}`, "never loaded"},
		{`{"$ref":"a/loop.json"}`, "16 paths"},
		{`{"properties":{"a":{"type":"text"}}}`, "properties.a.type"},
		{`{"pattern":"("}`, "missing closing"},
		{`{"minimum":1e999999999}`, "1000 digits"},
		{`{}{}`, "after the end"},
		{strings.Repeat(`{"not":`, 101), "nesting"},
		{`{"allOf":[` + strings.Repeat(`{},`, subschemasMax) + `{}]}`, "subschemas"},
	} {
		_, err := Parse(c[0], []ref{{"a/loop.json", `{"$ref":"a/loop.json"}`}})
		expect(t, c[0], err, c[1])
	}
}

func TestReferencesResolveByName(t *testing.T) {
	for _, id := range []string{"", `"$id":"test://host/x/order.json",`, `"$id":"order",`, `"$id":"urn:x:order",`} {
		for _, name := range []string{"id.json", "../common/id.json", "my id", "test://other/id", "urn:x:id"} {
			text := `{` + id + `"properties":{"id":{"$ref":"` + name + `"}}}`
			s, other := parse(t, text, ref{name, `{"type":"integer"}`}), parse(t, text, ref{name, `{"type":"null"}`})
			expect(t, text, s.Validate([]byte(`{"id":"x"}`)), "field id: got string")
			expect(t, text, Incompatibilities(s, other, false), "field id")
		}
	}
}

func TestTextForms(t *testing.T) {
	s := parse(t, `{ "type": "array", "title": "<A>" }`)
	name, _ := s.RecordName(nil)
	doc, _ := s.ToJSON([]byte(`[ 9007199254740993, 1.10 ]`))
	expect(t, "forms", s.Canonical()+s.Identity()+name+string(doc),
		`{"type":"array","title":"<A>"}{"title":"<A>","type":"array"}<A>[9007199254740993,1.10]`)
}

var payloads = [][3]string{
	{`{"items":{"required":["a"]}}`, `[{"a":1},{}]`, "field 1: missing property 'a'"},
	{`{"oneOf":[{"type":"null"},{"maximum":1}]}`, `2`, "maximum"},
	{`{"maximum":9007199254740992}`, `9007199254740993`, "maximum"},
	{`{"$schema":"http://json-schema.org/draft-04/schema#","minimum":1,"exclusiveMinimum":true}`, `1`, "exclusive"},
	{`{"prefixItems":[false]}`, `[1]`, ""},
	{`{` + draft2020 + `"prefixItems":[false]}`, `[1]`, "field 0"},
	{`{` + draft2020 + `"$dynamicAnchor":"n","type":"array","items":{"$dynamicRef":"#n"}}`, `[[1]]`, "field 0.0"},
	{`{` + draft2020 + `"$dynamicAnchor":"n","items":{"$id":"b","$dynamicAnchor":"n"}}`, `1`, "not supported"},
	{`{"pattern":"^\\u0041$"}`, `"A"`, ""},
	{`{"not":{"pattern":"(?!a)"}}`, `"b"`, "cannot be evaluated"},
	{`{}`, `{"a":1,"a":2}`, "duplicate"},
	{`{}`, "\"\xff\"", "UTF-8"},
	{`{"$ref":"#"}`, `1`, "cycle"},
}

func TestValidate(t *testing.T) {
	for _, c := range append(payloads, [3]string{doubling("allOf", "{}"), `1`, "too many steps"}) {
		expect(t, c[0], parse(t, c[0]).Validate([]byte(c[1])), c[2])
	}
}

// FuzzSchemas checks that stored text keeps its identity, and that a compatible reader accepts the writer's payload.
func FuzzSchemas(f *testing.F) {
	for _, c := range payloads {
		f.Add(c[0], c[0], []byte(c[1]))
	}
	for _, c := range evolutions {
		f.Add(c.writer, c.reader, []byte(`{"a":1}`))
	}
	fuzztest.Usual.Plus(512<<20).Run(f, func(t *testing.T, writer, reader string, payload []byte) {
		w, err := Parse(writer, nil)
		if err != nil {
			return
		}
		again := parse(t, w.Canonical())
		expect(t, writer, again.Identity(), w.Identity())
		expect(t, writer, Incompatibilities(again, w, false), "")
		r, err := Parse(reader, nil)
		if w.Validate(payload) == nil && err == nil && Incompatibilities(r, w, false) == nil {
			value, _ := decode(payload)
			if b := (budget{steps: validationSteps}); b.charge(r.root, value, 0) {
				expect(t, reader, r.Validate(payload), "")
			}
		}
	})
}
