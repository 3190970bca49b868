package protobuf

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

type ref = struct{ Name, Text string }

const (
	proto2, proto3 = `syntax = "proto2";`, `syntax = "proto3";`

	order = proto3 + `package shop; // a comment {
	import "google/type/money.proto"; import "google/protobuf/any.proto"; import "confluent/meta.proto";
	option java_package = "a"; option go_package = "b";
	message Order {
		message Line { string sku = 1; }
		map<string, Line> lines = 9;
		message Note { double weight = 1; }
		message Tag { string text = 1; }
		optional int64 order_id = 1 [(confluent.field_meta) = {
			doc: "d", params: [{key: "b", value: "1"}, {key: "a", value: "2"}]}, deprecated = true];
		oneof pay { google.type.Money cash = 8; bytes card = 2 [json_name = "cc"]; }
		repeated int32 counts = 3; Order next = 4; google.protobuf.Any extra = 5; State state = 6;
		enum State { NEW = 0; LOST = -1; }
		reserved 20 to 30;
	}`
	legacy = proto2 + `message A { message B {} optional group G = 2 { required int32 n = 1 [default = 3]; }
		message C {} optional bytes b = 1 [default = "\xff"]; extensions 10 to max; }
		extend A { optional string x = 10; } service S { rpc Get(A) returns (stream A); }`
	edition = `edition = "2023"; message A { A a = 2 [features.message_encoding = DELIMITED]; int32 n = 1; }`
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// expect checks that an error or a list of messages contains want, or is empty if want is.
func expect(t *testing.T, input string, result any, want string) {
	t.Helper()
	got := fmt.Sprint(result)
	if empty := result == nil || got == "[]"; empty != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%.200q: got %s, want %q", input, got, want)
	}
}

func TestTextAndDescriptorsAreOneSchema(t *testing.T) {
	for _, text := range []string{order, legacy, edition} {
		s := must(Parse(text, nil))
		python := protodesc.ToFileDescriptorProto(s.file) // its own file name, and no default JSON names
		python.Name = new("shop/order.proto")
		for _, f := range python.MessageType[0].Field {
			if f.GetJsonName() != "cc" {
				f.JsonName = nil
			}
		}
		descriptor := base64.StdEncoding.EncodeToString(must(proto.Marshal(python)))
		for _, form := range []string{s.Canonical(), must(s.Serialized()), descriptor} {
			again := must(Parse(form, nil))
			expect(t, form, again.Identity()+again.Canonical(), s.Identity()+s.Canonical())
		}
		for _, form := range []string{s.Canonical(), s.Normalized()} {
			again := must(Parse(form, nil))
			expect(t, form, again.Normalized(), s.Normalized())
			for i, m := range list(again.named("").Messages()) {
				expect(t, form, m.Name(), string(s.named("").Messages().Get(i).Name()))
			}
		}
	}
}

func TestMapEntriesOfTheJavaClient(t *testing.T) {
	s := must(Parse(proto3+`package p; message A { map<string,int32> m = 1; }`, nil))
	expect(t, "text", s.Canonical(), proto3+"\npackage p;\n\nmessage A {\n  map<string, int32> m = 1;\n}\n")
	java := proto3 + `package p; message A { repeated .p.A.MEntry m = 1;
		message MEntry { option map_entry = true; string key = 1; int32 value = 2; } }`
	expect(t, java, must(Parse(java, nil)).Identity(), s.Identity())
}

func TestAmbiguousIndexesAreThoseOfTheJavaClient(t *testing.T) {
	s := must(Parse(proto3+`message M { map<string,int32> m = 1;
		message A { string a = 1; } message B { string b = 1; } }`, nil))
	for name, c := range map[string][2]string{
		"M.A": {`{"a":"x"}`, "\x04\x00\x00\x0a\x01x"}, "M.B": {`{"b":"x"}`, "\x04\x00\x02\x0a\x01x"},
	} {
		expect(t, name, string(must(s.FromJSON([]byte(c[0]), name))), c[1])
		expect(t, name, string(must(s.ToJSON([]byte(c[1])))), c[0])
	}
}

func TestParseErrors(t *testing.T) {
	for _, c := range [][2]string{
		{"", "empty"}, {"abcd", "neither"}, {"message {", "1:9"}, {proto3 + "message A { B b = 1; }", "unknown type"},
		{`import "schema.go"; message A { optional B b = 1; }`, "add a reference"},
		{`import "loop"; message A { optional B b = 1; }`, "cycle"},
		{"message A { int32 a = 1; }", "no label"}, {proto3 + "message A { required int32 a = 1; }", "required"},
		{proto3 + "message A { int32 a = 0; }", "tag number"}, {`syntax = "proto4";`, "syntax"},
		{`option (x) = 1 message A {};`, "syntax"},
		{"option (x) = ;", "syntax"}, {"option (x) = {", "syntax"}, {`option (x) = "a;`, "1:14"},
		{proto3 + "message A { message E { option map_entry = true; } repeated E e = 1; }", "map"},
		{`import "confluent/types/decimal.proto"; import "confluent/type/variant.proto";
			import "google/type/color.proto"; message A { optional confluent.type.Decimal d = 1; }`, ""},
		{strings.Repeat(`message A { /* } */`, 101), "nesting"}, {"option " + strings.Repeat("a.", 101), "nesting"},
	} {
		_, err := Parse(c[0], []ref{{"loop", `import "loop";`}})
		expect(t, c[0], err, c[1])
	}
}

var payloads = []struct{ data, invalid, json string }{
	{"\x00\x08\x01\x1a\x02\x01\x02\x18\x03", "", `{"order_id":"1","counts":[1,2,3]}`},
	{"\x00\x22\x02\x0a\x00", "field next.order_id of shop.Order: wire type 2", "wire type"},
	{"\x00\x1a\x01\x80", "field counts", "truncated"},
	{"\x00\x78\x01", "", "field 15 of shop.Order: unknown field"},
	{"\x00\x2a\x10\x0a\x0ashop.Order\x12\x02\x78\x01", "", "field extra.15"},
	{"\x00\x18\x80\x80\x80\x80\x10", "", "out of range"},
	{"\x04\x00\x00\x0a\x01\xff", "field sku", "UTF-8"},
	{"\x04\x00\x06\x0a\x01x", "", `{"text":"x"}`}, // from Python
	{"\x04\x00\x04\x0a\x01x", "", `{"text":"x"}`}, // from JavaScript
	{"\x02\x02", "no message at indexes [1]", "no message"},
	{"", "indexes", "indexes"},
}

func TestPayloads(t *testing.T) {
	s := must(Parse(order, nil))
	for _, c := range payloads {
		expect(t, c.data, s.Validate([]byte(c.data)), c.invalid)
		doc, err := s.ToJSON([]byte(c.data))
		expect(t, c.data, fmt.Sprint(string(doc), err), c.json)
	}
	for name, doc := range map[string]string{
		"Order.Note": `{"weight":"NaN"}`,
		"shop.Order": `{"lines":{"a":{"sku":"x"}},"order_id":"9007199254740993","card":"/w==","state":"LOST"}`,
	} {
		payload := must(s.FromJSON([]byte(doc), name))
		expect(t, doc, must(s.RecordName(payload))+string(must(s.ToJSON(payload))), name+doc)
	}
	_, err := s.FromJSON([]byte(`{"typo":1}`), "")
	expect(t, "unknown field", err, "typo")
	s = must(Parse(legacy, nil))
	expect(t, "group", s.Validate([]byte("\x00\x13\x14")), "field G.n of A: required")
	expect(t, "extension", s.Validate([]byte("\x00\x50\x01")), "field [x]")
}

// FuzzParse checks that what the registry stores or serves parses to the same schema.
func FuzzParse(f *testing.F) {
	for _, text := range []string{order, legacy, edition} {
		f.Add([]byte(text))
		f.Add(must(base64.StdEncoding.DecodeString(must(must(Parse(text, nil)).Serialized()))))
	}
	fuzztest.Budget{Fixed: 64 << 20, PerByte: 32 << 10}.Run(f, func(t *testing.T, data []byte) {
		for _, text := range []string{string(data), base64.StdEncoding.EncodeToString(data)} {
			if s, err := Parse(text, nil); err == nil {
				expect(t, text, must(Parse(s.Canonical(), nil)).Identity(), s.Identity())
				expect(t, text, Incompatibilities(must(Parse(s.Normalized(), nil)), s), "")
			}
		}
	})
}

// FuzzPayload checks that the library decodes every valid payload.
func FuzzPayload(f *testing.F) {
	schemas := []*Schema{must(Parse(order, nil)), must(Parse(legacy, nil))}
	for _, c := range payloads {
		f.Add([]byte(c.data))
	}
	fuzztest.Run(f, func(t *testing.T, payload []byte) {
		for _, s := range schemas {
			if s.Validate(payload) == nil {
				expect(t, string(payload), unmarshal(s, payload), "")
			}
		}
	})
}

func TestFromJSONDoesNotRoundNumbers(t *testing.T) {
	s := must(Parse(proto3+`import "google/protobuf/struct.proto"; message A { float f = 1; repeated double d = 2;
		map<string, A> m = 3; google.protobuf.Struct s = 4; }`, nil))
	for doc, want := range map[string]string{
		`{"f":0.1,"d":[19.90,"NaN",-0.0,1e300,0.10000000000000001],"s":{"a":"9007199254740993"}}`: "",

		`{"f":16777217}`:                 "field f: a 32-bit float cannot hold",
		`{"d":["9007199254740993"]}`:     "field d",
		`{"m":{"a":{"f":1e-60}}}`:        "field m: field f",
		`{"s":{"a":[9007199254740993]}}`: "field s",
	} {
		_, err := s.FromJSON([]byte(doc), "")
		expect(t, doc, err, want)
	}
}
