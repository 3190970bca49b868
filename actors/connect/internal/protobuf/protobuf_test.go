package protobuf

import (
	"bytes"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func message(t testing.TB, path, name string) protoreflect.MessageDescriptor {
	files, err := Load(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := Find(name, files...)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// wire has a message in the text format as the library writes it.
func wire(t testing.TB, d protoreflect.MessageDescriptor, text string) []byte {
	m := dynamicpb.NewMessage(d)
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// descriptorSet is a file with that of a message, behind what it imports.
func descriptorSet(t *testing.T, m protoreflect.MessageDescriptor) string {
	var set descriptorpb.FileDescriptorSet
	for i := range m.ParentFile().Imports().Len() {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(m.ParentFile().Imports().Get(i)))
	}
	set.File = append(set.File, protodesc.ToFileDescriptorProto(m.ParentFile()))
	b, _ := proto.Marshal(&set)
	path := filepath.Join(t.TempDir(), "order.binpb")
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

const full = `id: -1 small: 4294967295 hash: 18446744073709551615 weight: 1.5 ratio: 0.25 paid: true seal: "a" note: "" state: SHIPPED
	lines {article_name: "tea" price {amount: "2.50"}} lines {} counts {key: "a" value: -3} rates {key: 7 value {amount: "1"}} made {seconds: 86400 nanos: 5000000} floor {} locker: 0`

func TestMessagesAreValuesAndComeBack(t *testing.T) {
	compiled := message(t, "testdata/order.proto", "")
	for _, order := range []protoreflect.MessageDescriptor{compiled, message(t, descriptorSet(t, compiled), "")} {
		r, err := NewReader(order)
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]string{
			"state: 9": "Struct{id=0,small=0,hash=0,weight=0.0,ratio=0.0,paid=false,seal=,state=9,lines=[],counts={},rates={}}",
			full: "Struct{id=-1,small=4294967295,hash=-1,weight=1.5,ratio=0.25,paid=true,seal=a,note=,state=SHIPPED," +
				"lines=[Struct{article_name=tea,price=Struct{amount=2.50}}, Struct{article_name=}],counts={a=-3},rates={7=Struct{amount=1}},made=1970-01-02T00:00:00.005Z,floor=0,locker=0}",
		} {
			b := wire(t, order, text)
			d, err := r.Read(b)
			if got := connect.TextOf(d.Value); err != nil || got != want {
				t.Errorf("%v\n got %s\nwant %s", err, got, want)
			}
			if back, err := Append(nil, order, d.Value); err != nil || !bytes.Equal(back, b) {
				t.Errorf("%s: %x became %x, %v", text, b, back, err)
			}
		}
	}
}

func TestValuesWithoutASchemaAreWritten(t *testing.T) {
	order := message(t, "testdata/order.proto", "shop.Order")
	price := map[string]any{"amount": connect.Decimal{Unscaled: big.NewInt(250), Scale: 2}}
	got, err := Append(nil, order, map[string]any{"id": int64(5), "ratio": int64(2), "lines": []any{map[string]any{"articleName": "tea", "price": price}},
		"rates": map[string]any{"7": price}, "made": "1970-01-01T01:00:01+01:00", "street": nil, "locker": int16(3), "unknown": nil})
	want := wire(t, order, `id: 5 ratio: 2 lines {article_name: "tea" price {amount: "2.50"}} rates {key: 7 value {amount: "2.50"}} made {seconds: 1} locker: 3`)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%x, want %x: %v", got, want, err)
	}
}

func TestWhatDoesNotFitIsAnError(t *testing.T) {
	order := message(t, "testdata/order.proto", "")
	for want, value := range map[string]any{
		"x is not a valid shop.Order":                "x",
		"field id: 2147483648 is not a valid int32":  map[string]any{"id": int64(1 << 31)},
		"field id: 1.5 is not a valid int32":         map[string]any{"id": 1.5},
		"field small: -1 is not a valid uint32":      map[string]any{"small": int32(-1)},
		"is not a valid float":                       map[string]any{"weight": 1e300},
		"field state: LOST is not a valid enum":      map[string]any{"state": "LOST"},
		"field colour: shop.Order has no such field": map[string]any{"colour": "red"},
		"field street: shares a oneof with":          map[string]any{"street": "a", "locker": int64(1)},
		"field lines: lists and maps cannot":         map[string]any{"lines": []any{nil}},
		"field lines: field price: 5 is no":          map[string]any{"lines": []any{map[string]any{"price": int64(5)}}},
	} {
		if _, err := Append(nil, order, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, err := NewReader(message(t, "testdata/order.proto", "shop.Tree")); err == nil {
		t.Error("a message that contains itself has a schema")
	}
}

// FuzzRead holds that whatever is read can be written.
func FuzzRead(f *testing.F) {
	order := message(f, "testdata/order.proto", "")
	r, _ := NewReader(order)
	f.Add(wire(f, order, full))
	f.Add([]byte(`{"id": 1}`))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		if d, err := r.Read(b); err == nil {
			if _, err := Append(nil, order, d.Value); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestAFileThatOnlyHasTheNameOfTheWrappersHasNone(t *testing.T) {
	const name = "google/protobuf/wrappers.proto"
	var descriptor descriptorpb.FileDescriptorProto
	text := `name: "` + name + `" syntax: "proto3"
		message_type { name: "A" field { name: "a" number: 1 type: TYPE_MESSAGE type_name: ".A" } }`
	if err := prototext.Unmarshal([]byte(text), &descriptor); err != nil {
		t.Fatal(err)
	}
	file, err := protodesc.NewFile(&descriptor, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewReader(file.Messages().Get(0)); err == nil {
		t.Error("a message that contains itself has a schema")
	}
}

func TestErrorsHaveNothingOfOtherFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.proto": `syntax = "proto3"; import "password";`, "password": "1sesame"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"a.proto", "password"} {
		if _, err := Load(filepath.Join(dir, name), nil); err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFilesMayBeWhatARegistryAccepts(t *testing.T) {
	file, err := Compile("a.proto", map[string]string{"empty.proto": "", "a.proto": `syntax = "proto3";
		import "empty.proto"; import "confluent/type/decimal.proto";
		message A {
			int32 n = 1 [(confluent.field_meta) = {params: [{key: "connect.type", value: "int8"}]}];
			confluent.type.Decimal d = 2 [(confluent.field_meta) = {params: [{key: "scale", value: "1"}]}];
		}`})
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(file.Messages().Get(0))
	if err != nil || file.Path() != "a.proto" {
		t.Fatal(file.Path(), err)
	}
	for message, want := range map[string]string{
		"\x08\x7f\x12\x03\x0a\x01\x07": "Struct{n=127,d=7.0}", "\x12\x05\x0a\x01\x14\x18\x02": "Struct{n=0,d=0.2}",
		"\x08\x80\x01": "", "\x12\x05\x0a\x01\x15\x18\x02": "", // 128 and 0.21 do not fit
	} {
		d, err := r.Read([]byte(message))
		if (err != nil) != (want == "") || err == nil && connect.TextOf(d.Value) != want {
			t.Errorf("%x: %s, %v", message, connect.TextOf(d.Value), err)
		}
	}
}
