// Package schema parses Avro, Protobuf and JSON schemas, checks their compatibility, and validates and converts their
// payloads. It does no I/O: the caller resolves references.
//
// A payload is what follows the schema id (see package frame). For Protobuf it starts with the message indexes.
package schema

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/schema/internal/avro"
	"github.com/troupe-broker/troupe/actors/schema/internal/jsonschema"
	"github.com/troupe-broker/troupe/actors/schema/internal/protobuf"
)

// Type is a schema format, as the registry's API names it.
type Type string

// The supported formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

const (
	textSizeMax       = 1 << 20
	referencesMax     = 1000
	referencesSizeMax = 16 << 20
)

// ErrTooLarge marks a schema over 1 MiB, or with more than 1,000 references or 16 MiB of them.
var ErrTooLarge = errors.New("schema is too large")

// Reference is the text of a schema that another one uses under Name.
type Reference struct{ Name, Text string }

// Schema is a parsed schema. It is immutable and safe for concurrent use.
type Schema struct {
	typ    Type
	format format
}

// format is what the Schema of each package under internal implements.
type format interface {
	Canonical() string
	Normalized() string
	Identity() string
	HasField(name string) bool
	RecordName(payload []byte) (string, error)
	Validate(payload []byte) error
	ToJSON(payload []byte) ([]byte, error)
	FromJSON(doc []byte, message string) ([]byte, error)
	Sample(message string) ([]byte, error)
}

// Parse parses a schema; Protobuf may be text or a base64 FileDescriptorProto. refs holds the direct and indirect
// references, dependencies first.
func Parse(t Type, text string, refs []Reference) (*Schema, error) {
	if len(text) > textSizeMax {
		return nil, fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, len(text), textSizeMax)
	}
	if len(refs) > referencesMax {
		return nil, fmt.Errorf("%w: %d references, the limit is %d", ErrTooLarge, len(refs), referencesMax)
	}
	if !utf8.ValidString(text) {
		return nil, errors.New("schema is not valid UTF-8")
	}
	size, sources := 0, make([]struct{ Name, Text string }, len(refs))
	for i, ref := range refs {
		size += len(ref.Text)
		sources[i] = ref
	}
	if size > referencesSizeMax {
		return nil, fmt.Errorf("%w: %d bytes of references, the limit is %d", ErrTooLarge, size, referencesSizeMax)
	}
	f, err := parseFormat(t, text, sources)
	if err != nil {
		return nil, err
	}
	return &Schema{typ: t, format: f}, nil
}

func parseFormat(t Type, text string, refs []struct{ Name, Text string }) (format, error) {
	switch t {
	case Avro:
		return avro.Parse(text, refs)
	case Protobuf:
		return protobuf.Parse(text, refs)
	case JSON:
		return jsonschema.Parse(text, refs)
	}
	return nil, fmt.Errorf("unknown schema type %q: use AVRO, PROTOBUF or JSON", t)
}

// Incompatibilities returns the reasons why reader cannot read all that writer can write, each with the field and the
// fix. lenient selects the lenient policy for JSON Schema and has no effect on the other formats.
func Incompatibilities(reader, writer *Schema, lenient bool) []string {
	if reader.typ == writer.typ {
		switch reader.typ {
		case Avro:
			return avro.Incompatibilities(reader.format.(*avro.Schema), writer.format.(*avro.Schema))
		case Protobuf:
			return protobuf.Incompatibilities(reader.format.(*protobuf.Schema), writer.format.(*protobuf.Schema))
		case JSON:
			r, w := reader.format.(*jsonschema.Schema), writer.format.(*jsonschema.Schema)
			return jsonschema.Incompatibilities(r, w, lenient)
		}
	}
	return []string{fmt.Sprintf("the reader is %s and the writer is %s: keep the schema type or use a new subject",
		reader.typ, writer.typ)}
}

// Type returns the schema's format.
func (s *Schema) Type() Type { return s.typ }

// CheckStrict reports what Parse tolerates because existing registries hold it: invalid Avro names and defaults,
// Protobuf names and field numbers that are declared twice, and a $ref to a URL without a reference.
func (s *Schema) CheckStrict() error {
	if f, ok := s.format.(interface{ CheckStrict() error }); ok {
		return f.CheckStrict()
	}
	return nil
}

// CheckFields applies the registry's setting validateFields, apart from reserved names.
func (s *Schema) CheckFields() error {
	if f, ok := s.format.(interface{ CheckFields() error }); ok {
		return f.CheckFields()
	}
	return nil
}

// HasField reports whether the top-level record or object, or any top-level message, has a field with the name.
func (s *Schema) HasField(name string) bool { return s.format.HasField(name) }

// Resolved returns an Avro schema with the referenced types inline. For other formats it is Canonical.
func (s *Schema) Resolved() string {
	if f, ok := s.format.(interface{ Resolved() string }); ok {
		return f.Resolved()
	}
	return s.Canonical()
}

// WithoutExtensions returns a Protobuf schema without extensions and custom options, other than Confluent's. For other
// formats it is Canonical.
func (s *Schema) WithoutExtensions() (string, error) {
	if f, ok := s.format.(interface{ WithoutExtensions() (string, error) }); ok {
		return f.WithoutExtensions()
	}
	return s.Canonical(), nil
}

// Canonical returns the text that the registry stores.
func (s *Schema) Canonical() string { return s.format.Canonical() }

// Normalized returns the text that the registry stores with normalize=true.
func (s *Schema) Normalized() string { return s.format.Normalized() }

// Serialized returns a Protobuf schema as a base64 FileDescriptorProto. Other formats return an error.
func (s *Schema) Serialized() (string, error) {
	if f, ok := s.format.(interface{ Serialized() (string, error) }); ok {
		return f.Serialized()
	}
	return "", fmt.Errorf("%s schemas have no serialized form", s.typ)
}

// Identity is equal for two spellings of one schema, and differs if docs, defaults or properties differ. It covers
// neither the type nor the content of references. Do not persist it: it may change between releases.
func (s *Schema) Identity() string { return s.format.Identity() }

// RecordName returns the name that the record name strategies use for a payload. For Protobuf, a nil payload selects
// the first message.
func (s *Schema) RecordName(payload []byte) (string, error) { return s.format.RecordName(payload) }

// Validate checks that payload is exactly one value of the schema. The error names the field.
func (s *Schema) Validate(payload []byte) error { return s.format.Validate(payload) }

// ToJSON converts a payload to JSON that FromJSON converts back to the same value.
func (s *Schema) ToJSON(payload []byte) ([]byte, error) { return s.format.ToJSON(payload) }

// FromJSON converts a JSON document to a payload. message names the Protobuf message; "" selects the first.
func (s *Schema) FromJSON(doc []byte, message string) ([]byte, error) {
	return s.format.FromJSON(doc, message)
}
