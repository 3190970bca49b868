package columns

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/connect/internal/protomessage"
	"github.com/troupe-broker/troupe/actors/schema"
)

// ProtobufDecoder identifies fields by their numbers, so a renamed field keeps its column.
func ProtobufDecoder(s *schema.Schema) (Decoder, error) {
	model, err := s.ProtobufModel()
	if err != nil {
		return nil, err
	}
	type variant struct {
		message protoreflect.FullName
		nanos   bool
	}
	shapes := map[variant]*Shape{}
	return func(payload []byte) (*Shape, any, error) {
		descriptor, body, err := model.Message(payload)
		if err != nil {
			return nil, nil, err
		}
		message, err := protomessage.Unmarshal(descriptor, body)
		if err != nil {
			return nil, nil, err
		}
		var found findings
		found.inspect(message)
		v := variant{descriptor.FullName(), found.nanos}
		if shapes[v] == nil {
			shapes[v], err = (&protoShapes{nanos: v.nanos}).message(descriptor, false)
		}
		if err == nil && found.unknown {
			err = partialOf(message)
		}
		return shapes[v], message, err
	}, nil
}

// findings are what a message has that its schema does not tell.
type findings struct {
	unknown bool // fields
	nanos   bool // a timestamp that is finer than microseconds
}

func (found *findings) inspect(m protoreflect.Message) {
	found.unknown = found.unknown || len(m.GetUnknown()) > 0
	if isTimestamp(m.Descriptor()) {
		found.nanos = found.nanos || number(m, "nanos")%1000 != 0
	}
	for f, v := range m.Range {
		switch {
		case f.IsMap() && f.MapValue().Message() != nil:
			for _, value := range v.Map().Range {
				found.inspect(value.Message())
			}
		case f.IsMap() || f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				found.inspect(v.List().Get(i).Message())
			}
		default:
			found.inspect(v.Message())
		}
	}
}

// wellKnown checks the fields too, because a reference may define another message with the name.
func wellKnown(m protoreflect.MessageDescriptor, name protoreflect.FullName, integers ...protoreflect.Name) bool {
	return m != nil && m.FullName() == name && m.Fields().Len() == len(integers) &&
		!slices.ContainsFunc(integers, func(name protoreflect.Name) bool {
			f := m.Fields().ByName(name)
			return f == nil || f.IsList() || f.Kind() != protoreflect.Int32Kind && f.Kind() != protoreflect.Int64Kind
		})
}

func isTimestamp(m protoreflect.MessageDescriptor) bool {
	return wellKnown(m, "google.protobuf.Timestamp", "seconds", "nanos")
}

func number(m protoreflect.Message, name protoreflect.Name) int64 {
	return m.Get(m.Descriptor().Fields().ByName(name)).Int()
}

type protoShapes struct {
	budget
	open []protoreflect.FullName // the messages around the current field
	// nanos gives each timestamp field a second one, with the nanoseconds (0 to 999) that its column cannot hold.
	nanos bool
}

// message is the shape of protoreflect.Message values. split says that another field has a timestamp's nanoseconds.
func (r *protoShapes) message(m protoreflect.MessageDescriptor, split bool) (*Shape, error) {
	switch {
	case isTimestamp(m):
		return scalar(format.TimestampTZ, func(t protoreflect.Message) (any, error) { return timestamp(t, split) }), nil
	case protomessage.IsWrapper(m):
		inner, err := r.single(m.Fields().Get(0), false)
		if err != nil {
			return nil, err
		}
		wrapper := *inner
		wrapper.Read = func(v any) (any, error) {
			return inner.Convert(v.(protoreflect.Message).Get(m.Fields().Get(0)).Interface())
		}
		return &wrapper, nil
	case slices.Contains(r.open, m.FullName()) || m.ParentFile().Path() == "google/protobuf/struct.proto":
		return scalar(format.String, func(v protoreflect.Message) (any, error) {
			b, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(v.Interface())
			return string(b), err
		}), nil
	}
	r.open = append(r.open, m.FullName())
	defer func() { r.open = r.open[:len(r.open)-1] }()
	var members []*Member
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		shape, err := r.field(f)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name(), err)
		}
		member := &Member{Name: string(f.Name()), Tag: fmt.Sprintf("%s#%d", m.FullName(), f.Number()), Shape: shape}
		member.Get = func(parent any) any {
			if m := parent.(protoreflect.Message); !f.HasPresence() || m.Has(f) {
				return m.Get(f).Interface()
			}
			return nil
		}
		members = append(members, member)
		if r.nanos && !f.IsList() && isTimestamp(f.Message()) {
			members = append(members, &Member{
				Name: member.Name + "_nanos", Tag: member.Tag + "n", Get: member.Get,
				Shape: scalar(format.Int, func(t protoreflect.Message) (any, error) {
					return int32(number(t, "nanos") % 1000), nil
				}),
			})
		}
	}
	return structOf(members), nil
}

func timestamp(t protoreflect.Message, split bool) (any, error) {
	seconds, nanos := number(t, "seconds"), number(t, "nanos")
	if max(seconds, -seconds-1) >= math.MaxInt64/1_000_000 || nanos < 0 || nanos >= int64(time.Second) {
		return nil, fmt.Errorf("%d seconds and %d nanoseconds are not a timestamp", seconds, nanos)
	} else if nanos%1000 != 0 && !split {
		return nil, errNanos
	}
	return seconds*1e6 + nanos/1000, nil
}

func (r *protoShapes) field(f protoreflect.FieldDescriptor) (*Shape, error) {
	if f.IsMap() {
		key, _ := r.single(f.MapKey(), false) // the value fails too
		value, err := r.single(f.MapValue(), false)
		return mapOf(key, value, func(v any) (any, error) {
			all := map[any]any{}
			for key, value := range v.(protoreflect.Map).Range {
				all[key.Interface()] = value.Interface()
			}
			keys, values := parquet.Pairs(all)
			return parquet.Entries{Keys: keys, Values: values}, nil
		}), err
	}
	shape, err := r.single(f, r.nanos && !f.IsList())
	if !f.IsList() {
		return shape, err
	}
	return listOf(shape, func(v any) (any, error) {
		list := v.(protoreflect.List)
		all := make([]any, list.Len())
		for i := range all {
			all[i] = list.Get(i).Interface()
		}
		return all, nil
	}), err
}

// single is the shape of one value of a field, which may have many.
func (r *protoShapes) single(f protoreflect.FieldDescriptor, split bool) (*Shape, error) {
	if err := r.enter(); err != nil {
		return nil, err
	}
	defer func() { r.depth-- }()
	if protomessage.IsDecimal(f.Message()) {
		return protoDecimal(protomessage.FieldParams(f)), nil
	} else if f.Message() != nil {
		return r.message(f.Message(), split)
	}
	switch f.Kind() {
	case protoreflect.BoolKind:
		return &Shape{Kind: format.Boolean}, nil
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return &Shape{Kind: format.Int}, nil
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return &Shape{Kind: format.Long}, nil
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return scalar(format.Long, func(n uint32) (any, error) { return int64(n), nil }), nil
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return decimal(20, 0, func(v any) (any, error) {
			return connect.Decimal{Unscaled: new(big.Int).SetUint64(v.(uint64))}, nil
		}), nil
	case protoreflect.FloatKind:
		return &Shape{Kind: format.Float}, nil
	case protoreflect.DoubleKind:
		return &Shape{Kind: format.Double}, nil
	case protoreflect.StringKind:
		return Text(), nil
	case protoreflect.EnumKind:
		return scalar(format.String, func(n protoreflect.EnumNumber) (any, error) {
			if known := f.Enum().Values().ByNumber(n); known != nil {
				return string(known.Name()), nil
			}
			return strconv.Itoa(int(n)), nil
		}), nil
	}
	return &Shape{Kind: format.Binary}, nil
}

// protoDecimal is a string unless the field's options give the scale.
func protoDecimal(params map[string]string) *Shape {
	scale, err := strconv.Atoi(params["scale"])
	if err != nil {
		scale = -1
	}
	return decimal(declaredPrecision(params["precision"]), scale, func(v any) (any, error) {
		m := v.(protoreflect.Message)
		digits := m.Get(m.Descriptor().Fields().ByName("value")).Bytes()
		return connect.Decimal{Unscaled: connect.FromTwosComplement(digits), Scale: int32(number(m, "scale"))}, nil
	})
}
