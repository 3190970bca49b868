package schema

import (
	"bytes"
	"strings"
	"testing"
)

const readableProto = `syntax = "proto3"; package shop;
	import "confluent/type/decimal.proto"; import "google/type/date.proto"; import "google/protobuf/timestamp.proto";
	import "google/protobuf/wrappers.proto"; import "google/protobuf/any.proto";
	message Order {
		int64 id = 1; confluent.type.Decimal price = 2; google.type.Date due = 3; repeated Line lines = 4;
		map<int32, confluent.type.Decimal> rates = 5; google.protobuf.Timestamp at = 6; Order parent = 7;
		oneof payer { string card = 8; bytes token = 9; } google.protobuf.UInt64Value stock = 10; State state = 11;
		google.protobuf.Any extra = 12;
		message Line { sfixed64 count = 1; }
		enum State { NEW = 0; }
	}`

func mustParse(t *testing.T, typ Type, text string) *Schema {
	t.Helper()
	s, err := Parse(typ, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func logical(base, name string) string { return `{"type":"` + base + `","logicalType":"` + name + `"}` }

func TestReadableJSONIsAcceptedAsInput(t *testing.T) {
	millis := logical("long", "timestamp-millis")
	for _, c := range []struct{ schema, input, want string }{
		{millis, `1769860800000`, `"2026-01-31T12:00:00.000Z"`},
		{millis, `-1`, `"1969-12-31T23:59:59.999Z"`},
		{millis, `9223372036854775807`, `9223372036854775807`},
		{logical("long", "timestamp-micros"), `-9223372036854775808`, `-9223372036854775808`},
		{logical("long", "local-timestamp-nanos"), `1`, `"1970-01-01T00:00:00.000000001"`},
		{logical("int", "date"), `-719162`, `"0001-01-01"`},
		{logical("int", "date"), `2147483647`, `2147483647`},
		{logical("int", "time-millis"), `45296789`, `"12:34:56.789"`},
		{logical("long", "time-micros"), `86400000000`, `86400000000`},
		{`{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`, `1`, `"1970-01-01T00:00:00.000001"`},
		{`{"type":"long","connect.name":"io.debezium.time.Date"}`, `9223372036854775807`, `9223372036854775807`},
		{`["null",` + millis + `]`, `0`, `"1970-01-01T00:00:00.000Z"`},
		{`["string",` + millis + `]`, `0`, `{"long":"1970-01-01T00:00:00.000Z"}`},
		{`{"type":"fixed","name":"I","size":16,"logicalType":"uuid"}`, `"0123456789abcdef"`,
			`"30313233-3435-3637-3839-616263646566"`},
		{readableProto, `{}`, `{"id":0,"lines":[],"rates":{},"state":"NEW"}`},
		{readableProto, `{"id":"9007199254740993","price":{"value":"+Do=","precision":4,"scale":2},"stock":"7",
			"due":{"year":2026,"month":1,"day":31},"lines":[{"count":"-2"}],"rates":{"1":"0.050"}}`,
			`{"id":9007199254740993,"price":-19.90,"due":"2026-01-31","lines":[{"count":-2}],"rates":{"1":0.050},` +
				`"stock":7,"state":"NEW"}`},
		{readableProto, `{"extra":{"@type":"x/shop.Order.Line","count":"7"}}`,
			`{"id":0,"lines":[],"rates":{},"state":"NEW","extra":{"@type":"x/shop.Order.Line","count":7}}`},
		{readableProto, `{"due":{"year":2026}}`,
			`{"id":0,"due":{"year":2026,"month":0,"day":0},"lines":[],"rates":{},"state":"NEW"}`},
	} {
		typ := Avro
		if c.schema == readableProto {
			typ = Protobuf
		}
		s := mustParse(t, typ, c.schema)
		payload, err := s.FromJSON([]byte(c.input), "")
		if err != nil {
			t.Fatalf("%s: %v", c.input, err)
		}
		got, err := s.ToReadableJSON(payload)
		if err != nil || string(got) != c.want {
			t.Errorf("%s: got %s, %v, want %s", c.input, got, err, c.want)
		}
		if again, err := s.FromJSON(got, ""); err != nil || !bytes.Equal(again, payload) {
			t.Errorf("%s reads back as %x, %v, want %x", got, again, err, payload)
		}
	}
}

func TestSamplesAreValid(t *testing.T) {
	for _, c := range []struct {
		typ          Type
		schema, part string
	}{
		{Avro, `{"type":"record","name":"Node","fields":[{"name":"next","type":["null","Node"]},
			{"name":"children","type":{"type":"array","items":"Node"}},{"name":"either","type":["int","long"]},
			{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":2}},
			{"name":"hash","type":{"type":"fixed","name":"H","size":3}},
			{"name":"id","type":` + logical("string", "uuid") + `},
			{"name":"tags","type":{"type":"map","values":{"type":"enum","name":"E","symbols":["A"]}}},
			{"name":"at","type":["null",` + logical("long", "time-micros") + `]}]}`, `"at":"12:00:00"`},
		{Avro, `"string"`, `"text"`},
		{Protobuf, readableProto, `"lines":[{"count":0}]`},
		{JSON, `{"type":"object","required":["id","other"],"properties":{"id":{"type":"integer","exclusiveMinimum":5},
			"parent":{"$ref":"#"},"at":{"type":"string","format":"date-time"},"state":{"enum":["new"]},"never":false,
			"code":{"oneOf":[{"type":"null"},{"type":"string","minLength":6}]},
			"lines":{"type":"array","minItems":2,"items":{"allOf":[{"$ref":"#/definitions/line"}]}}},
			"definitions":{"line":{"properties":{"rate":{"type":"number","maximum":-0.5}}}}}`, `{"rate":-0.5}`},
	} {
		s := mustParse(t, c.typ, c.schema)
		sample, err := s.Sample("")
		if err == nil {
			_, err = s.FromJSON(sample, "")
		}
		if err != nil || !strings.Contains(string(sample), c.part) {
			t.Errorf("%s sample %s: %v, want it valid and with %s", c.typ, sample, err, c.part)
		}
	}
}
