package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const jsonFormat = formatSetting + "=json"

// plain produces values without a key.
func (w *world) plain(values ...string) {
	for _, value := range values {
		w.produce(0, "", []byte(value))
	}
}

// expectColumn compares a column in the order of the offsets, which must be below 10.
func (w *world) expectColumn(name string, want ...string) {
	w.t.Helper()
	got := w.scan("kafka", columns.Offset, name)
	for i := range got {
		_, got[i], _ = strings.Cut(got[i], " ")
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("%s: %q, want %q; dead letters: %.1000q", name, got, want, w.scan("kafka_dlq", "reason"))
	}
}

// expectWarnings takes a part of each warning of a new writer.
func (w *world) expectWarnings(parts ...string) {
	w.t.Helper()
	d, err := w.start()
	w.check(err)
	if status, _ := d.Status(topic); !slices.EqualFunc(status.Warnings, parts, strings.Contains) {
		w.t.Fatalf("warnings: %q, want %q", status.Warnings, parts)
	}
}

func TestJSONGetsTypedColumns(t *testing.T) {
	w := newWorld(t, 1, jsonFormat, "iceberg.partition.by=day(at), bucket(4, shard)")
	w.plain(`{"id":1,"price":2,"at":"1970-01-01T00:00:01Z","day":"1970-01-03","local":"1970-01-01 00:00:00.5","shard":3,
		"ms":1700000000000,"ok":true,"note":null,"user":{"userId":7,"tags":["a"]},"items":[{"paid":1},{"sku":"x"}],
		"stock":{"10001":1}}`)
	w.sync()
	w.plain(`{"price":1.5,"note":"n","at":"1970-01-01T01:00:00.0000019+01:00"}`)
	w.sync()
	w.expectColumns("id:long price:double at:timestamptz day:date local:timestamp shard:long ms:long ok:boolean " +
		"user:struct<userId:long tags:list<element:string>> items:list<element:struct<paid:double sku:string>> " +
		"stock:map<key:string value:double> note:string _kafka_overflow:string")
	w.expect("1 2 1000000 2 500000 3 1700000000000 true {7,[a} [{1,null},{null,x}] [10001]->[1] null",
		"null 1.5 1 null null null null null null null null n")
	w.expectColumn(columns.Overflow, `{"note":null}`, `{"at":"1970-01-01T01:00:00.0000019+01:00"}`)
	w.expectWarnings()
}

func TestWhatDoesNotFitIsInTheOverflow(t *testing.T) {
	deep := strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000)
	for _, c := range []struct{ first, then, row, overflow string }{
		{`{"id":1}`, `{"id":9223372036854775808}`, "null", `{"id":9223372036854775808}`},
		{`{"id":1}`, `{"id":2.0e1}`, "20", "null"},
		{`{"v":1}`, `{"v":9007199254740993}`, "null", `{"v":9007199254740993}`},
		{`{"v":1}`, `{"v":0.12345678901234567890}`, "null", `{"v":0.12345678901234567890}`},
		{`{"v":1}`, `{"v":0.10000000000000001}`, "0.1", `{"v":0.10000000000000001}`},
		{`{"v":1}`, `{"v":1e-999}`, "null", `{"v":1e-999}`},
		{`{"v":1}`, `{"v":"one"}`, "null", `{"v":"one"}`},
		{`{"v":1}`, `{"v":2,"v":3}`, "3", `{"v":2,"v":3}`},
		{`{"v":1}`, `{"v":null,"e":{},"l":[[]]}`, "null", `{"e":{},"l":[[]]}`},
		{`{"v":1}`, `{"V":2,"a.b":3,"_KAFKA_offset":4,"":5}`, "null 2 3", `{"_KAFKA_offset":4,"":5}`},
		{`{"v":1}`, `{"v":` + deep + `}`, "null", `{"v":` + deep + `}`},
		{`{"v":1}`, `[1]`, "null [1]", `[1]`},
		{`{"v":1}`, ` null `, "null", `null`},
		{`{"v":[1]}`, `{"v":[1,"a",{}]}`, "[1,null,null]", `{"v":[null,"a",{}]}`},
		{`{"v":"2024-01-01"}`, `{"v":"2024-02-30"}`, "null", `{"v":"2024-02-30"}`},
		{`{"v":"a"}`, `{"v":"\ud83d"}`, "\ufffd", `{"_kafka_original":"{\"v\":\"\\ud83d\"}"}`},
		{`{"schema":"a"}`, `{"schema":"b","payload":1}`, "b 1", "null"},
	} {
		w := newWorld(t, 1, jsonFormat)
		for _, value := range []string{c.first, c.then} {
			w.plain(value)
			w.sync()
		}
		w.expectColumn(columns.Overflow, "null", c.overflow)
		if rows := w.scan("kafka"); !slices.Contains(rows, c.row) {
			t.Errorf("%.100s: rows %q, want %s", c.then, rows, c.row)
		}
	}
}

func TestOnlyInvalidJSONIsADeadLetter(t *testing.T) {
	w := newWorld(t, 1, jsonFormat)
	w.plain(`{"a":1}`, `{"a":1} x`, `{"a":`, "\"\xff\"", "", `{"a":"x"}`)
	w.produce(0, "", w.avro(`{"name":"n","type":"int"}`)(`{"n":2}`))
	w.produce(0, "", embedded(`{"field":"n","type":"int32"}`, `"n":3,"more":true`))
	w.sync()
	w.expect("1 null null", "null null null", "null 2 null", "null 3 true")
	w.expectDead("at byte 8", "ends too early", "not UTF-8", "ends too early")
	w.expectWarnings(`first of the field "a"`)
}

func TestColumnsAndSchemaVersionsAreBounded(t *testing.T) {
	w := newWorld(t, 1, jsonFormat, columnsMaxSetting+"=3")
	w.plain(`{"a":1,"b":{"c":2,"d":3},"e":4}`)
	w.sync()
	w.expectColumn(columns.Overflow, `{"b":{"d":3},"e":4}`)
	w.expectWarnings("raise " + columnsMaxSetting)
	delete(w.config, columnsMaxSetting)
	w.expectWarnings()
	for i := range 300 {
		w.plain(fmt.Sprintf(`{"b":{"user%d":1},"%08x-1234":1}`, i, i))
	}
	w.sync()
	if schema := w.table().Schema(); schema.ID > 3 || len(schema.Fields[1].Type.Fields) != 17 {
		t.Errorf("version %d has %s", schema.ID, describe(schema.Fields))
	}

	w.foreign(func(m *format.Metadata) format.Change {
		schema := *m.Schema()
		schema.ID = versionsMin - 2
		return format.Change{Schema: &schema}
	})
	d, err := w.start()
	w.check(err)
	for i := range 5 {
		w.plain(fmt.Sprintf(`{"f%d":1}`, i))
		w.check(d.read())
	}
	w.check(d.flush())
	if got := w.table().SchemaID; got != versionsMin {
		t.Errorf("the table has %d schema versions", got)
	}
	w.expectWarnings("raise " + columnsMaxSetting)
}

func TestPartitioningWaitsForItsColumn(t *testing.T) {
	w := newWorld(t, 1, jsonFormat, "iceberg.partition.by=day(at)")
	for range 2 {
		w.plain(`{"a":1,"at":null}`)
		w.produce(0, "", nil)
	}
	w.sync()
	w.expectWarnings("until a record gives the table the column at")
	if files := len(w.table().Data); files != 1 {
		t.Errorf("%d files", files)
	}
	for _, value := range []string{`{"at":"1970-01-03T00:00:00Z"}`, `{"at_day":1}`} {
		w.plain(value)
		w.sync()
	}
	w.expectWarnings()
	w.expectColumns("a:double at:timestamptz _kafka_overflow:string")
	if !slices.ContainsFunc(w.table().Data, func(f format.File) bool { return f.PartitionKey() == "1/2/" }) {
		t.Error("no file has the day of the record")
	}
}

func TestADocumentWithTheFieldsOfAnEventIsARow(t *testing.T) {
	w := newWorld(t, 1, jsonFormat, "iceberg.mode=upsert")
	w.produce(0, "k", []byte(`{"op":"edit","source":"web","before":{"n":1},"after":{"n":2}}`))
	w.sync()
	w.expect("edit web {1} {2}")
}

func TestTheFirstTaskDecidesAColumnsType(t *testing.T) {
	w := newWorld(t, 2, jsonFormat, "iceberg.mode=append")
	var tasks [2]*driver
	for p := range int32(2) {
		w.produce(p, "", []byte(`{"a":true}`))
		task, err := w.start(p)
		w.check(err)
		w.check(task.read())
		tasks[p] = task
	}
	w.produce(0, "", []byte(`{"b":"x"}`))
	w.produce(1, "", []byte(`{"b":1,"c":2}`))
	w.check(tasks[0].sync())
	w.check(tasks[1].sync())
	want := []string{"null 2 " + `{"b":1}`, "null null null", "null null null", "x null null"}
	if got := w.scan("kafka", "b", "c", columns.Overflow); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

const eventSchema = `{"type":"object","properties":{"id":{"type":"integer"},"at":{"type":"string","format":"date-time"},
	"kind":{"type":"string","default":"new"},"either":{"type":["integer","string"]}}}`

func TestAJSONSchemaGivesTheColumns(t *testing.T) {
	w := newWorld(t, 1, jsonFormat)
	encode := w.register(schema.JSON, eventSchema)
	w.subject = true
	w.plain(`{"id":1,"at":"1970-01-01T00:00:01Z","source":"web"}`)
	w.produce(0, "", encode(`{"id":2,"either":"x"}`))
	w.plain(`{"id":"invalid"}`)
	w.sync()
	w.expectColumns("at:timestamptz either:long id:long kind:string _kafka_overflow:string")
	w.expect("1000000 null 1 null", "null null 2 null", "null null null null")
	w.expectColumn(columns.Overflow, `{"source":"web"}`, `{"either":"x"}`, `{"id":"invalid"}`)
}

func TestValidJSONIsARowInTheFormatAuto(t *testing.T) {
	w := newWorld(t, 1)
	encode := w.register(schema.JSON, eventSchema)
	w.subject = true
	w.produce(0, "", encode(`{"id":1,"at":"1970-01-01T00:00:01Z"}`))
	w.sync()
	w.expectColumns("at:string either:struct<field_0:long field_1:string> id:long kind:string")
	w.produce(0, "", encode(`{"id":2,"either":"x","source":"web"}`))
	w.plain(`{"id":3}`, `{"payload":1,"id":4}`, `{"id":5,"id":6}`, `{"id":1e30}`, `{"id":"invalid"}`, `7`)
	w.sync()
	w.expect("1970-01-01T00:00:01Z null 1 new", "null {null,x} 2 new", "null null 3 new", "null null 4 new",
		"null null 6 null", "null null null new")
	w.expectColumn(columns.Overflow, "null", `{"source":"web"}`, "null", `{"payload":1}`, `{"id":5,"id":6}`,
		`{"id":1e30}`)
	w.expectDead("not valid for its schema: field id", "7 ")
}

func TestPlainJSONAmongAvroIsARow(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "", w.avro(`{"name":"n","type":"int"}`)(`{"n":1}`))
	w.plain(`{"n":2,"m":3}`)
	w.sync()
	w.expect("1", "2")
	w.expectColumn(columns.Overflow, "null", `{"m":3}`)
}

func TestADateTimeOfAJSONSchemaCanPartition(t *testing.T) {
	w := newWorld(t, 1, "iceberg.partition.by=day(at)")
	encode := w.register(schema.JSON, eventSchema)
	w.produce(0, "", encode(`{"at":"1970-01-01T01:00:01+01:00"}`))
	w.sync()
	w.config[partitionBy] = "none"
	w.produce(0, "", encode(`{"at":"1970-01-01T00:00:02Z"}`))
	w.sync()
	w.expectColumn("at", "1000000", "2000000")
	w.expectColumn(columns.Overflow, `{"at":"1970-01-01T01:00:01+01:00"}`, "null")
}

func TestUnknownProtobufFieldsAreInTheOverflow(t *testing.T) {
	w := newWorld(t, 1, formatSetting+"=schema")
	w.register(schema.Protobuf, `syntax = "proto3"; message M { repeated I in = 1; message I { int32 a = 1; } }`)
	newer := w.register(schema.Protobuf, `syntax = "proto3";
		message M { repeated I in = 1; int64 n = 2; message I { int32 a = 1; string s = 2; } }`)
	w.produce(0, "", append(frame.Append(nil, 1), newer(`{"in":[{"a":1},{"a":2,"s":"hi"}],"n":7}`)[5:]...))
	w.sync()
	w.expect("[{1},{2}]")
	w.expectColumn(columns.Overflow, `{"2":[7],"in":[null,{"2":["aGk="]}]}`)
}

func TestAChangeOfTheFormatTakesEffectOrIsReported(t *testing.T) {
	w := newWorld(t, 1)
	const reading = `{"value":1.5}`
	w.plain(reading)
	w.sync()
	w.expectWarnings("set " + jsonFormat)
	w.config[formatSetting] = asText
	w.expectWarnings("has no effect")
	w.config[formatSetting] = asJSON
	for range 2 {
		w.plain(reading)
		w.sync()
	}
	w.expectColumns("value:binary value_json:double _kafka_overflow:string")
	w.expect(reading+" null", "null 1.5", "null 1.5")
	w.expectWarnings()

	w = newWorld(t, 1, jsonFormat)
	for range 2 {
		w.plain(`{"value":"a"}`)
		w.sync()
	}
	w.expectColumns("value:string _kafka_overflow:string")
}

func TestKeysAreDecoded(t *testing.T) {
	w := newWorld(t, 1, jsonFormat)
	for _, key := range []string{"a", `"b"`, `{"id":1}`, "", "\x00\x00\x00\x00\x00\x00\x00\x01"} {
		w.produce(0, key, []byte(`{}`))
	}
	w.sync()
	w.expectColumn(columns.DecodedKey, "a", "b", `{"id":1}`, "null", "null")
	w.expectWarnings("some keys")

	w = newWorld(t, 1, keyFormatSetting+"=json")
	avro := string(w.avro(`{"name":"n","type":"int"}`)(`{"n":1}`))
	withSchema := string(embedded(`{"field":"n","type":"int32"}`, `"n":3`))
	for _, key := range []string{avro, `{"n":2,"s":"x"}`, withSchema, "a"} {
		w.produce(0, key, []byte("v"))
	}
	w.sync()
	w.expectColumns("value:binary _kafka_key_decoded:struct<n:int s:string>")
	w.expectColumn(columns.DecodedKey, "{1,null}", "{2,x}", "{3,null}", "null")
	w.expectDead()

	w = newWorld(t, 1, jsonFormat, keyFormatSetting+"=bytes")
	w.produce(0, "a", []byte(`{"n":1}`))
	w.sync()
	w.expectColumns("n:double _kafka_overflow:string")
}

func TestEventsWithoutASchemaGetTypedColumns(t *testing.T) {
	w := newWorld(t, 1, jsonFormat)
	event := func(key, op, after string) {
		w.produce(0, key, []byte(`{"before":null,"after":`+after+`,"source":{"connector":"mysql"},"op":"`+op+`"}`))
	}
	event("gone", "r", `{"n":0,"doc":"w"}`)
	event("", "t", "null")
	event("a", "c", `{"n":1,"doc":"x"}`)
	event("b", "c", `{"n":2,"doc":"y"}`)
	w.sync()
	event("a", "u", `{"n":3,"doc":"`+placeholder.Text+`"}`)
	event("b", "d", "null")
	w.sync()
	w.expectColumns("n:long doc:string _kafka_key_decoded:string _kafka_overflow:string")
	w.expect("3 x")
}

func TestMongoDBEventsAreUpsertsOrReported(t *testing.T) {
	const fields = `{"field":"after","type":"string","optional":true},{"field":"op","type":"string"},
		{"field":"source","type":"struct","fields":[{"field":"connector","type":"string"}]}`
	const document = `{"_id":{"$oid":"5f"},"at":{"$date":1000},"n":{"$numberLong":"9007199254740993"},"v":%d}`
	fill := func(w *world, wrap func(string) []byte) {
		for i, op := range []string{"c", "u", "c", "d"} {
			after := fmt.Sprintf("%q", fmt.Sprintf(document, i))
			if op == "d" {
				after = "null"
			}
			w.produce(0, fmt.Sprint(i/2), wrap(`"after":`+after+`,"op":"`+op+`","source":{"connector":"mongodb"}`))
		}
		w.sync()
	}
	withSchema := func(members string) []byte { return embedded(fields, members) }
	for _, wrap := range []func(string) []byte{withSchema, func(m string) []byte { return []byte("{" + m + "}") }} {
		w := newWorld(t, 1, jsonFormat)
		fill(w, wrap)
		w.expect("5f 1000000 9007199254740993 1")
	}
	w := newWorld(t, 1)
	fill(w, withSchema)
	w.expectWarnings("MongoDB's change events are appended")
}

// orderJSON is a value of about 1 KB.
func orderJSON(n int) []byte {
	words := strings.Fields("tea coffee cocoa juice water milk cider lemonade soda punch smoothie")
	var note strings.Builder
	for i := n; note.Len() < 420; i = (i*31 + 7) % 1009 {
		note.WriteString(words[i%len(words)] + " ")
	}
	mixed := uint64(n) * 0x9e3779b97f4a7c15
	return fmt.Appendf(nil, `{"id":%[1]d,"event_id":"%016[2]x%016[2]x","created_at":"2024-03-01T10:%02[3]d:00.123Z",`+
		`"status":"PAID","channel":"web","currency":"EUR","total":%[3]d.25,"weight_kg":1.%[1]d,"gift":false,`+
		`"customer":{"id":%[1]d,"name":"Customer %[1]d","email":"c%[1]d@example.com","city":"Zürich","zip":"8001"},`+
		`"items":[{"sku":"SKU-%[3]d","name":"%[4]s","quantity":1,"price":4.5},`+
		`{"sku":"SKU-%[1]d","name":"%[4]s","quantity":2,"price":12}],"tags":["%[4]s","sale","new"],`+
		`"ip":"10.0.%[3]d.7","user_agent":"Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0",`+
		`"note":"%[5]s"}`, n, mixed, n%60, words[n%len(words)], note.String())
}

// BenchmarkJSON measures from the records to the stored Parquet files. Run it with -cpu 1 for MB per CPU-second.
func BenchmarkJSON(b *testing.B) {
	w := newWorld(b, 1, jsonFormat)
	d, err := w.start()
	w.check(err)
	size := 0
	for n := range 5000 {
		size += len(w.produce(0, fmt.Sprint(n), orderJSON(n)).Value.Value.([]byte))
	}
	records := slices.Clone[[]connect.Record](w.logs[0])
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for b.Loop() {
		w.check(d.Put(w.ctx, records))
		w.check(d.writers[topic].rows.store(w.ctx))
		for i := range records {
			records[i].Offset += int64(len(records))
		}
	}
}
