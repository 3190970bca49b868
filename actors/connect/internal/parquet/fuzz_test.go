package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// enveloped reads a record of JsonConverter whose value is a struct with these fields.
func enveloped(fields, payload string) (connect.Data, error) {
	plugin, _ := connect.Plugins{Converters: convert.All}.Converter("JsonConverter")
	json, _ := plugin.New(plugin.Settings.Filled(nil), false)
	return json.Read("t", []byte(`{"schema":{"type":"struct","fields":[`+fields+`]},"payload":`+payload+`}`))
}

// asParquet is an object of one value.
func asParquet(d connect.Data, codec string) ([]byte, error) {
	var b bytes.Buffer
	w, err := NewWriter(&b, d.Schema, codec)
	if err == nil {
		err = w.Write(d)
	}
	if err == nil {
		err = w.Close()
	}
	return b.Bytes(), err
}

func firstRow(object []byte) (connect.Data, error) {
	r, err := NewReader(bytes.NewReader(object), int64(len(object)), pagesMax)
	if err != nil {
		return connect.Data{}, err
	}
	return r.Read()
}

const price = `{"field":"a","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}`

// shapes have what comes back of a record, or why it is refused.
var shapes = []struct{ fields, payload, want string }{
	{`{"field":"z","type":"int8"},{"field":"a","type":"string","optional":true},{"field":"b","type":"boolean"},{"field":"d","type":"double"}`, `{"z":1,"a":"x","b":true,"d":0.5}`, "Struct{z=1,a=x,b=true,d=0.5}"},
	{`{"field":"a","type":"array","items":{"type":"struct","optional":true,"fields":[{"field":"b","type":"array","items":{"type":"int64"}}]}}`, `{"a":[{"b":[1,2]},null,{"b":[]}]}`, "a=[Struct{b=[1, 2]}, null, Struct{b=[]}]"},
	{`{"field":"a","type":"map","keys":{"type":"int32","optional":true},"values":{"type":"string"}}`, `{"a":[[1,"x"]]}`, "a={1=x}"},
	{`{"field":"a","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"}`, `{"a":86400001}`, "a=1970-01-02T00:00:00.001Z"},
	{price, `{"a":1.5}`, "a=1.50"}, // was 0.15
	{price, `{"a":1.500}`, "a=1.50"},
	{price, `{"a":1.505}`, "does not fit"},
	{price, `{"a":1e99999}`, "does not fit"},
	{`{"field":"a","type":"string","name":"org.apache.kafka.connect.data.Timestamp"}`, `{"a":"x"}`, "not string"},
	{`{"field":"a","optional":true,` + strings.Repeat(`"type":"array","items":{`, 130) + `"type":"int8"` + strings.Repeat("}", 131), `{}`, "levels deep"},
}

func TestWhatParquetMakesOfRecords(t *testing.T) {
	for _, c := range shapes {
		d, err := enveloped(c.fields, c.payload)
		var object []byte
		if err == nil {
			object, err = asParquet(d, "none")
		}
		if err == nil {
			d, err = firstRow(object)
		}
		if got := fmt.Sprint(err); err != nil && !strings.Contains(got, c.want) || err == nil && !strings.Contains(connect.TextOf(d.Value), c.want) {
			t.Errorf("%s: %s, %v; want %s", c.payload, connect.TextOf(d.Value), err, c.want)
		}
	}
}

func TestParquetHasNoNameTwice(t *testing.T) {
	d, err := enveloped(`{"field":"first","type":"int8"},{"field":"other","type":"int8"}`, `{"first":1,"other":2}`)
	if err != nil {
		t.Fatal(err)
	}
	object, err := asParquet(d, "none")
	if err != nil {
		t.Fatal(err)
	}
	if row, err := firstRow(bytes.ReplaceAll(object, []byte("other"), []byte("first"))); err == nil || !strings.Contains(err.Error(), "duplication first") {
		t.Errorf("read: %s, %v", connect.TextOf(row.Value), err)
	}
	d.Schema.Fields[1].Name = "first"
	if _, err := asParquet(d, "none"); err == nil || !strings.Contains(err.Error(), "duplicate field name") {
		t.Errorf("written: %v", err)
	}
}

// FuzzColumns has a record with a schema of its writer's choice. What the sink takes, the source reads; and that is written to the same columns again.
func FuzzColumns(f *testing.F) {
	for _, c := range shapes {
		f.Add(c.fields, c.payload)
	}
	var fields, values []string
	for i := range 400 {
		fields, values = append(fields, fmt.Sprintf(`{"field":"%d","type":"int8"}`, i)), append(values, fmt.Sprintf(`"%d":1`, i))
	}
	f.Add(strings.Join(fields, ","), "{"+strings.Join(values, ",")+"}")
	// Two objects are written, each with the buffers of a group of rows, of which the library takes five times as much for int8; and a column has buffers of its own.
	fuzztest.Budget{Fixed: 12 * rowGroupMax, PerByte: 4 << 10}.Run(f, func(t *testing.T, fields, payload string) {
		d, err := enveloped(fields, payload)
		if err != nil {
			return
		}
		object, err := asParquet(d, "none")
		if err != nil {
			return
		}
		back, err := firstRow(object)
		if err != nil {
			t.Fatalf("it was written, and is not read: %v", err)
		}
		back.Schema.Name = d.Schema.Name
		if again, err := asParquet(back, "none"); err != nil || !bytes.Equal(again, object) {
			t.Errorf("%s came back as %s: %v", connect.TextOf(d.Value), connect.TextOf(back.Value), err)
		}
	})
}

// onePage is a file with one column of int32 or text that may be null, and a page of one value, without a checksum.
func onePage(kind format.Type, codec format.CompressionCodec, encoding format.Encoding, levels, values string, change func(*format.PageHeader)) (pages, footer []byte) {
	size := int32(len(levels + values))
	header := format.PageHeader{Type: format.DataPageV2, CompressedPageSize: size, UncompressedPageSize: size}
	header.DataPageHeaderV2.Valid, header.DataPageHeaderV2.V = true, format.DataPageHeaderV2{NumValues: 1, NumRows: 1, Encoding: encoding, DefinitionLevelsByteLength: int32(len(levels))}
	if change != nil {
		change(&header)
	}
	pages, _ = thrift.Marshal(new(thrift.CompactProtocol), &header)
	pages = append(pages, levels+values...)
	schema := []format.SchemaElement{{Name: "r"}, {Name: "a"}}
	schema[0].NumChildren.Valid, schema[0].NumChildren.V = true, 1
	schema[1].Type.Valid, schema[1].Type.V, schema[1].RepetitionType.Valid, schema[1].RepetitionType.V = true, kind, true, format.Optional
	chunk := format.ColumnChunk{MetaData: format.ColumnMetaData{Type: kind, Codec: codec, NumValues: 1, DataPageOffset: 4, TotalCompressedSize: int64(len(pages))}}
	footer, _ = thrift.Marshal(new(thrift.CompactProtocol), &format.FileMetaData{Schema: schema, NumRows: 1, RowGroups: []format.RowGroup{{NumRows: 1, Columns: []format.ColumnChunk{chunk}}}})
	return pages, footer
}

func sealed(pages, footer []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(slices.Concat([]byte("PAR1"), pages, footer), uint32(len(footer))), "PAR1"...)
}

// billions are files of a hundred bytes for which the library takes gigabytes.
func billions() map[string][]byte {
	const there, seven, many = "\x02\x01", "\x07\x00\x00\x00", "\xfe\xff\xff\xff\x07"
	return map[string][]byte{
		"a footer":      []byte("PAR1\xff\xff\xff\xffPAR1"),
		"a schema":      sealed(nil, []byte("\x29\xfc"+many)),
		"a page":        sealed(onePage(format.Int32, format.Uncompressed, format.Plain, there, seven, func(h *format.PageHeader) { h.CompressedPageSize = 1<<31 - 1 })),
		"values":        sealed(onePage(format.Int32, format.Uncompressed, format.Plain, there, seven, func(h *format.PageHeader) { h.DataPageHeaderV2.V.NumValues = 1<<31 - 1 })),
		"a run":         sealed(onePage(format.Int32, format.Uncompressed, format.Plain, many+"\x01", seven, nil)),
		"lengths":       sealed(onePage(format.ByteArray, format.Uncompressed, format.DeltaLengthByteArray, there, "\x80\x01\x04"+many+"\x00", nil)),
		"snappy":        sealed(onePage(format.Int32, format.Snappy, format.Plain, there, many, nil)),
		"zstd":          sealed(onePage(format.Int32, format.Zstd, format.Plain, there, "\x28\xb5\x2f\xfd\x80\x00\x00\x00\x00\xf0\x01\x00\x00", nil)),
		"what's no lz4": sealed(onePage(format.Int32, format.Lz4Raw, format.Plain, there, "\xff\xff", nil)),
	}
}

func TestAFileThatEndsEarlyIsNotDone(t *testing.T) {
	pages, footer := onePage(format.Int32, format.Uncompressed, format.Plain, "\x02\x01", "\x07\x00\x00\x00", nil)
	object := sealed(pages, bytes.ReplaceAll(footer, []byte("\x16\x02"), []byte("\x16\x04"))) // two rows, wherever they are counted
	r, err := NewReader(bytes.NewReader(object), int64(len(object)), pagesMax)
	if err != nil {
		t.Fatal(err)
	}
	if d, err := r.Read(); err != nil || connect.TextOf(d.Value) != "Struct{a=7}" {
		t.Fatal(d.Value, err)
	}
	if _, err := r.Read(); err == nil || err == io.EOF {
		t.Errorf("the row that is missing: %v", err)
	}
}

// ofOthers has pages of version 1 and dictionaries, as the writer of Java makes them.
func ofOthers(t testing.TB, codec string) []byte {
	type row struct {
		Text   *string `parquet:"text,dict"`
		Number int64   `parquet:"number,delta"`
		List   []bool  `parquet:"list,list"`
	}
	var b bytes.Buffer
	if err := parquet.Write(&b, []row{{new("x"), 1, []bool{true, false}}, {}}, parquet.DataPageVersion(1), parquet.Compression(codecs[codec])); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestParquetOfOthersIsRead(t *testing.T) {
	for codec := range codecs {
		if d, err := firstRow(ofOthers(t, codec)); err != nil || connect.TextOf(d.Value) != "Struct{text=x,number=1,list=[true, false]}" {
			t.Errorf("%s: %s, %v", codec, connect.TextOf(d.Value), err)
		}
	}
}

// FuzzParquet has an object in a bucket. Checksums of pages are optional, so some seeds have none.
func FuzzParquet(f *testing.F) {
	for _, object := range billions() {
		f.Add(object)
	}
	for codec := range codecs {
		f.Add(ofOthers(f, codec))
	}
	for _, c := range shapes[:5] {
		d, _ := enveloped(c.fields, c.payload)
		object, _ := asParquet(d, "none")
		f.Add(object)
	}
	f.Add(sealed(onePage(format.Int32, format.Snappy, format.Plain, "\x02\x01", "\x04\x0c\x07\x00\x00\x00", nil)))
	f.Add(sealed(onePage(format.Boolean, format.Uncompressed, format.RLE, "\x02\x01", "\x02\x00\x00\x00\x02\x01", nil)))
	f.Add(sealed(onePage(format.ByteArray, format.Uncompressed, format.DeltaLengthByteArray, "\x02\x01", "\x80\x01\x04\x01\x02x", nil)))
	// Each of the rows may take the room, several times on its way to JSON; and a byte of the footer can be a chunk, which is read twice.
	const room, rows = 32 << 10, 8
	fuzztest.Budget{Fixed: 1<<20 + 16*room*rows, PerByte: 4 << 10}.Run(f, func(t *testing.T, object []byte) {
		r, err := NewReader(bytes.NewReader(object), int64(len(object)), room)
		for i, json := 0, convert.PlainJSON(); i < rows && err == nil; i++ {
			var d connect.Data
			if d, err = r.Read(); err == nil {
				json.Write("t", d)
			}
		}
	})
}

const pagesMax = 1 << 30
