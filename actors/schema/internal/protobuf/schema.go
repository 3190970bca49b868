// Package protobuf parses Protobuf schemas from text or descriptors, checks their compatibility, and validates and
// converts their payloads. Imports come from the given references and a built-in set, never from files.
package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// nestingMax limits the nesting of schema text and of payloads.
const nestingMax = 100

type (
	message = protoreflect.MessageDescriptor
	field   = protoreflect.FieldDescriptor
)

// Schema is one .proto file with its imports. It is immutable.
type Schema struct {
	file       protoreflect.FileDescriptor
	files      *protoregistry.Files
	types      *dynamicpb.Types
	extensions map[protoreflect.FullName]map[protoreflect.FieldNumber]field // by extended message

	canonical, identity string
	// verbatim marks text that is not reformatted: what protoc would refuse, and what declares map entry messages,
	// because the Java client counts those declarations in its message indexes.
	verbatim   bool
	defect     error // why payloads are ambiguous
	unimported error // a type is used without an import
	countsAll  bool  // see CountingMapEntries
}

// Parse parses .proto text or a base64 FileDescriptorProto. References may have either form too.
func Parse(text string, refs []struct{ Name, Text string }) (*Schema, error) {
	s, err := compile(text, refs)
	_, isDescriptor := decodeBase64(text)
	if err != nil && !isDescriptor {
		lenient, lenientErr := compileLeniently(text, refs)
		if lenientErr == nil {
			return lenient, nil
		}
		if errors.Is(lenientErr, errUnknownType) && !strings.Contains(err.Error(), "unknown type") {
			err = fmt.Errorf("%w; %w", lenientErr, err)
		}
	}
	if err == nil && isDescriptor {
		// The registry stores text, so a descriptor counts only for what its text form says.
		s, err = compile(s.identity, refs)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid Protobuf schema: %w", err)
	}
	// Formatted text replaces the source only if it compiles to the same schema.
	if formatted, err := s.print(style{}); err == nil && formatted != s.canonical && !s.verbatim {
		if again, err := compile(formatted, refs); err == nil && again.identity == s.identity {
			s.canonical = formatted
		}
	}
	return s, nil
}

// CheckStrict reports names and field numbers that are declared twice. Confluent's registry stores such schemas, but
// no client can use them.
func (s *Schema) CheckStrict() error { return s.defect }

// CheckFields also reports a type that is used without an import.
func (s *Schema) CheckFields() error { return cmp.Or(s.defect, s.unimported) }

// HasField reports whether a top-level message has a field with the name.
func (s *Schema) HasField(name string) bool {
	return slices.ContainsFunc(list(s.file.Messages()), func(m message) bool {
		return m.Fields().ByName(protoreflect.Name(name)) != nil
	})
}

// Canonical returns formatted text without comments.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized also qualifies type names and sorts fields by number. Messages keep their indexes.
func (s *Schema) Normalized() string {
	text, err := s.print(style{qualified: true, sorted: true})
	if err != nil || s.verbatim {
		return s.canonical
	}
	return text
}

// Identity ignores the file name, comments, layout, default JSON names, and the order of imports and options.
func (s *Schema) Identity() string { return s.identity }

// Serialized returns the base64 FileDescriptorProto.
func (s *Schema) Serialized() (string, error) {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(s.file))
	return base64.StdEncoding.EncodeToString(data), err
}

// field returns the field or extension of m with a number, or nil.
func (s *Schema) field(m message, number protoreflect.FieldNumber) field {
	if f := m.Fields().ByNumber(number); f != nil {
		return f
	}
	return s.extensions[m.FullName()][number]
}

// list copies one of protoreflect's lists to a slice.
func list[T any](l interface {
	Len() int
	Get(int) T
}) []T {
	out := make([]T, l.Len())
	for i := range out {
		out[i] = l.Get(i)
	}
	return out
}
