package protobuf

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

var errIndexes = errors.New("the payload does not start with valid Protobuf message indexes")

// RecordName returns the full name of the payload's message; nil selects the first message.
func (s *Schema) RecordName(payload []byte) (string, error) {
	if payload == nil {
		payload = []byte{0}
	}
	m, _, err := s.split(payload)
	if err != nil {
		return "", err
	}
	return string(m.FullName()), nil
}

// Validate checks wire types, UTF-8 and required fields. Well-formed unknown fields are valid.
func (s *Schema) Validate(payload []byte) error {
	m, body, err := s.split(payload)
	if err != nil {
		return err
	}
	return validator{Schema: s}.check(m, body)
}

// ToJSON converts a payload to ProtoJSON with the schema's field names. It refuses data that JSON would lose.
func (s *Schema) ToJSON(payload []byte) ([]byte, error) {
	_, doc, err := s.toJSON(payload, false)
	return doc, err
}

func (s *Schema) toJSON(payload []byte, defaults bool) (message, []byte, error) {
	m, body, err := s.split(payload)
	if err != nil {
		return nil, nil, err
	}
	if err := (validator{Schema: s, lossless: true}).check(m, body); err != nil {
		return nil, nil, err
	}
	value := dynamicpb.NewMessage(m)
	if err := (proto.UnmarshalOptions{Resolver: s.types}).Unmarshal(body, value); err != nil {
		return nil, nil, err
	}
	options := protojson.MarshalOptions{Resolver: s.types, UseProtoNames: true, EmitDefaultValues: defaults}
	doc, err := options.Marshal(value)
	if err != nil {
		return nil, nil, err
	}
	var out bytes.Buffer
	err = json.Compact(&out, doc) // protojson varies its spacing between builds
	return m, out.Bytes(), err
}

// FromJSON converts ProtoJSON to a payload of the named message, with or without its package; "" selects the first.
func (s *Schema) FromJSON(doc []byte, name string) ([]byte, error) {
	if s.defect != nil {
		return nil, s.defect
	}
	m := s.named(name)
	if m == nil {
		return nil, fmt.Errorf("the schema has no message %q", name)
	}
	value, doc := dynamicpb.NewMessage(m), s.fromReadableJSON(m, doc)
	options := protojson.UnmarshalOptions{Resolver: s.types, RecursionLimit: nestingMax}
	if err := options.Unmarshal(doc, value); err != nil {
		return nil, fmt.Errorf("message %s: %w", m.FullName(), err)
	}
	if err := s.checkFloats(m, doc); err != nil {
		return nil, fmt.Errorf("message %s: %w", m.FullName(), err)
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(s.encodeIndexes(m), value)
}

func (s *Schema) named(name string) message {
	if name == "" {
		return s.indexed([]int64{0}, true)
	}
	for _, full := range []string{strings.TrimPrefix(name, "."), string(s.file.Package()) + "." + name} {
		if local, ok := strings.CutPrefix(full, string(s.file.Package())+"."); ok || s.file.Package() == "" {
			if m := nested(s.file.Messages(), local); m != nil && !m.IsMapEntry() {
				return m
			}
		}
	}
	return nil
}

// nested returns the message with a dotted name, or nil.
func nested(messages protoreflect.MessageDescriptors, name string) message {
	outer, inner, dotted := strings.Cut(name, ".")
	m := messages.ByName(protoreflect.Name(outer))
	if m == nil || !dotted {
		return m
	}
	return nested(m.Messages(), inner)
}

// countsMapEntries reports whether the text declares its map entry messages. The Java and JavaScript clients count only
// declared messages in indexes; the Python client counts all.
func (s *Schema) countsMapEntries() bool {
	return s.countsAll || strings.Contains(s.canonical, "map_entry") &&
		slices.Contains(strings.Fields(tokens(s.canonical)), "map_entry")
}

// CountingMapEntries returns a schema that counts map entries in indexes, whatever its text declares.
func (s *Schema) CountingMapEntries() *Schema {
	counting := *s
	counting.countsAll = true
	return &counting
}

// Readings returns the payload's message, and the one that CountingMapEntries finds, if they differ.
func (s *Schema) Readings(payload []byte) (read, other string) {
	if count, _ := binary.Varint(payload); count < 2 { // only a nested message can follow a map entry
		return "", ""
	}
	own, _, err := s.split(payload)
	counted, _, _ := s.CountingMapEntries().split(payload)
	if err != nil || own == counted {
		return "", ""
	}
	return string(own.FullName()), string(counted.FullName())
}

// encodeIndexes writes the path to m as zigzag varints, the count first. A single 0 stands for the first message.
func (s *Schema) encodeIndexes(m message) []byte {
	var indexes []int
	for d := protoreflect.Descriptor(m); d.Parent() != nil; d = d.Parent() {
		index := d.Index()
		if parent, ok := d.Parent().(message); ok && !s.countsMapEntries() {
			index = len(slices.DeleteFunc(list(parent.Messages())[:index], message.IsMapEntry))
		}
		indexes = append(indexes, index)
	}
	if slices.Equal(indexes, []int{0}) {
		return []byte{0}
	}
	out := binary.AppendVarint(nil, int64(len(indexes)))
	for _, index := range slices.Backward(indexes) {
		out = binary.AppendVarint(out, int64(index))
	}
	return out
}

// split returns the message that a payload's indexes select, and the bytes after them.
func (s *Schema) split(payload []byte) (message, []byte, error) {
	if s.defect != nil {
		return nil, nil, s.defect
	}
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 || count > nestingMax {
		return nil, nil, errIndexes
	}
	body, indexes := payload[n:], make([]int64, max(1, count))
	for i := range count {
		indexes[i], n = binary.Varint(body)
		if n <= 0 {
			return nil, nil, errIndexes
		}
		body = body[n:]
	}
	// Where both ways of counting select a message, the data decides, and then the Java client's way.
	m := s.indexed(indexes, true)
	if count > 1 {
		other, exact := s.indexed(indexes, false), validator{Schema: s, lossless: true}
		if m = cmp.Or(m, other); other != nil && other != m {
			if !s.countsMapEntries() {
				m, other = other, m
			}
			if exact.check(m, body) != nil && exact.check(other, body) == nil {
				m = other
			}
		}
	}
	if m == nil {
		return nil, nil, fmt.Errorf("the schema has no message at indexes %v", slices.Clone(indexes))
	}
	return m, body, nil
}

func (s *Schema) indexed(indexes []int64, countMapEntries bool) (m message) {
	messages := s.file.Messages()
	for _, index := range indexes {
		for i := 0; !countMapEntries && int64(i) <= index && i < messages.Len(); i++ {
			if messages.Get(i).IsMapEntry() {
				index++
			}
		}
		if index < 0 || index >= int64(messages.Len()) || messages.Get(int(index)).IsMapEntry() {
			return nil
		}
		m = messages.Get(int(index))
		messages = m.Messages()
	}
	return m
}
