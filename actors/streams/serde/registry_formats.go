package serde

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/streams"
)

// RegistryAvro is [Avro] with a schema id. It reads each record with the writer's schema and resolves it to text, the
// schema of T. ctx applies only to fetching refs, during this call.
func RegistryAvro[T any](ctx context.Context, r Registry, text string, refs ...sr.SchemaReference,
) (streams.Serde[T], error) {
	own := sr.Schema{Schema: text, References: refs}
	parsed, err := r.parse(ctx, own)
	if err != nil {
		return streams.Serde[T]{}, err
	}
	reader, err := parsed.AvroModel()
	if err != nil {
		return streams.Serde[T]{}, err
	}
	f := &framed[T]{format: schema.Avro, write: avroSerde[T](reader).Append, loses: avroLoses[T](reader)}
	f.own = func() (sr.SubjectSchema, error) { return r.lookup(r.Subject, own) }
	if isAvroBytes(reader) {
		f.write = func(b []byte, v T) ([]byte, error) {
			value, err := reader.AppendEncode(nil, &v)
			_, n := binary.Varint(value)
			return append(b, value[n:]...), err
		}
	}
	f.parserFor = func(s *codec.Schema) (parser[T], error) {
		writer, err := s.AvroModel()
		if err != nil {
			return nil, err
		}
		resolved, err := avro.Resolve(writer, reader)
		if err != nil {
			return nil, err
		}
		parse := avroSerde[T](resolved).Parse
		if !isAvroBytes(writer) {
			return parse, nil
		}
		return func(b []byte) (T, error) { return parse(append(binary.AppendVarint(nil, int64(len(b))), b...)) }, nil
	}
	return f.serde(r), nil
}

// isAvroBytes finds the schema whose values Confluent's serializers write without their length.
func isAvroBytes(s *avro.Schema) bool { return string(s.Canonical()) == `"bytes"` }

// RegistryJSON is [streams.JSON] with a schema id. It validates what it writes against text, a JSON Schema, and what it
// reads against the writer's schema. ctx applies only to fetching refs, during this call.
func RegistryJSON[T any](ctx context.Context, r Registry, text string, refs ...sr.SchemaReference,
) (streams.Serde[T], error) {
	own := sr.Schema{Type: sr.TypeJSON, Schema: text, References: refs}
	parsed, err := r.parse(ctx, own)
	if err != nil {
		return streams.Serde[T]{}, err
	}
	plain, f := streams.JSON[T](), &framed[T]{format: schema.JSON}
	f.own, f.loses = func() (sr.SubjectSchema, error) { return r.lookup(r.Subject, own) }, plain.Loses
	f.write = func(b []byte, v T) ([]byte, error) {
		out, err := plain.Append(b, v)
		if err != nil {
			return b, err
		}
		return out, parsed.Validate(out[len(b):])
	}
	f.parserFor = func(writer *codec.Schema) (parser[T], error) {
		return func(payload []byte) (v T, err error) {
			if err := writer.Validate(payload); err != nil {
				return v, err
			}
			return plain.Parse(payload)
		}, nil
	}
	return f.serde(r), nil
}

// RegistryProtobuf is [Protobuf] with a schema id. The schema is the file that defines M; the subject of each import is
// its path. A record is unreadable if the writer's schema gives its message another name than M's.
func RegistryProtobuf[M any, P interface {
	*M
	proto.Message
}](r Registry) (streams.Serde[P], error) {
	if err := r.check(); err != nil {
		return streams.Serde[P]{}, err
	}
	message := P(new(M)).ProtoReflect().Descriptor()
	plain := Protobuf[M, P]()
	f := &framed[P]{format: schema.Protobuf, write: plain.Append, indexes: messageIndexes(message)}
	f.own = func() (sr.SubjectSchema, error) {
		return r.lookupFile(r.Subject, message.ParentFile(), map[string]int{})
	}
	f.parserFor = func(writer *codec.Schema) (parser[P], error) {
		var warned atomic.Bool
		return func(payload []byte) (P, error) {
			name, err := writer.RecordName(payload)
			if err != nil {
				return nil, err
			}
			if a, ambiguous := writer.Ambiguity(payload); ambiguous {
				if a.Other == string(message.FullName()) { // as this serde writes it
					name = a.Other
				}
				if warned.CompareAndSwap(false, true) {
					slog.Warn("ambiguous Protobuf message: declare nested messages before map fields",
						"subject", r.Subject, "candidates", []string{a.Read, a.Other}, "readAs", name)
				}
			}
			if name != string(message.FullName()) {
				return nil, fmt.Errorf("the message is %s, not %s", name, message.FullName())
			}
			if _, payload, err = new(sr.ConfluentHeader).DecodeIndex(payload, len(payload)); err != nil {
				return nil, err
			}
			return plain.Parse(payload)
		}, nil
	}
	return f.serde(r), nil
}

// messageIndexes encodes the position of a message in its file: a count and the indexes, or 0 for the first message.
func messageIndexes(message protoreflect.Descriptor) []byte {
	var indexes []int
	for d := message; d.Parent() != nil; d = d.Parent() {
		indexes = append(indexes, d.Index())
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

// builtinImports are the directories of the files that a registry knows without a reference.
var builtinImports = []string{"google/protobuf", "google/type", "confluent", "confluent/type"}

// lookupFile is lookup for a file and its imports. versions holds the imports that are done, by path.
func (r Registry) lookupFile(subject string, file protoreflect.FileDescriptor, versions map[string]int,
) (sr.SubjectSchema, error) {
	descriptor, err := proto.Marshal(protodesc.ToFileDescriptorProto(file))
	if err != nil {
		return sr.SubjectSchema{}, err
	}
	s := sr.Schema{Type: sr.TypeProtobuf, Schema: base64.StdEncoding.EncodeToString(descriptor)}
	for i := range file.Imports().Len() {
		imported := file.Imports().Get(i).FileDescriptor
		name := imported.Path()
		if slices.Contains(builtinImports, path.Dir(name)) {
			continue
		}
		if _, done := versions[name]; !done {
			found, err := r.lookupFile(codec.Qualify(subject, name), imported, versions)
			if err != nil {
				return found, err
			}
			versions[name] = found.Version
		}
		s.References = append(s.References, sr.SchemaReference{Name: name, Subject: name, Version: versions[name]})
	}
	return r.lookup(subject, s)
}
