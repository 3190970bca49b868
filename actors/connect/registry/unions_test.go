package registry

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

func readAvro(t *testing.T, text string, payload ...byte) connect.Data {
	t.Helper()
	parsed, err := schema.Parse(schema.Avro, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFormat(1, parsed)
	if err != nil {
		t.Fatal(err)
	}
	d, err := (&converter{prefixed: "true"}).decode(f, payload)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestBranchesWithOneNameKeepTheirNamespaces(t *testing.T) {
	d := readAvro(t, `["string",{"type":"record","name":"refunds.Created","fields":[]},
		{"type":"record","name":"orders.Created","fields":[]}]`, 4)
	var names []string
	for _, f := range d.Schema.Fields {
		names = append(names, f.Name)
	}
	if want := []string{"string", "refunds_Created", "orders_Created"}; !reflect.DeepEqual(names, want) {
		t.Errorf("got %v, want %v", names, want)
	}
}

func TestBigDecimalIsReadAsBytes(t *testing.T) {
	d := readAvro(t, `{"type":"bytes","logicalType":"big-decimal"}`, 6, 2, 49, 4)
	if !reflect.DeepEqual(d.Value, []byte{2, 49, 4}) {
		t.Errorf("got %#v", d.Value)
	}
}

func TestSeveralUnionsAreWrittenToOneFile(t *testing.T) {
	branches := func(name, field string, branch *connect.Schema) *connect.Schema {
		fields := []connect.Field{{Name: field, Schema: branch.OrNull()}}
		return &connect.Schema{Type: connect.TypeStruct, Name: name, Fields: fields}
	}
	text, number := connect.StringSchema, &connect.Schema{Type: connect.TypeInt64}
	s := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{
		{Name: "a", Schema: branches(unionName, "string", text)},
		{Name: "b", Schema: branches(unionName, "long", number)},
		{Name: "c", Schema: branches(oneOfName, oneOfName+".field.0", text)},
		{Name: "d", Schema: branches(oneOfName, oneOfName+".field.0", number)},
	}}
	value, want := connect.NewStruct(s), []any{"x", int64(1), "y", int64(2)}
	for i, f := range s.Fields {
		value.Values[i] = &connect.Struct{Schema: f.Schema, Values: []any{want[i]}}
	}
	var file bytes.Buffer
	w, err := NewFileWriter(&file, s, "null")
	if err != nil || w.Write(value) != nil || w.Close() != nil {
		t.Fatal("cannot write the file:", err)
	}
	r, err := NewFileReader(&file, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	d, err := r.Read()
	if err != nil {
		t.Fatal(err)
	}
	for i, union := range d.Value.(*connect.Struct).Values {
		if got := union.(*connect.Struct).Values[0]; got != want[i] {
			t.Errorf("field %d: got %v, want %v", i, got, want[i])
		}
	}
}
