package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

const sampleFieldsMax = 2000

// specialSamples has the messages whose JSON is not an object of their fields.
var specialSamples = map[protoreflect.FullName]string{
	decimalMessage: "0.00", dateMessage: `"2026-01-31"`,
	"google.protobuf.Timestamp": `"2026-01-31T12:00:00Z"`, "google.protobuf.Duration": `"1s"`,
	"google.protobuf.FieldMask": `""`, "google.protobuf.Any": "{}", "google.protobuf.Struct": "{}",
	"google.protobuf.Value": "{}", "google.protobuf.ListValue": "[]",
}

// MessageNames returns the full names of the file's messages, each before those nested in it.
func (s *Schema) MessageNames() []string { return messageNames(s.file.Messages()) }

func messageNames(messages protoreflect.MessageDescriptors) (names []string) {
	for _, m := range list(messages) {
		if !m.IsMapEntry() {
			names = append(append(names, string(m.FullName())), messageNames(m.Messages())...)
		}
	}
	return names
}

// MessageIndexes returns the bytes that start the payloads of the named message.
func (s *Schema) MessageIndexes(name string) ([]byte, error) {
	m := s.named(name)
	if m == nil {
		return nil, fmt.Errorf("the schema has no message %q", name)
	}
	return s.encodeIndexes(m), nil
}

// Sample returns a document with the first field of each oneof, and without the fields of a message's own type.
func (s *Schema) Sample(name string) ([]byte, error) {
	m := s.named(name)
	if m == nil {
		return nil, fmt.Errorf("the schema has no message %q", name)
	}
	return []byte(new(sampler).message(m, nil)), nil
}

type sampler struct{ fields int }

func (w *sampler) message(m message, enclosing []message) string {
	var members []string
	enclosing = append(enclosing, m)
	for _, f := range list(m.Fields()) {
		element, format := f, "%q:%s"
		if f.IsMap() {
			element, format = f.MapValue(), `%q:{"`+strings.Trim(w.value(f.MapKey(), nil), `"`)+`":%s}`
		} else if f.IsList() {
			format = "%q:[%s]"
		}
		oneof := f.ContainingOneof()
		w.fields++
		if w.fields > sampleFieldsMax || oneof != nil && oneof.Fields().Get(0) != f ||
			slices.Contains(enclosing, element.Message()) {
			continue
		}
		members = append(members, fmt.Sprintf(format, f.TextName(), w.value(element, enclosing)))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func (w *sampler) value(f field, enclosing []message) string {
	switch m := f.Message(); {
	case specialSamples[messageName(f)] != "":
		return specialSamples[messageName(f)]
	case m != nil && m.ParentFile().Path() == "google/protobuf/wrappers.proto":
		return w.value(m.Fields().Get(0), nil)
	case m != nil:
		return w.message(m, enclosing)
	case f.Enum() != nil:
		return fmt.Sprintf("%q", f.Enum().Values().Get(0).Name())
	case f.Kind() == protoreflect.BoolKind:
		return "false"
	case f.Kind() == protoreflect.StringKind:
		return fmt.Sprintf("%q", f.Name())
	case f.Kind() == protoreflect.BytesKind:
		return `""`
	}
	return "0"
}
