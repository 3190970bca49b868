package iceberg

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// firstTime is the timestamp of a topic's first record. They are four seconds apart.
var firstTime = time.Now().UTC().Truncate(time.Hour).Add(-5 * 24 * time.Hour)

// generate returns the topic's next records. encode returns a value and its columns, which are nil for a bad record.
func (tp *topic) generate(n int, encode func(id int) ([]byte, row)) (records []*kgo.Record) {
	for range n {
		id := tp.records
		tp.records++
		value, columns := encode(id)
		if columns != nil {
			tp.columns[string(value)] = columns
		}
		r := &kgo.Record{Topic: tp.name, Key: fmt.Append(nil, "key ", id%90), Value: value}
		r.Timestamp = firstTime.Add(time.Duration(id) * 4001 * time.Millisecond)
		r.Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte{0xff, byte(id)}}, {Key: "trace"}}[:id%3]
		records = append(records, r)
	}
	return records
}

// register returns the prefix of the schema's values.
func (tp *topic) register(kind sr.SchemaType, schema string) []byte {
	registry, err := sr.NewClient(sr.URLs(tp.registry))
	must(tp.t, err)
	var registered sr.SubjectSchema
	testkit.Eventually(tp.t, func() (err error) {
		registered, err = registry.CreateSchema(tp.t.Context(), tp.name+"-value", sr.Schema{Schema: schema, Type: kind})
		return err
	})
	return binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID))[:5:5]
}

// The versions of the Avro schema. Each has the changes of those before it.
const (
	original = iota
	withNote
	withLongCount
	withTitle
	withZip
)

func orderSchema(version int) string {
	since := func(first int, before, after string) string {
		if version >= first {
			return after
		}
		return before
	}
	const optionalText = `"type": ["null", "string"], "default": null}`
	return `{"type": "record", "name": "Order", "fields": [
		{"name": "id", "type": "long"},
		{"name": "count", "type": ` + since(withLongCount, `"int"`, `"long"`) + `},
		{"name": ` + since(withTitle, `"name"`, `"title", "aliases": ["name"]`) + `, "type": "string"},
		{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2}},
		{"name": "score", "type": "double"},
		{"name": "paid", "type": "boolean"},
		{"name": "placed", "type": {"type": "long", "logicalType": "timestamp-micros"}},
		{"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "DONE"]}},
		{"name": "photo", "type": ["null", "bytes"]},
		{"name": "stock", "type": {"type": "map", "values": "long"}},
		{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
			{"name": "sku", "type": "string"}]}}},
		{"name": "address", "type": {"type": "record", "name": "Address", "fields": [
			{"name": "city", "type": "string"}` + since(withZip, "", `, {"name": "zip", `+optionalText) + `]}}
		` + since(withNote, "", `, {"name": "note", `+optionalText) + `]}`
}

var cities = []string{"Oslo", "Zürich", "東京", "Llanfairpwllgwyngyll-gogerychwyrndrobwll"}

// orders registers a version of the schema, and returns its encoder. The columns have their names of the last version.
// Values rise with the ID, so that filters can skip files by their bounds.
func (tp *topic) orders(version int) func(id int) ([]byte, row) {
	prefix, schema := tp.register(sr.TypeAvro, orderSchema(version)), avro.MustParse(orderSchema(version))
	return func(id int) ([]byte, row) {
		address := row{"city": cities[id/25%len(cities)]}
		order := row{
			"id": id, "count": id, "title": fmt.Sprintf("%d, a title that is longer than a bound", id/10),
			"price": fmt.Sprintf("%.2f", float64(id-150)*1.01), "score": float64(id-100) / 8, "paid": id%2 == 0,
			"placed": time.UnixMicro(int64(id-50) * 86_400_000_001), "state": []string{"OPEN", "DONE"}[id%2],
			"photo": nil, "stock": row{}, "items": []any{row{"sku": "a"}, row{"sku": ""}}[:id%3], "address": address,
		}
		if id%7 == 0 {
			order["score"], order["photo"], order["stock"] = math.NaN(), []byte{0, byte(id)}, row{"a": id, "b": -1}
		}
		if version >= withNote && id%2 == 0 {
			order["note"] = fmt.Sprint("note ", id)
		}
		if version >= withLongCount {
			order["count"] = id<<42 + 1
		}
		if version >= withZip {
			address["zip"] = fmt.Sprint(id)
		}
		fields := maps.Clone(order)
		fields["name"] = order["title"]
		value, err := schema.AppendEncode(prefix, fields)
		must(tp.t, err)
		return value, order
	}
}

// corrupt truncates values, or gives them the ID of no schema.
func corrupt(encode func(int) ([]byte, row)) func(int) ([]byte, row) {
	return func(id int) ([]byte, row) {
		value, _ := encode(id)
		if id%2 == 0 {
			return value[:20], nil
		}
		value[1] = 1
		return value, nil
	}
}

func idIs(id int) filter {
	return filter{fmt.Sprint("id = ", id), func(r row) bool { return r["id"] == id }}
}

// orderFilters need the first 200 orders.
func orderFilters() []filter {
	const title = "12, a title that is longer than a bound"
	until := firstTime.Add(10 * time.Minute)
	return []filter{
		{"_kafka_offset >= 20 AND _kafka_offset < 40", func(r row) bool { return r["_kafka_offset"].(int64)/20 == 1 }},
		{"_kafka_timestamp < '" + until.Format(timestampLayout) + "'", func(r row) bool {
			return r["_kafka_timestamp"].(time.Time).Before(until)
		}},
		{"title = '" + title + "'", func(r row) bool { return r["title"] == title }},
		{"price > -10.10 AND price <= 20.20", func(r row) bool {
			price, _ := strconv.ParseFloat(r["price"].(string), 64)
			return price > -10.10 && price <= 20.20
		}},
		{"address.city = '東京'", func(r row) bool { return r["address"].(row)["city"] == "東京" }},
		{"score < 0.5", func(r row) bool { return r["score"].(float64) < 0.5 }},
		{"isnan(score)", func(r row) bool { return math.IsNaN(r["score"].(float64)) }},
	}
}

// visit has the columns of the Protobuf and JSON values.
func visit(id int) row {
	return row{
		"id": id, "page": fmt.Sprint(cities[id%len(cities)], "/", id), "seconds": float64(id) / 4,
		"tags": []any{"a", "b"}[:id%3], "client": row{"mobile": id%2 == 0},
	}
}

var pageFilter = filter{"page LIKE 'Zü%'", func(r row) bool { return strings.HasPrefix(r["page"].(string), "Zü") }}

func (tp *topic) protobufVisits() func(id int) ([]byte, row) {
	prefix := tp.register(sr.TypeProtobuf, `syntax = "proto3";
		message Visit {
			int64 id = 1; string page = 2; double seconds = 3; repeated string tags = 4; Client client = 5;
		}
		message Client { bool mobile = 1; }`)
	return func(id int) ([]byte, row) {
		v, b := visit(id), append(prefix, 0) // the index of the message
		b = protowire.AppendVarint(protowire.AppendTag(b, 1, protowire.VarintType), uint64(id))
		b = protowire.AppendString(protowire.AppendTag(b, 2, protowire.BytesType), v["page"].(string))
		b = protowire.AppendTag(b, 3, protowire.Fixed64Type)
		b = protowire.AppendFixed64(b, math.Float64bits(v["seconds"].(float64)))
		for _, tag := range v["tags"].([]any) {
			b = protowire.AppendString(protowire.AppendTag(b, 4, protowire.BytesType), tag.(string))
		}
		client := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(1-id%2))
		return protowire.AppendBytes(protowire.AppendTag(b, 5, protowire.BytesType), client), v
	}
}

func (tp *topic) jsonVisits() func(id int) ([]byte, row) {
	prefix := tp.register(sr.TypeJSON, `{"type": "object", "additionalProperties": false, "properties": {
		"id": {"type": "integer"}, "page": {"type": "string"}, "seconds": {"type": "number"},
		"tags": {"type": "array", "items": {"type": "string"}},
		"client": {"type": "object", "additionalProperties": false, "properties": {"mobile": {"type": "boolean"}}}}}`)
	return func(id int) ([]byte, row) { return append(prefix, toJSON(tp.t, visit(id))...), visit(id) }
}
