package protobuf

import (
	"fmt"
	"strconv"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/protomessage"
)

// Reader reads the messages of one type.
type Reader struct {
	message protoreflect.MessageDescriptor
	schema  *connect.Schema
	changes *Changes // a pointer keeps Reader comparable
}

// Notify sets what is told of the changes that Read makes.
func (r *Reader) Notify(c Changes) { r.changes = &c }

// NewReader fails for a message that can contain itself, or is too large.
func NewReader(message protoreflect.MessageDescriptor) (*Reader, error) {
	all := schemas{seen: map[protoreflect.FullName]*connect.Schema{}}
	schema, err := all.message(message)
	if err == nil {
		err = schema.CheckSize()
	}
	return &Reader{message: message, schema: schema}, err
}

// Read has the value of a message.
func (r *Reader) Read(b []byte) (connect.Data, error) {
	m, err := protomessage.Unmarshal(r.message, b)
	if err != nil {
		return connect.Data{}, err
	}
	var state reading
	if r.changes != nil {
		state.changes = *r.changes
	}
	value := state.message(r.schema, m)
	return connect.Data{Schema: r.schema, Value: value}, state.err
}

const timestampName = "google.protobuf.Timestamp"

var timestampSchema = &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}

var scalars = map[protoreflect.Kind]*connect.Schema{
	protoreflect.Int32Kind: connect.Int32Schema, protoreflect.Sint32Kind: connect.Int32Schema, protoreflect.Sfixed32Kind: connect.Int32Schema,
	protoreflect.Uint32Kind: connect.Int64Schema, protoreflect.Fixed32Kind: connect.Int64Schema,
	protoreflect.Int64Kind: connect.Int64Schema, protoreflect.Sint64Kind: connect.Int64Schema, protoreflect.Sfixed64Kind: connect.Int64Schema,
	protoreflect.Uint64Kind: connect.Int64Schema, protoreflect.Fixed64Kind: connect.Int64Schema,
	protoreflect.FloatKind: connect.Float32Schema, protoreflect.DoubleKind: connect.Float64Schema, protoreflect.BoolKind: connect.BooleanSchema,
	protoreflect.StringKind: connect.StringSchema, protoreflect.EnumKind: connect.StringSchema, protoreflect.BytesKind: connect.BytesSchema,
}

// schemas derives the schemas of messages.
type schemas struct {
	seen map[protoreflect.FullName]*connect.Schema // nil while one is being derived
}

func (all schemas) message(m protoreflect.MessageDescriptor) (*connect.Schema, error) {
	switch s, seen := all.seen[m.FullName()]; {
	case m.FullName() == timestampName:
		return timestampSchema, nil
	case protomessage.IsWrapper(m):
		return all.single(m.Fields().Get(0))
	case s != nil:
		return s, nil
	case seen:
		return nil, fmt.Errorf("message %s is recursive, which Connect schemas do not support", m.FullName())
	}
	all.seen[m.FullName()] = nil
	s := &connect.Schema{Type: connect.TypeStruct, Name: string(m.FullName())}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		schema, err := all.field(f)
		if err != nil {
			return nil, err
		}
		s.Fields = append(s.Fields, connect.Field{Name: string(f.Name()), Schema: schema})
	}
	all.seen[m.FullName()] = s
	return s, nil
}

func (all schemas) field(f protoreflect.FieldDescriptor) (*connect.Schema, error) {
	if f.IsMap() {
		element, err := all.single(f.MapValue())
		return &connect.Schema{Type: connect.TypeMap, Key: scalars[f.MapKey().Kind()], Element: element}, err
	}
	s, err := all.single(f)
	switch {
	case err != nil:
		return nil, err
	case f.IsList():
		return &connect.Schema{Type: connect.TypeArray, Element: s}, nil
	case f.HasPresence() && f.Cardinality() != protoreflect.Required:
		return s.OrNull(), nil
	}
	return s, nil
}

// single is the schema of one value of a field, which may have many.
func (all schemas) single(f protoreflect.FieldDescriptor) (*connect.Schema, error) {
	if s := annotated(f); s != nil {
		return s, nil
	}
	if f.Message() != nil {
		return all.message(f.Message())
	}
	return scalars[f.Kind()], nil
}

// reading converts one message, and keeps the first error.
type reading struct {
	err     error
	changes Changes
}

func (r *reading) checked(value any, err error) any {
	if r.err == nil {
		r.err = err
	}
	return value
}

func (r *reading) message(s *connect.Schema, m protoreflect.Message) any {
	fields := m.Descriptor().Fields()
	r.changes.note(len(m.GetUnknown()) > 0, Unknown, m.Descriptor())
	switch {
	case s.Name == connect.TimestampName:
		return time.Unix(m.Get(fields.Get(0)).Int(), m.Get(fields.Get(1)).Int()).UTC()
	case s.Name == connect.DecimalName:
		return r.checked(readDecimal(s, m))
	case s.Type != connect.TypeStruct:
		return r.single(s, fields.Get(0), m.Get(fields.Get(0)))
	}
	out := connect.NewStruct(s)
	for i, field := range s.Fields {
		if f := fields.Get(i); !field.Schema.Optional || m.Has(f) {
			out.Values[i] = r.field(field.Schema, f, m.Get(f))
			if oneof := f.ContainingOneof(); oneof != nil {
				r.changes.note(!oneof.IsSynthetic(), Oneof, oneof)
			}
		}
	}
	return out
}

func (r *reading) field(s *connect.Schema, f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch {
	case f.IsMap() && s.Key.Type == connect.TypeString:
		return readMap[string](r, s, f, v.Map())
	case f.IsMap():
		return readMap[any](r, s, f, v.Map())
	case f.IsList():
		all := make([]any, v.List().Len())
		for i := range all {
			all[i] = r.single(s.Element, f, v.List().Get(i))
		}
		return all
	}
	return r.single(s, f, v)
}

func readMap[K comparable](r *reading, s *connect.Schema, f protoreflect.FieldDescriptor, m protoreflect.Map,
) map[K]any {
	all := make(map[K]any, m.Len())
	for key, v := range m.Range {
		all[r.single(s.Key, f.MapKey(), key.Value()).(K)] = r.single(s.Element, f.MapValue(), v)
	}
	return all
}

func (r *reading) single(s *connect.Schema, f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch v := v.Interface().(type) {
	case protoreflect.Message:
		value := r.message(s, v)
		t, isTime := value.(time.Time)
		r.changes.note(isTime && t.Nanosecond()%1e6 != 0, Nanos, f)
		return value
	case protoreflect.EnumNumber:
		if known := f.Enum().Values().ByNumber(v); known != nil {
			return string(known.Name())
		}
		return strconv.Itoa(int(v))
	case int32:
		return r.checked(narrow(s, v))
	case uint32:
		return int64(v)
	case uint64:
		r.changes.note(int64(v) < 0, Wrapped, f)
		return int64(v)
	case []byte:
		return append([]byte{}, v...) // none are not null
	default:
		return v
	}
}
