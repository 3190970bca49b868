package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/protobuf"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	schemas "github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// ofASchema is for a schema that is compiled, and for records without fields, which take no bytes.
var ofASchema = fuzztest.Budget{Fixed: 64 << 20, PerByte: 4 << 10}

// FuzzAvro has a schema of a registry and a record of a topic. What is read goes on, to JSON for example.
func FuzzAvro(f *testing.F) {
	var cases []golden
	if text, err := os.ReadFile("testdata/cases.json"); err != nil || json.Unmarshal(text, &cases) != nil {
		f.Fatal("no cases: ", err)
	}
	for _, x := range cases {
		f.Add(string(x.Schema), x.Bytes)
	}
	many := []byte("\xfe\xff\xff\xff\x07\x00") // a thousand million
	for _, schema := range []string{
		`["null","int",{"type":"array","items":["long","string"]}]`,
		`"string"`, `{"type":"array","items":"long"}`, `{"type":"map","values":"int"}`, `{"type":"array","items":{"type":"record","name":"R","fields":[]}}`,
		`{"type":"array","items":{"type":"fixed","name":"F","size":0}}`, `{"type":"fixed","name":"F","size":2000000000}`, `{"type":"enum","name":"E","symbols":["a"]}`,
		`{"type":"int","connect.type":{}}`, `{"type":"long","connect.name":"org.apache.kafka.connect.data.Decimal"}`, `{"type":"string","logicalType":"uuid"}`,
		`{"type":"bytes","logicalType":"decimal","precision":2000000000,"scale":2000000000}`, `{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`,
		`{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}`, `{"type":"long","logicalType":"timestamp-nanos"}`,
		`{"type":"record","name":"R","fields":[{"name":"m","type":{"type":"map","values":{"type":"array","items":"bytes"}},"default":{"a":["b"]}}]}`,
	} {
		f.Add(schema, many)
		f.Add(schema, []byte("\x02\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"))
	}
	doubled := `{"type":"record","name":"R0","fields":[]}`
	for i := range 20 {
		doubled = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i+1, doubled, i)
	}
	f.Add(doubled, []byte{})
	f.Add(`{"type":"array","items":"long"}`, bytes.Repeat([]byte{2}, 20<<10)) // blocks of one item
	ofASchema.Run(f, func(t *testing.T, schema string, value []byte) {
		parsed, err := schemas.Parse(schemas.Avro, schema, nil)
		if err != nil {
			return
		}
		known, err := newFormat(1, parsed)
		if err != nil {
			return
		}
		c := &converter{read: map[reference]*format{{"t", frame.ID{Number: 1}}: known}}
		if d, err := c.Read("t", append([]byte{0, 0, 0, 0, 1}, value...)); err == nil {
			withSchemas(t).Write("t", d)
		}
	})
}

// FuzzProtobuf is the same for messages, which can be written again if they were read.
func FuzzProtobuf(f *testing.F) {
	f.Add(`syntax = "proto3"; message A { map<int32, B> m = 1; repeated sint64 n = 2; oneof o { bytes b = 3; E e = 4; } message B { optional string s = 1; } enum E { X = 0; } }`, []byte("\x0a\x07\x08\x01\x12\x03\x0a\x01a\x12\x02\x01\x02\x20\x07"))
	f.Add(`syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; message A { google.protobuf.Timestamp t = 1; google.protobuf.UInt64Value u = 2; }`, []byte("\x0a\x02\x08\x01\x12\x02\x08\x01"))
	f.Add(`syntax = "proto2"; message A { required fixed32 n = 1 [default = 7]; optional group G = 2 { optional bool b = 1; } }`, []byte("\x0d\x01\x00\x00\x00\x13\x08\x01\x14"))
	f.Add(`syntax = "proto3"; message A { A a = 1; }`, []byte("\x0a\xff\xff\xff\xff\x07"))
	doubled := `syntax = "proto3";`
	for i := range 20 {
		doubled += fmt.Sprintf("message M%d { M%d a = 1; M%[2]d b = 2; }", i, i+1)
	}
	f.Add(doubled+"message M20 {}", []byte{})
	ofASchema.Run(f, func(t *testing.T, schema string, value []byte) {
		file, err := protobuf.Compile("a.proto", map[string]string{"a.proto": schema})
		if err != nil {
			return
		}
		message, err := protobuf.Find("", file)
		if err != nil {
			return
		}
		c := &bare{message: message}
		c.reader, c.unreadable = protobuf.NewReader(message)
		if d, err := c.Read("t", value); err == nil {
			withSchemas(t).Write("t", d)
			if _, err := c.Write("t", d); err != nil {
				t.Errorf("%s was read and is not written: %v", connect.TextOf(d.Value), err)
			}
		}
	})
}
