package avro

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

const (
	money     = `{"type":"bytes","logicalType":"decimal","precision":20,"scale":2}`
	timestamp = `{"type":"long","logicalType":"timestamp-millis"}`
	status    = `{"type":"enum","name":"Status","symbols":["NEW","PAID"]}`
	labels    = `{"type":"map","values":"string"}`
)

var (
	list  = record("List", `next ["null","List"]`)
	order = record("Order", `id "string"`, "at "+timestamp, "status "+status, `note ["null","string"]`, "tags "+labels,
		"items "+array(record("Item", `sku "string"`, `title "string"`, `count "int"`, "price "+money,
			`weight ["null","double"]`, `gift "boolean"`)))
	orderItem = `{"sku":"SKU-48151623","title":"Stainless steel water bottle, 750 ml","count":3,"price":19.90,` +
		`"weight":0.35,"gift":false}`
	orderJSON = `{"id":"0b1f6c1e-7a52-4c0e-9d57-3f1c2a9e8b44","at":1700000000000,"status":"PAID",` +
		`"note":"Bitte beim Nachbarn abgeben: Müller, Hauptstraße 12","tags":{"channel":"web","region":"eu-central"},` +
		`"items":[` + strings.Repeat(orderItem+",", 13) + orderItem + `]}`
)

// conversions are documents and what ToJSON prints for them, if that differs.
var conversions = []struct{ schema, in, out string }{
	{order, orderJSON, ""},
	{list, `{"next":{"List":{"next":null}}}`, `{"next":{"next":null}}`},
	{array(`"long"`), `[-9223372036854775808,1e3,2.0]`, `[-9223372036854775808,1000,2]`},
	{array(`"float"`), `[0.1,-0,"NaN","-Infinity",1e+30]`, ""},
	{array(`"null"`), `[null,null]`, ""},
	{`"double"`, `0.10000000000000001`, `0.1`},
	{`["bytes"]`, `"\u0000ÿ"`, ""},
	{array(money), `[-1.28,"1.28",0,123456789012345678.91]`, `[-1.28,1.28,0.00,123456789012345678.91]`},
	{`{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":9}`, `-1`, ""},
	{`["null",` + timestamp + `]`, `"1970-01-01T01:00:01.5+01:00"`, `1500`},
	{`{"type":"int","logicalType":"date"}`, `"1969-12-31"`, `-1`},
	{array(`["int","double"]`), `[1.5,{"int":1}]`, `[{"double":1.5},{"int":1}]`},
	{array(`["string","double"]`), `["NaN",{"double":"NaN"},1]`, ""},
	{array(`["string",` + labels + `]`), `["x",{"map":{"string":"x"}},{"a":"x"}]`, ""},
	{`["int",` + record("R", `int "int"`) + `]`, `{"R":{"int":1}}`, ""},
	{`[` + list + `,` + record("n.R", `a "int"`) + `]`, `{"a":1}`, `{"n.R":{"a":1}}`},
	{record("R", "a "+money+`,"default":"1"`, `b ["long","int"],"default":1`), `{}`, `{"a":0.49,"b":{"long":1}}`},
}

func mustEncode(t testing.TB, s *Schema, doc string) []byte {
	t.Helper()
	payload, err := s.FromJSON([]byte(doc), "")
	if err != nil {
		t.Fatalf("%s: %v", doc, err)
	}
	return payload
}

func TestJSONRoundTrips(t *testing.T) {
	for _, c := range conversions {
		s := mustParse(t, c.schema)
		payload := mustEncode(t, s, c.in)
		doc, err := s.ToJSON(payload)
		if string(doc) != cmp.Or(c.out, c.in) || !bytes.Equal(mustEncode(t, s, string(doc)), payload) {
			t.Errorf("%s: got %s, %v", c.in, doc, err)
		}
	}
}

func TestTopLevelBytesHaveNoLength(t *testing.T) {
	s := mustParse(t, `{"type":"bytes"}`)
	for _, value := range []string{"", "abc", strings.Repeat("x", 200)} {
		doc, err := s.ToJSON([]byte(value))
		if string(doc) != `"`+value+`"` || string(mustEncode(t, s, string(doc))) != value {
			t.Errorf("%q: got %s, %v", value, doc, err)
		}
	}
}

func TestLibraryReadsTheSameDecimals(t *testing.T) {
	var got any
	payload := mustEncode(t, mustParse(t, array(money)), `[-1.28,-1.29,1.28,0]`)
	_, err := library.MustParse(array(money)).Decode(payload, &got)
	wantMessage(t, fmt.Sprint(got, err), "[-32/25 -129/100 32/25 0/1] <nil>")
}

func TestFromJSONRefusesToAlterValues(t *testing.T) {
	for _, c := range [][3]string{
		{order, strings.Replace(orderJSON, "19.90", "19.901", 1), `field items[0].price: "19.901" is not a decimal`},
		{money, `1e999999999`, "is not a decimal"},
		{`"int"`, `2147483648`, "range of int"},
		{`"long"`, `1.5`, "not an integer"},
		{`"long"`, `"1"`, "expected long, got a string"},
		{`"float"`, `16777217`, "nearest value is 16777216"},
		{`"double"`, `1e999`, "cannot hold"},
		{`"double"`, `1e-999`, "cannot hold"},
		{`"bytes"`, `"€"`, "not a byte"},
		{`"string"`, `"\ud800"`, "invalid JSON"},
		{timestamp, `"2020-01-01T00:00:00.0001Z"`, "precision"},
		{`["string",` + status + `]`, `"NEW"`, `{"string": ...}`},
		{list, `{"next":{}}`, "field next.next: missing"},
		{list, `{"nxt":null}`, "field nxt: record List has no such field"},
		{list, `{"next":null,"next":null}`, "duplicate"},
		{record("R", `a "R","default":{}`), `{}`, "nesting exceeds"},
		{doubling(60, `"null","default":null`, `,"default":{}`), `{}`, "too large"},
	} {
		_, err := mustParse(t, c[0]).FromJSON([]byte(c[1]), "")
		wantMessage(t, err, c[2])
	}
}

func TestValidate(t *testing.T) {
	for _, c := range [][3]string{
		{`"int"`, "\x00\x00", "trailing bytes"},
		{`"int"`, "\x80\x80\x80\x80\x10", "exceeds 32 bits"},
		{`"long"`, strings.Repeat("\xff", 9) + "\x02", "exceeds 64 bits"},
		{`"boolean"`, "\x02", "0 or 1"},
		{`["bytes"]`, "\x00\x01", "length is -1"},
		{status, "\x04", "index 2 is out of range for enum Status"},
		{list, "\x02\x01", "field next.next: index -1"},
		{list, strings.Repeat("\x02", depthMax-1) + "\x00", "<nil>"},
		{list, strings.Repeat("\x02", depthMax) + "\x00", "nesting exceeds"},
		{record("R", `a "R"`), "", "nesting exceeds"},
		{record("R", "a "+labels), "\x02\x02k\x02\xff\x00", `field a["k"]: the string is not valid UTF-8`},
		{array(`"int"`), "\x01\x02\x00\x00", "<nil>"},
		{array(`"int"`), "\x01\x04\x00\x00", "declares 2 bytes but has 1"},
		{array(`"null"`), "\xfe\xff\xff\xff\x0f\x00", "too many"},
		{doubling(60, `"null"`, ""), "", "too many"},
	} {
		wantMessage(t, mustParse(t, c[0]).Validate([]byte(c[1])), c[2])
	}
	s := mustParse(t, order)
	payload := mustEncode(t, s, orderJSON)
	for size := range payload {
		if s.Validate(payload[:size]) == nil {
			t.Fatalf("the first %d bytes are valid", size)
		}
	}
	if n := testing.AllocsPerRun(10, func() { _ = s.Validate(payload) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzValidate compares the validator with the library's decoder, and checks that JSON keeps the library's value.
func FuzzValidate(f *testing.F) {
	var ours []*Schema
	var theirs []*library.Schema
	for i, c := range conversions {
		s := mustParse(f, c.schema)
		ours, theirs = append(ours, s), append(theirs, library.MustParse(c.schema))
		f.Add(uint8(i), mustEncode(f, s, c.in))
	}
	stricter := regexp.MustCompile(`UTF-8|0 or 1|a block declares|exceeds 32 bits|too many|key twice|its precision`)
	libraryLimit := regexp.MustCompile(`zero-byte|recursion|decimal`)
	// Each null that Validate admits is decoded twice by the library, printed twice, and passes through JSON.
	const bytesPerValue = 512
	budget := fuzztest.Budget{Fixed: 1<<20 + valuesFree*bytesPerValue, PerByte: valuesPerByte * bytesPerValue}
	budget.Run(f, func(t *testing.T, choice uint8, payload []byte) {
		s, oracle := ours[int(choice)%len(ours)], theirs[int(choice)%len(ours)]
		if err := s.Validate(payload); err != nil && stricter.MatchString(err.Error()) {
			return // the library may read on, and allocate a million items that the budget would charge to this package
		}
		var want, got any
		rest, theirErr := oracle.Decode(payload, &want, library.TaggedUnions())
		if theirErr != nil || len(rest) > 0 {
			if s.Validate(payload) == nil && !libraryLimit.MatchString(fmt.Sprint(theirErr)) {
				t.Fatalf("valid, but the library returns %v and leaves %d bytes", theirErr, len(rest))
			}
			return
		}
		doc, err := s.ToJSON(payload)
		if err != nil {
			if !stricter.MatchString(err.Error()) {
				t.Fatalf("%v, but the library reads %v", err, want)
			}
			return
		}
		_, err = oracle.Decode(mustEncode(t, s, string(doc)), &got, library.TaggedUnions())
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%v became %s, then %v, %v", want, doc, got, err)
		}
	})
}

// FuzzToJSON holds the validator and the conversion to the usual memory budget, which FuzzValidate's library exceeds.
func FuzzToJSON(f *testing.F) {
	var schemas []*Schema
	for i, c := range conversions {
		s := mustParse(f, c.schema)
		schemas = append(schemas, s)
		f.Add(uint8(i), mustEncode(f, s, c.in))
		f.Add(uint8(i), append(bytes.Repeat([]byte{2 * valuesPerByte}, 800), 0)) // as many nulls as are admitted
	}
	fuzztest.Run(f, func(t *testing.T, choice uint8, payload []byte) {
		doc, err := schemas[int(choice)%len(schemas)].ToJSON(payload)
		if err == nil && len(doc) == 0 {
			t.Fatal("there is neither a document nor an error")
		}
	})
}

func BenchmarkValidate(b *testing.B) {
	s := mustParse(b, order)
	payload := mustEncode(b, s, orderJSON)
	b.SetBytes(int64(len(payload)))
	b.ReportAllocs()
	for b.Loop() {
		if err := s.Validate(payload); err != nil {
			b.Fatal(err)
		}
	}
}
