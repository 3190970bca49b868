package schema

import (
	"fmt"

	avrolib "github.com/twmb/avro"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/schema/internal/avro"
	"github.com/troupe-broker/troupe/actors/schema/internal/jsonschema"
	"github.com/troupe-broker/troupe/actors/schema/internal/protobuf"
)

// AvroModel returns an Avro schema with its references inlined, for decoding payloads into Go values. Invalid names
// are kept; invalid defaults and logical types are left out.
func (s *Schema) AvroModel(options ...avrolib.SchemaOpt) (*avrolib.Schema, error) {
	f, ok := s.format.(*avro.Schema)
	if !ok {
		return nil, s.isNot(Avro)
	}
	return f.Library(options...)
}

// ProtobufModel gives the descriptors of a Protobuf schema.
type ProtobufModel interface {
	File() protoreflect.FileDescriptor
	// Message returns the message type of a payload, and the bytes after the message indexes.
	Message(payload []byte) (protoreflect.MessageDescriptor, []byte, error)
	// DeclaredIndexes returns the message indexes that start a payload of a message of File.
	DeclaredIndexes(protoreflect.MessageDescriptor) []byte
}

// ProtobufModel fails for the other formats, and for a schema that declares a name or field number twice.
func (s *Schema) ProtobufModel() (ProtobufModel, error) {
	f, ok := s.format.(*protobuf.Schema)
	if !ok {
		return nil, s.isNot(Protobuf)
	}
	return f.Model()
}

// CompileProtobufFile compiles a .proto file by the rules of Parse. read returns the text of that file and of its
// imports; for those that are built in, it may return fs.ErrNotExist.
func CompileProtobufFile(name string, read func(name string) (string, error)) (protoreflect.FileDescriptor, error) {
	return protobuf.CompileFile(name, read)
}

// JSONModel is a JSON Schema or subschema with its keywords, and with $ref resolved.
type JSONModel = jsonschema.Outline

// JSONModel returns the structure of a JSON Schema. refs are those that it was parsed with.
func (s *Schema) JSONModel(refs []Reference) (*JSONModel, error) {
	f, ok := s.format.(*jsonschema.Schema)
	if !ok {
		return nil, s.isNot(JSON)
	}
	sources := make([]struct{ Name, Text string }, len(refs))
	for i, ref := range refs {
		sources[i] = ref
	}
	return f.Outline(sources)
}

// DecodeJSON parses the payload of a JSON Schema without validating it. Numbers are json.Number. Duplicate keys and
// invalid UTF-8 are errors.
func DecodeJSON(payload []byte) (any, error) { return jsonschema.Decode(payload) }

func (s *Schema) isNot(want Type) error { return fmt.Errorf("the schema is %s, not %s", s.typ, want) }
