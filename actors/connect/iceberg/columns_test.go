package iceberg

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

func TestAvroTypes(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.avro(`{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"local","type":["null",{"type":"long","logicalType":"local-timestamp-micros"}]},
		{"name":"nanos","type":{"type":"long","logicalType":"timestamp-nanos"}},
		{"name":"day","type":{"type":"int","logicalType":"date"}},
		{"name":"time","type":{"type":"int","logicalType":"time-millis"}},
		{"name":"small","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}},
		{"name":"wide","type":{"type":"fixed","name":"W","size":16,"logicalType":"decimal","precision":38,"scale":1}},
		{"name":"huge","type":{"type":"bytes","logicalType":"decimal","precision":50,"scale":1}},
		{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}},
		{"name":"either","type":["null","string","Kind",{"type":"record","name":"Empty","fields":[]}]},
		{"name":"tags","type":{"type":"map","values":{"type":"array","items":["null","int"]}}},
		{"name":"next","type":["null",{"type":"record","name":"Node","fields":[{"name":"n","type":["null","Node"]}]}]},
		{"name":"nothing","type":"null"}`)
	w.produce(0, "", encode(`{"at":-1,"local":{"long":5},"nanos":1000000001,"day":-3,"time":2,"small":"-1.50",
		"wide":"-9999999999999999999999999999999999999.9","huge":"1234567890123456789012345678901234567890.5",
		"kind":"B","either":{"shop.Kind":"A"},"tags":{"b":[null,{"int":1}],"a":[]},
		"next":{"shop.Node":{"n":{"shop.Node":{"n":null}}}},"nothing":null}`))
	w.sync()
	w.expectColumns("at:timestamptz local:timestamp nanos:long day:date time:time small:decimal(5, 2) " +
		"wide:decimal(38, 1) huge:string kind:string " +
		"either:struct<string:string Kind:string Empty:struct<_empty:boolean>> " +
		"tags:map<key:string value:list<element:int>> next:struct<n:string>")
	w.expect("-1000 5 1000000001 -3 2000 -1.50 -9999999999999999999999999999999999999.9 " +
		`1234567890123456789012345678901234567890.5 B {null,A,null} [b,a]->[[null,1],[]] {{"n":null}}`)
}

func TestProtobufTypes(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.register(schema.Protobuf, `syntax = "proto3";
		import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
		import "google/protobuf/wrappers.proto"; import "google/protobuf/empty.proto";
		message Order {
			uint64 big = 1; optional int32 unset = 2; google.protobuf.Timestamp at = 3;
			google.protobuf.Int64Value n = 4; map<int32, string> names = 5;
			oneof pick { string a = 6; google.protobuf.Empty b = 7; }
			google.protobuf.Value any = 8; repeated google.protobuf.Timestamp times = 9;
		}`)
	w.produce(0, "", encode(`{"big":"18446744073709551615","at":"1970-01-01T00:00:01.000002Z","n":"0",
		"names":{"2":"y","1":"x"},"b":{},"any":7}`))
	w.produce(0, "", encode(`{"at":"1969-12-31T23:59:59.999999007Z"}`))
	w.produce(0, "", encode(`{"times":["1970-01-01T00:00:00.000000001Z"]}`))
	w.produce(0, "", append(encode(`{}`), 0x0a, 0))
	w.sync()
	w.expectColumns("big:decimal(20, 0) unset:int at:timestamptz n:long names:map<key:int value:string> a:string " +
		"b:struct<_empty:boolean> any:string times:list<element:timestamptz> at_nanos:int")
	w.expect("18446744073709551615 null 1000002 0 [1,2]->[x,y] null {null} 7 [] null",
		"0 null -1 null []->[] null null null [] 7")
	w.expectDead("times: the timestamp has nanoseconds", "does not have its declared type")
}

func TestJSONSchemaAndEmbeddedSchemas(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.register(schema.JSON, `{"type":"object","properties":{"id":{"type":"integer"},"x":{"type":"number"}}}`)
	w.produce(0, "", encode(`{"id":1}`))
	w.produce(0, "", encode(`{"id":2,"undeclared":1}`))
	w.produce(0, "", encode(`{"x":0.12345678901234567890123}`))
	w.produce(0, "", []byte(`{"schema":{"type":"struct","fields":[{"field":"id","type":"int16"},
		{"field":"at","type":"string","name":"io.debezium.time.ZonedTimestamp"},
		{"field":"x","type":"double","optional":true,"default":5}]},
		"payload":{"id":3,"at":"1970-01-01T01:00:00.000001+01:00","x":null}}`))
	const id = `{"field":"id","type":"int32"}`
	w.produce(0, "", embedded(id, `"id":4,"more":1`))
	w.produce(0, "", append(embedded(id, `"id":5`), embedded(id, `"id":6`)...))
	w.sync()
	w.expectColumns("id:long x:double at:timestamptz _kafka_overflow:string")
	w.expect("1 null null", "2 null null", "null null null", "3 null 1")
	w.expectDead(`does not declare the field "more"`, "follows the envelope")
}

func TestColumnsKeepTheirIDsThroughEvolution(t *testing.T) {
	w := newWorld(t, 1)
	v1 := w.avro(`{"name":"n","type":"int"},{"name":"old","type":"string"},{"name":"gone","type":"float"},
		{"name":"at","type":"long"},
		{"name":"in","type":{"type":"array","items":{"type":"record","name":"I","fields":[
			{"name":"a","type":"int"}]}}}`)
	v2 := w.avro(`{"name":"in","type":{"type":"array","items":{"type":"record","name":"I","fields":[
			{"name":"b","type":"int"},{"name":"a","type":"long"}]}}},
		{"name":"new","type":["string","int"],"aliases":["old"]},{"name":"n","type":"long"},{"name":"N","type":"int"},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"_kafka_offset","type":"int"}`)
	first := v1(`{"n":1,"old":"x","gone":0.5,"at":7,"in":[{"a":1}]}`)
	w.produce(0, "", first)
	w.sync()
	old, _ := w.table().Schema().ByName("old")
	w.produce(0, "", v2(`{"in":[{"b":2,"a":5000000000}],"new":{"string":"y"},"n":5000000000,"N":2,"at":8,
		"_kafka_offset":9}`))
	w.produce(0, "", first)
	w.produce(0, "", v2(`{"in":[],"new":{"int":1},"n":1,"N":2,"at":8,"_kafka_offset":9}`))
	w.sync()
	w.expectColumns("n:long new:string gone:float at:long in:list<element:struct<a:long b:int>> N_2:int " +
		"_kafka_offset_2:int")
	if renamed, _ := w.table().Schema().ByName("new"); renamed.ID != old.ID {
		t.Errorf("the renamed column has ID %d, and had %d", renamed.ID, old.ID)
	}
	w.expect("1 x 0.5 7 [{1,null}] null", "1 x 0.5 7 [{1,null}] null", "5000000000 y null 8 [{5000000000,2}] 2")
	w.expectDead("new: the value is a int, and the column is a string")
}

func TestProtobufFieldsFollowNamesThenNumbers(t *testing.T) {
	w := newWorld(t, 1)
	for _, c := range [][2]string{
		{"int32 a = 1; int32 b = 2; int32 c = 3;", `{"a":1,"b":2,"c":3}`},
		{"int32 first = 1; int32 b = 2; int32 c = 3;", `{"first":4,"b":5,"c":6}`},
		{"int32 first = 1; int32 c = 2;", `{"first":7,"c":9}`},
	} {
		w.produce(0, "", w.register(schema.Protobuf, `syntax = "proto3"; message M {`+c[0]+`}`)(c[1]))
	}
	w.sync()
	w.expectColumns("first:int b:int c:int")
	w.expect("1 2 3", "4 5 6", "7 null 9")
}

func TestAValueIsExactOrADeadLetter(t *testing.T) {
	const cents = `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`
	const mills = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}`
	const stamp = `{"type":"long","logicalType":"timestamp-millis"}`
	for _, c := range []struct{ column, first, then, fits, want, unfit string }{
		{`"long"`, "0", `"double"`, "3", "3", "3.5"},
		{`"double"`, "0", `"long"`, "9007199254740992", "9.007199254740992e+15", "9007199254740993"},
		{`"float"`, "0", `"int"`, "16777216", "1.6777216e+07", "16777217"},
		{cents, `"0.00"`, mills, `"1.250"`, "1.25", `"1.251"`},
		{cents, `"0.00"`, `"int"`, "99", "99.00", "100"},
		{`"string"`, `"0"`, `"bytes"`, `"ok"`, "ok", `"\u00ff"`},
		{`"int"`, "0", `["null","string"]`, "null", "null", `{"string":"1"}`},
		{stamp, "0", stamp, "1", "1000", fmt.Sprint(int64(math.MaxInt64 / 100))},
	} {
		t.Run(c.column+c.then, func(t *testing.T) {
			w := newWorld(t, 1)
			w.produce(0, "", w.avro(`{"name":"v","type":`+c.column+`}`)(`{"v":`+c.first+`}`))
			later := w.avro(`{"name":"v","type":` + c.then + `}`)
			w.produce(0, "", later(`{"v":`+c.fits+`}`))
			w.produce(0, "", later(`{"v":`+c.unfit+`}`))
			w.sync()
			if rows := w.scan("kafka", columns.Offset, "v"); len(rows) != 2 || rows[1] != "1 "+c.want {
				t.Errorf("rows %q, want %s at offset 1", rows, c.want)
			}
			w.expectDead("2 v: ")
		})
	}
}

func TestDeadLettersKeepTheRecord(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.avro(`{"name":"s","type":"string"}`)
	good := encode(`{"s":"a"}`)
	w.produce(0, "", good)
	w.produce(0, "k", []byte("junk"))
	w.produce(0, "", append(slices.Clone(good), 0))
	w.produce(0, "", good[:6])
	w.produce(0, "", frame.Append(nil, 77))
	w.produce(0, "", append(frame.Append(nil, 1), 2, 0xff))
	w.produce(0, "", good).Timestamp = math.MaxInt64
	w.produce(0, "", good).Headers = []connect.Header{{Key: "\xff"}}
	w.produce(0, "", good).Timestamp = -1
	w.produce(0, "k", nil)
	w.sync()
	w.expect("a", "a", "null")
	w.expectDead("schema id", "1 bytes follow", "schema id 1", "no such schema", "s: the string is not valid UTF-8",
		"timestamp is 9223372036854775807", "_kafka_headers")
	if got := w.scan("kafka_dlq", columns.Offset, columns.Key, "value")[0]; got != "1 k junk" {
		t.Errorf("the first dead letter is %q", got)
	}
}

func TestAutoFormatFindsTheSchemaAfterPlainValues(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "k", []byte("hello")).Headers = []connect.Header{{Key: "h", Value: data([]byte{})}, {Key: "h"}}
	w.produce(0, "", []byte{0, 0, 0, 0, 0, 0, 0, 9})
	w.produce(0, "", []byte{})
	w.sync()
	got := w.scan("kafka", columns.Offset, columns.Key, "value", columns.Headers)
	want := []string{"0 k hello [{h,},{h,null}]", "1 null \x00\x00\x00\x00\x00\x00\x00\x09 []", "2 null  []"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	framed := w.avro(`{"name":"n","type":"int"}`)(`{"n":1}`)
	w.produce(0, "", framed[5:]).Headers = []connect.Header{{Key: frame.ValueHeader, Value: data(framed[:5])}}
	w.produce(0, "", []byte("late"))
	w.sync()
	w.expectColumns("value:binary n:int")
	w.expectDead("4 ")
}

func TestARegistryOutageMakesNoDeadLetters(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "", w.avro(`{"name":"n","type":"int"}`)(`{"n":1}`))
	d, err := w.start()
	w.check(err)
	for range 2 { // before and after the table exists
		w.down = true
		if !errors.Is(d.sync(), connect.ErrRetriable) {
			t.Fatal("the outage is not a retriable error")
		}
		w.down = false
		w.check(d.sync())
		w.produce(0, "", w.avro(`{"name":"n","type":"long"}`)(`{"n":2}`))
	}
	w.expect("1", "2")
	w.expectDead()
}

func TestPartitioning(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.avro(`{"name":"id","type":"int"},{"name":"name","type":["null","string"]}`)
	w.produce(0, "", encode(`{"id":1,"name":null}`)).Timestamp = -3_600_001
	w.sync()
	w.config[partitionBy] = "bucket(1000000, id), truncate(3, name), month(_kafka_timestamp)"
	w.produce(0, "", encode(`{"id":34,"name":{"string":"äöüß"}}`)).Timestamp = -5
	w.sync()
	var got []string
	for _, f := range w.table().Data {
		got = append(got, f.PartitionKey())
	}
	// The specification gives 2017239379 as the hash of 34.
	slices.Sort(got)
	if !slices.Equal(got, []string{"1/-2/", `2/239379/"äöü"/-1/`}) {
		t.Errorf("partitions: %q", got)
	}
	w.config[partitionBy] = "day(nmae)"
	expectStop(t, w.try(), "no column nmae")
	w.config[partitionBy] = "day(name)"
	expectStop(t, w.try(), "not supported for the type string")
}

func embedded(fields, payload string) []byte {
	return []byte(`{"schema":{"type":"struct","fields":[` + fields + `]},"payload":{` + payload + `}}`)
}

func TestAFieldKeepsAColumnThatHasAnotherName(t *testing.T) {
	w := newWorld(t, 1)
	const first = `{"field":"a","type":"int32"},{"field":"A","type":"int32"},{"field":"x.y","type":"int32"}`
	w.produce(0, "", embedded(first, `"a":1,"A":2,"x.y":3`))
	w.produce(0, "", embedded(`{"field":"A_2","type":"int32"},{"field":"x_y","type":"int32"},`+first,
		`"a":4,"A":5,"x.y":6,"A_2":7,"x_y":8`))
	w.sync()
	w.expectColumns("a:int A_2:int x_y:int A_2_2:int x_y_2:int")
	w.expect("1 2 3 null null", "4 5 6 7 8")
}

func TestANameThatPassesToAnotherFieldIsReported(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "", w.avro(`{"name":"a","type":"int"}`)(`{"a":1}`))
	w.produce(0, "", w.avro(`{"name":"old","type":"int","aliases":["a"]},{"name":"a","type":"int"}`)(`{"old":2,"a":3}`))
	w.sync()
	w.expect("1 null", "3 2")
	if warnings := w.table().Checkpoint.Warnings; len(warnings) != 1 {
		t.Errorf("warnings: %q", warnings)
	}
}

func TestAColumnOfNumbersHasOneUnit(t *testing.T) {
	w := newWorld(t, 1)
	for _, name := range []string{"NanoTimestamp", "MicroTimestamp", "Date", "NanoTime", "NanoTimestamp"} {
		w.produce(0, "", embedded(`{"field":"t","type":"int64","name":"io.debezium.time.`+name+`"}`, `"t":5`))
	}
	w.sync()
	w.expect("5", "5")
	w.expectDead("1 t: the value is a timestamp in µs", "2 t: the value is a date", "3 t: the value is a time in ns")
}

func TestInfiniteTimesAreTheLimitsOfTheirColumns(t *testing.T) {
	w := newWorld(t, 1)
	const fields = `{"field":"d","type":"int32","name":"io.debezium.time.Date"},
		{"field":"ms","type":"int64","name":"io.debezium.time.Timestamp"},
		{"field":"us","type":"int64","name":"io.debezium.time.MicroTimestamp"},
		{"field":"tz","type":"string","name":"io.debezium.time.ZonedTimestamp"}`
	w.produce(0, "", embedded(fields, `"d":2146033979,"ms":9223372036825200000,"us":9223372036825200000,
		"tz":"infinity"`))
	w.produce(0, "", embedded(fields, `"d":-2147472691,"ms":-9223372036832400000,"us":-9223372036854775808,
		"tz":"-infinity"`))
	w.sync()
	w.expect("2147483647"+strings.Repeat(" 9223372036854775807", 3),
		"-2147483647"+strings.Repeat(" -9223372036854775807", 3))
}
