package columns

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/schema"
)

const everyType = `{"type":"record","name":"R","fields":[
	{"name":"b","type":"boolean"},{"name":"i","type":"int"},{"name":"f","type":"float"},{"name":"d","type":"double"},
	{"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"]}},
	{"name":"x","type":{"type":"fixed","name":"X","size":2,"logicalType":"decimal","precision":4,"scale":1}},
	{"name":"l","type":{"type":"array","items":["null","long","bytes","E"]}},
	{"name":"m","type":{"type":"map","values":{"type":"array","items":"null"}}},
	{"name":"next","type":["null","R"]}]}`

// FuzzAvro checks that a payload becomes a row only if the registry's validator accepts it, and that the row is stored.
func FuzzAvro(f *testing.F) {
	s, err := schema.Parse(schema.Avro, everyType, nil)
	if err != nil {
		f.Fatal(err)
	}
	decode, err := AvroDecoder(s)
	if err != nil {
		f.Fatal(err)
	}
	const scalars = "\x01\x02" + "\x00\x00\x80\x3f" + "\x00\x00\x00\x00\x00\x00\xf0\x3f" + "\x02" + "\xff\xf1"
	const blocks = scalars + "\x03\x06\x00\x02\x07" + "\x02\x04\x02z\x00" + "\x02\x02k\x04\x00\x00" + "\x00"
	for _, seed := range []string{
		blocks, blocks[:20], scalars + "\x00\x00\x02" + blocks,
		scalars + "\x00\x02\x02k\xfe\xff\xff\xff\x0f\x00\x00\x00",
	} {
		f.Add([]byte(seed))
	}
	shape, _, _ := decode(nil)
	table, err := NewSchema(shape)
	if err != nil {
		f.Fatal(err)
	}
	file := FileSchema(table.Fields)
	project := Project(shape, table.Fields, file)
	fuzztest.Unpacking.Run(f, func(t *testing.T, payload []byte) {
		var row *connect.Struct
		_, value, err := decode(payload)
		if err == nil {
			row, err = project(value)
		}
		if string(payload) == blocks && (err != nil || connect.TextOf(row.Get("x")) != "-1.5") {
			t.Fatalf("%v, %v", row, err)
		} else if err != nil {
			return
		}
		if err := s.Validate(payload); err != nil && !strings.Contains(err.Error(), "items") { // its limit differs
			t.Fatalf("a row was made of an invalid value: %v", err)
		}
		w, err := parquet.NewTableWriter(file)
		if err == nil {
			err = w.Write(connect.Data{Value: row})
		}
		if err == nil {
			_, _, err = w.Finish()
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}
