package serde

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/avro"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/actors/streams/internal/lossy"
)

func methods[Encoder, Decoder any]() [2]reflect.Type {
	return [2]reflect.Type{reflect.TypeFor[Encoder](), reflect.TypeFor[Decoder]()}
}

var (
	messagePackEncoding = lossy.Encoding{Tag: "msgpack", Custom: [][2]reflect.Type{
		methods[msgpack.CustomEncoder, msgpack.CustomDecoder](),
		methods[msgpack.Marshaler, msgpack.Unmarshaler](),
		methods[encoding.BinaryMarshaler, encoding.BinaryUnmarshaler](),
		methods[encoding.TextMarshaler, encoding.TextUnmarshaler](),
	}}
	avroEncoding = lossy.Encoding{Tag: "avro", Custom: [][2]reflect.Type{
		methods[encoding.TextMarshaler, encoding.TextUnmarshaler](),
		methods[encoding.TextAppender, encoding.TextUnmarshaler](),
	}}
)

// avroLoses is Serde.Loses for Avro. The library silently ignores unexported fields, and those that the schema lacks.
func avroLoses[T any](schema *avro.Schema) func() error {
	return func() error {
		t := reflect.TypeFor[T]()
		if err := avroEncoding.Check(reflect.PointerTo(t)); err != nil { // values are encoded by their address
			return err
		}
		return avroCoverage{}.check(t, schema.Root(), t.String())
	}
}

// avroCoverage finds exported fields that a schema lacks. It holds the result for each struct and record, so that
// recursive types end.
type avroCoverage map[avroRecord]error

type avroRecord struct {
	t               reflect.Type
	namespace, name string
}

func (c avroCoverage) check(t reflect.Type, n *avro.SchemaNode, path string) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch n, kind := definitionOf(n), t.Kind(); {
	case n.Branches != nil:
		return c.checkUnion(t, n, path)
	case n.Type == "array" && (kind == reflect.Slice || kind == reflect.Array):
		return c.check(t.Elem(), n.Items, path)
	case n.Type == "map" && kind == reflect.Map:
		return c.check(t.Elem(), n.Values, path)
	case isAvroRecord(n) && kind == reflect.Struct:
		key := avroRecord{t, n.Namespace, n.Name}
		if _, seen := c[key]; !seen {
			c[key] = nil
			c[key] = c.checkFields(t, n, path, nil)
		}
		return c[key]
	}
	return nil
}

// definitionOf resolves a reference to a named type. Other nodes are returned as they are.
func definitionOf(n *avro.SchemaNode) *avro.SchemaNode {
	if n.Fields == nil && n.Branches == nil && n.Items == nil && n.Values == nil {
		if s, err := n.Schema(); err == nil {
			return s.Root()
		}
	}
	return n
}

func isAvroRecord(n *avro.SchemaNode) bool { return n.Type == "record" || n.Type == "error" }

// checkUnion accepts a union if one of the branches that can hold t loses nothing.
func (c avroCoverage) checkUnion(t reflect.Type, n *avro.SchemaNode, path string) (err error) {
	text := slices.ContainsFunc(avroEncoding.Custom, func(m [2]reflect.Type) bool {
		return reflect.PointerTo(t).Implements(m[0])
	})
	for i := range n.Branches {
		b := definitionOf(&n.Branches[i])
		switch kind := t.Kind(); {
		case b.Type == "array" && (kind == reflect.Slice || kind == reflect.Array):
		case b.Type == "map" && kind == reflect.Map:
		case isAvroRecord(b) && kind == reflect.Struct:
		case b.Type != "null" && text:
		default:
			continue
		}
		if err = c.check(t, b, path); err == nil {
			return nil
		}
	}
	return err
}

// checkFields checks a struct against a record. outer are the structs that t is embedded in.
func (c avroCoverage) checkFields(t reflect.Type, record *avro.SchemaNode, path string, outer []reflect.Type) error {
	if slices.Contains(outer, t) {
		return nil
	}
	for f := range t.Fields() {
		tag, inner, at := strings.Split(f.Tag.Get("avro"), ","), f.Type, path+"."+f.Name
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		name := cmp.Or(tag[0], f.Name)
		i := slices.IndexFunc(record.Fields, func(field avro.SchemaField) bool { return field.Name == name })
		var err error
		switch {
		case name == "-":
		case inner.Kind() == reflect.Struct && tag[0] == "" && (f.Anonymous || slices.Contains(tag[1:], "inline")):
			err = c.checkFields(inner, record, at, append(outer, t))
		case i >= 0:
			err = c.check(f.Type, &record.Fields[i].Type, at)
		case f.IsExported() && f.Type.Size() > 0 && inner.PkgPath() != "sync":
			err = fmt.Errorf("field %s is not written, because Avro record %s has no field %q: add it to the schema, "+
				"or tag it `avro:\"-\"`", at, record.Name, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
