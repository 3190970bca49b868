package registry

import (
	"cmp"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	converters "github.com/troupe-broker/troupe/actors/connect/registry"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/streams/serde"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

var plugins = map[sr.SchemaType]connect.ConverterPlugin{
	sr.TypeAvro: converters.Avro, sr.TypeProtobuf: converters.Protobuf, sr.TypeJSON: converters.JSONSchema,
}

func newConverter(t *testing.T, typ sr.SchemaType, url string) connect.Converter {
	return try(plugins[typ].New(plugins[typ].Settings.Filled(connect.Config{"schema.registry.url": url}), false))(t)
}

func plainJSON(t *testing.T, d connect.Data) string {
	return string(try(convert.PlainJSON().Write("", d))(t))
}

// imported is a schema that Confluent's registry holds, a payload, and its JSON from consume --decode. Connect and
// Streams give the same unless they are set.
type imported struct {
	name                   string
	typ                    sr.SchemaType
	text, reference        string // the reference's name is lib.Part, or lib.proto or lib.json
	payload                string
	json, connect, streams string
}

const (
	avroPart = `{"type":"record","name":"Part","namespace":"lib","fields":[{"name":"n","type":"int","default":"x"}]}`
	proto3   = `syntax = "proto3"; `
)

var importedSchemas = []imported{
	{name: "invalid-defaults", text: `{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null},
		{"name":"b","type":{"type":"enum","name":"E","symbols":["X"]},"default":"Y"},
		{"name":"c","type":["null","int"],"default":"null"},
		{"name":"d","type":{"type":"array","items":"E"},"default":["Y"]}]}`,
		payload: "\x02s\x00\x02\x04\x00", json: `{"a":"s","b":"X","c":2,"d":[]}`},
	{name: "invalid-names", text: `{"type":"record","name":"my-row","namespace":"crm-db.1","aliases":["old row"],
		"fields":[{"name":"first name","type":"int","aliases":["a-b"]}]}`, payload: "\x02", json: `{"first name":1}`},
	{name: "invalid-logical-types", text: `{"type":"error","name":"R","fields":[
		{"name":"a","type":{"type":"int","logicalType":"timestamp-millis"}},
		{"name":"b","type":{"type":"string","logicalType":"decimal","precision":"many"}}]}`,
		payload: "\x02\x02x", json: `{"a":1,"b":"x"}`},
	{name: "java-spellings", text: `/* a comment */ {"type":"record","name":"R","fields":[{"name":"a","type":"E"},
		{"name":"b","type":{"type":"enum","name":"E","symbols":["X","Y"]}},
		{"name":"c","type":{"type":"enum","name":"E","symbols":["X","Y"]}}]}`,
		payload: "\x00\x02\x00", json: `{"a":"X","b":"Y","c":"X"}`},
	{name: "avro-reference", reference: avroPart, text: `{"type":"record","name":"R","namespace":"lib","fields":[
		{"name":"a","type":"Part"},{"name":"b","type":["null",{"type":"lib.Part"}]}]}`,
		payload: "\x02\x02\x04", json: `{"a":{"n":1},"b":{"n":2}}`},
	{name: "only-a-reference", reference: avroPart, text: `"lib.Part"`, payload: "\x02", json: `{"n":1}`},
	{name: "union", reference: avroPart, text: `{"type":"record","name":"R","fields":[
		{"name":"u","type":["string","lib.Part",{"type":"array","items":["null","long","lib.Part"]}],"default":"d"}]}`,
		payload: "\x04\x04\x02\x06\x04\x08\x00", json: `{"u":[3,{"n":4}]}`,
		connect: `{"u":{"string":null,"Part":null,"array":[{"long":3,"Part":null},{"long":null,"Part":{"n":4}}]}}`},
	{name: "undeclared-options", typ: sr.TypeProtobuf, text: proto3 + `package google.protobuf; message StringValue {
		string value = 1 [(confluent.field_meta) = {doc: "text"}, (buf.validate.field).string.min_len = 1]; }`,
		payload: "\x00\x0a\x01x", json: `"x"`, connect: `{"value":"x"}`, streams: `{"value":"x"}`},
	{name: "debezium", typ: sr.TypeProtobuf, text: proto3 + `package crm-db.public;
		import "confluent/type/decimal.proto";
		message Value {
			int32 height = 1 [(confluent.field_meta) = {params: [{key: "connect.type", value: "int16"}]}];
			confluent.type.Decimal price = 2 [(confluent.field_meta) = {
				params: [{value: "2", key: "scale"}, {value: "9", key: "precision"}]}]; }`,
		payload: "\x00\x08\x07\x12\x08\x0a\x02\x04\xe2\x10\x04\x18\x02",
		json:    `{"height":7,"price":{"value":"BOI=","precision":4,"scale":2}}`,
		connect: `{"height":7,"price":12.50}`},
	{name: "protobuf-reference", typ: sr.TypeProtobuf,
		reference: proto3 + `package lib; message Part { int32 n = 1 [(gone.rule).min = 1]; }`,
		text: proto3 + `import "lib.proto"; import "google/type/latlng.proto";
			message A { lib.Part a = 1; google.type.LatLng at = 2; }`,
		payload: "\x00\x0a\x02\x08\x01", json: `{"a":{"n":1}}`, connect: `{"a":{"n":1},"at":null}`},
	{name: "json-reference", typ: sr.TypeJSON, reference: `{"properties":{"n":{"type":"integer"}}}`,
		text: `{"properties":{"a":{"$ref":"lib.json"}}}`, payload: `{"a":{"n":1}}`, json: `{"a":{"n":1}}`},
}

// store imports the schemas, as a migration does, and returns the record's value.
func (c imported) store(t *testing.T, registry *sr.Client, id int) (sr.Schema, []byte) {
	put := func(subject string, s sr.Schema, id int) {
		must(t, registry.SetMode(t.Context(), sr.ModeImport, subject)[0].Err)
		try(registry.RegisterSchema(t.Context(), subject, s, id, 1))(t)
	}
	s := sr.Schema{Type: c.typ, Schema: c.text}
	if c.reference != "" {
		put(c.name+"-part", sr.Schema{Type: c.typ, Schema: c.reference}, id+1)
		name := map[sr.SchemaType]string{
			sr.TypeAvro: "lib.Part", sr.TypeProtobuf: "lib.proto", sr.TypeJSON: "lib.json",
		}
		s.References = []sr.SchemaReference{{Name: name[c.typ], Subject: c.name + "-part", Version: 1}}
	}
	put(c.name+"-value", s, id)
	return s, append(frame.Append(nil, int32(id)), c.payload...)
}

func (c imported) readInStreams(t *testing.T, r serde.Registry, s sr.Schema, value []byte) (any, bool) {
	switch {
	case c.typ == sr.TypeAvro:
		return try(try(serde.RegistryAvro[any](t.Context(), r, s.Schema, s.References...))(t).Parse(value))(t), true
	case c.typ == sr.TypeJSON:
		return try(try(serde.RegistryJSON[any](t.Context(), r, s.Schema, s.References...))(t).Parse(value))(t), true
	case c.streams != "": // the others have no generated code
		return try(try(serde.RegistryProtobuf[wrapperspb.StringValue](r))(t).Parse(value))(t), true
	}
	return nil, false
}

func TestImportedSchemasDecodeEverywhere(t *testing.T) {
	cluster, binary := troupetest.Start(t), try(process.Build(t.TempDir()))(t)
	url := cluster.SchemaRegistry()
	f := &fixture{brokers: cluster.Bootstrap(), registry: try(sr.NewClient(sr.URLs(url)))(t)}
	f.kafka = f.dial(t, kgo.ProducerLinger(0))
	for i, c := range importedSchemas {
		t.Run(c.name, func(t *testing.T) {
			s, value := c.store(t, f.registry, 100+2*i)
			converter := newConverter(t, c.typ, url)
			d := try(converter.Read(c.name, value))(t)
			equal(t, plainJSON(t, d), cmp.Or(c.connect, c.json))
			if c.typ == sr.TypeProtobuf {
				equal(t, try(converter.Write(c.name, d))(t), value)
			}
			subject := serde.Registry{Client: f.registry, Subject: c.name + "-value"}
			if got, ok := c.readInStreams(t, subject, s, value); ok {
				equal(t, string(try(json.Marshal(got))(t)), cmp.Or(c.streams, c.json))
			}
			cluster.CreateTopic(c.name, 1)
			must(t, f.produce(t, c.name, encoded{Value: value}))
			consume := exec.CommandContext(t.Context(), binary, "consume", c.name, "--decode", "-n", "1",
				"-b", f.brokers[0], "--registry", url)
			consume.Stderr = t.Output()
			equal(t, strings.TrimSpace(string(try(consume.Output())(t))), c.json)
		})
	}
}

// Confluent's Python client validates each value against the schema that it fetches.
func TestJSONSchemaConverterWithPython(t *testing.T) {
	installed, cluster := need.Installed(t, "clients"), troupetest.Start(t)
	f, url := &fixture{brokers: cluster.Bootstrap()}, cluster.SchemaRegistry()
	f.kafka = f.dial(t, kgo.ProducerLinger(0))
	python, converter := startPython(t, installed, url, f.brokers[0]), newConverter(t, sr.TypeJSON, url)
	cluster.CreateTopic("in", 1)
	cluster.CreateTopic("out", 1)
	j := newJob(t, "in", sr.TypeJSON, withNote, "python")
	for _, j.Header = range []bool{false, true} {
		try(python.write(t, j))(t)
	}
	copied := job{Topic: "out", Type: sr.TypeJSON}
	for _, record := range f.consume(t, "in", 2) {
		header := func(string) []byte { return record.Header }
		d := try(converter.(connect.HeaderReader).ReadWithHeaders("in", record.Value, header))(t)
		copied.Records = append(copied.Records, encoded{Value: try(converter.Write("out", d))(t)})
		must(t, f.produce(t, "out", copied.Records[len(copied.Records)-1]))
	}
	equal(t, python.read(t, copied), []document{j.Value, j.Value})
}
