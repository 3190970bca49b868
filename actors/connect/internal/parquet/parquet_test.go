package parquet

import (
	"bytes"
	"errors"
	"io"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// everything has a field of every type, nested in lists, maps and structs; ends in names is for the reverse of their order.
var everything = func() *connect.Schema {
	optional := func(t connect.Type) *connect.Schema { return &connect.Schema{Type: t, Optional: true} }
	inner := &connect.Schema{Type: connect.TypeStruct, Optional: true, Fields: []connect.Field{
		{Name: "z", Schema: optional(connect.TypeString)}, {Name: "a", Schema: &connect.Schema{Type: connect.TypeArray, Optional: true, Element: optional(connect.TypeInt32)}},
	}}
	return &connect.Schema{Type: connect.TypeStruct, Name: "everything", Fields: []connect.Field{
		{Name: "i8", Schema: connect.Int8Schema}, {Name: "i16", Schema: connect.Int16Schema}, {Name: "i32", Schema: connect.Int32Schema}, {Name: "i64", Schema: connect.Int64Schema},
		{Name: "f32", Schema: connect.Float32Schema}, {Name: "f64", Schema: connect.Float64Schema}, {Name: "bool", Schema: connect.BooleanSchema}, {Name: "text", Schema: connect.StringSchema},
		{Name: "bytes", Schema: connect.BytesSchema},
		{Name: "decimal", Schema: &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1, Parameters: map[string]string{"scale": "2"}}},
		{Name: "date", Schema: &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1}},
		{Name: "time", Schema: &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1}},
		{Name: "at", Schema: &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1, Optional: true}},
		{Name: "list", Schema: &connect.Schema{Type: connect.TypeArray, Element: inner}},
		{Name: "lists", Schema: &connect.Schema{Type: connect.TypeArray, Optional: true, Element: &connect.Schema{Type: connect.TypeArray, Element: connect.Int64Schema}}},
		{Name: "map", Schema: &connect.Schema{Type: connect.TypeMap, Key: connect.StringSchema, Element: inner}},
		{Name: "numbers", Schema: &connect.Schema{Type: connect.TypeMap, Key: connect.Int32Schema, Element: connect.StringSchema}},
	}}
}()

func TestParquetReadsWhatItWrote(t *testing.T) {
	inner := everything.Fields[13].Schema.Element
	at := func(ms int64) time.Time { return time.UnixMilli(ms).UTC() }
	full := &connect.Struct{Schema: inner, Values: []any{"x", []any{int32(1), nil, int32(3)}}}
	values := [][]any{
		{int8(-8), int16(-16), int32(-32), int64(-64), float32(0.5), 0.25, true, "ä", []byte{0, 255}, connect.Decimal{Unscaled: big.NewInt(-129), Scale: 2}, at(-86400000), at(86399999),
			at(-1), []any{full, nil, &connect.Struct{Schema: inner, Values: []any{nil, []any{}}}, full}, []any{[]any{int64(1), int64(2)}, []any{}, []any{int64(3)}},
			map[string]any{"b": full, "a": nil}, map[any]any{int32(7): "seven"}},
		{int8(0), int16(0), int32(0), int64(0), float32(0), 0.0, false, "", []byte{}, connect.Decimal{Unscaled: big.NewInt(128), Scale: 2}, at(0), at(0), nil, []any{}, nil, map[string]any{}, map[any]any{}},
	}
	for codec := range codecs {
		var b bytes.Buffer
		w, err := NewWriter(&b, everything, codec)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Write(connect.Data{Schema: everything, Value: &connect.Struct{Schema: everything, Values: make([]any, 17)}}); err == nil {
			t.Fatal("nulls were written into fields that cannot be null")
		}
		for _, v := range values {
			if err := w.Write(connect.Data{Schema: everything, Value: &connect.Struct{Schema: everything, Values: v}}); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		r, err := NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()), pagesMax)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(r.schema, everything) {
			t.Errorf("%s: the schema came back as %+v", codec, r.schema)
		}
		for _, v := range values {
			d, err := r.Read()
			if err != nil {
				t.Fatal(err)
			}
			for i, got := range d.Value.(*connect.Struct).Values {
				if !reflect.DeepEqual(got, v[i]) {
					t.Errorf("%s: %s came back as %#v, want %#v", codec, everything.Fields[i].Name, got, v[i])
				}
			}
		}
		if _, err := r.Read(); !errors.Is(err, io.EOF) {
			t.Errorf("behind the last row: %v", err)
		}
	}
}

// TestManyPagesPassTheirCheck has two groups of rows, in which columns have several pages, and levels both runs and groups.
func TestManyPagesPassTheirCheck(t *testing.T) {
	const count = 9001
	s := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{
		{Name: "text", Schema: connect.StringSchema.OrNull()}, {Name: "list", Schema: &connect.Schema{Type: connect.TypeArray, Element: connect.BooleanSchema.OrNull()}},
	}}
	row := func(i int) *connect.Struct {
		r := &connect.Struct{Schema: s, Values: []any{nil, []any{true, nil, false, true}[:i%5]}}
		if i%3 == 0 && i < count-1000 {
			r.Values[0] = strings.Repeat("x", i)
		}
		return r
	}
	var b bytes.Buffer
	w, _ := NewWriter(&b, s, "snappy")
	for i := range count {
		if err := w.Write(connect.Data{Schema: s, Value: row(i)}); err != nil {
			t.Fatal(err)
		}
	}
	w.Close()
	r, err := NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()), pagesMax)
	for i := 0; i < count && err == nil; i++ {
		var d connect.Data
		if d, err = r.Read(); err == nil && !reflect.DeepEqual(d.Value.(*connect.Struct).Values, row(i).Values) {
			t.Fatalf("row %d came back as %.100s", i, connect.TextOf(d.Value))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// The footer has the least and the greatest value of each column in each group of rows, however long they are.
func TestLargeValuesPassTheirCheck(t *testing.T) {
	s := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "text", Schema: connect.StringSchema}}}
	row := connect.Data{Schema: s, Value: &connect.Struct{Schema: s, Values: []any{strings.Repeat("x", 9<<20)}}} // as 80 values of a megabyte
	object, _ := asParquet(row, "none")
	if d, err := firstRow(object); err != nil || !reflect.DeepEqual(d.Value.(*connect.Struct).Values, row.Value.(*connect.Struct).Values) {
		t.Errorf("%.100s, %v", connect.TextOf(d.Value), err)
	}
}

// An empty chunk of a column is one byte of a footer.
func TestAFooterIsHeldToWhatItTakesInMemory(t *testing.T) {
	const chunks = 1 << 14
	object := sealed(nil, []byte("\x49\x1c\x19\xfc\x80\x80\x01"+strings.Repeat("\x00", chunks+2)))
	if _, err := NewReader(bytes.NewReader(object), int64(len(object)), 1<<20); err == nil || !strings.Contains(err.Error(), errRoom.Error()) {
		t.Error(err)
	}
}

func TestPagesWithoutValuesPassTheirCheck(t *testing.T) {
	d, _ := enveloped(`{"field":"a","type":"string","optional":true},{"field":"b","type":"boolean","optional":true},{"field":"c","type":"array","items":{"type":"int64"}}`, `{"c":[]}`)
	for codec := range codecs {
		object, _ := asParquet(d, codec)
		if back, err := firstRow(object); err != nil || connect.TextOf(back.Value) != connect.TextOf(d.Value) {
			t.Errorf("%s: %s, %v", codec, connect.TextOf(back.Value), err)
		}
	}
}
