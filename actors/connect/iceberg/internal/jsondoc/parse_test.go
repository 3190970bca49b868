package jsondoc

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func generic(v Value) any {
	switch v.Kind() {
	case Boolean:
		return v.Raw() == "true"
	case Number:
		return json.Number(v.Raw())
	case String:
		return v.Text()
	case Array:
		elements := []any{}
		for element := range v.Elements() {
			elements = append(elements, generic(element))
		}
		return elements
	case Object:
		members := map[string]any{}
		for key, member := range v.Members() {
			members[key.Text()] = generic(member)
		}
		return members
	}
	return nil
}

// FuzzParse compares with encoding/json.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		` {"a" : [1, -0.5e+3, true, null, {}, [ ]], "a\/\u00e9": "\ud83d\ude00\ud83d\n\udc00"} `,
		"01", "1.", "-", "1e", `"\x"`, `"\u+123"`, "\"\t\"", "[}", `{"a"}`, "{1:1}", "nul", "1 1", "[]]", "\"\xff\"",
		"", "[1,]", `{"a":1,}`, `"\`, `{"$date":{"$numberLong":"1"}}`,
	} {
		f.Add([]byte(seed))
	}
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		const depthMax = 10_000 // of encoding/json
		b = b[:min(len(b), depthMax)]
		var d Document
		v, err := d.Parse(b)
		b = bytes.TrimPrefix(b, []byte("\ufeff"))
		if valid := json.Valid(b) && utf8.Valid(b); valid != (err == nil) {
			t.Fatalf("valid is %t, and the error is %v", valid, err)
		} else if !valid {
			return
		}
		var want any
		decoder := json.NewDecoder(bytes.NewReader(b))
		decoder.UseNumber()
		if err := decoder.Decode(&want); err != nil || !reflect.DeepEqual(generic(v), want) {
			t.Errorf("got %#v, want %#v (%v)", generic(v), want, err)
		}
		if plain := AppendPlain(nil, v); !json.Valid(plain) {
			t.Errorf("as Extended JSON it is %s", plain)
		}
	})
}

func TestExtendedJSONBecomesPlain(t *testing.T) {
	var d Document
	v, err := d.Parse([]byte(`[{"$oid":"5f"},{"$date":{"$numberLong":"-1"}},{"a":{"$numberDecimal":"1.10"}},
		{"$numberDouble":"NaN"},{"$date":1e99},{"$oid":"5f","b":{}}]`))
	const want = `["5f","1969-12-31T23:59:59.999Z",{"a":1.10},` +
		`{"$numberDouble":"NaN"},{"$date":1e99},{"$oid":"5f","b":{}}]`
	if got := string(AppendPlain(nil, v)); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
}
