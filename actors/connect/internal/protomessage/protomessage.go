// Package protomessage decodes Protobuf messages and recognizes the types that stand for a scalar.
package protomessage

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Unmarshal decodes a message. The library panics at a map entry that repeats its key with another wire type.
func Unmarshal(descriptor protoreflect.MessageDescriptor, b []byte) (m *dynamicpb.Message, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
		if err != nil {
			err = fmt.Errorf("not a valid %s message: %w", descriptor.FullName(), err)
		}
	}()
	m = dynamicpb.NewMessage(descriptor)
	return m, proto.Unmarshal(b, m)
}

// Confluent's converter describes what Protobuf has no type for in the option confluent.field_meta.
// Source: confluent/meta.proto, ProtobufData.
const (
	metaNumber, paramsNumber protowire.Number = 1088, 2

	// DecimalName is the message of decimals.
	DecimalName = "confluent.type.Decimal"
)

// FieldParams returns the map params of a field's confluent.field_meta.
func FieldParams(f protoreflect.FieldDescriptor) map[string]string {
	options, _ := proto.MarshalOptions{AllowPartial: true}.Marshal(f.Options()) // the extension may be unresolved
	params := map[string]string{}
	for _, meta := range occurrences(options, metaNumber) {
		for _, entry := range occurrences(meta, paramsNumber) {
			if keys, values := occurrences(entry, 1), occurrences(entry, 2); keys != nil && values != nil {
				params[string(keys[0])] = string(values[0])
			}
		}
	}
	return params
}

// occurrences returns the contents of a length-delimited field of a message.
func occurrences(message []byte, want protowire.Number) (all [][]byte) {
	for len(message) > 0 {
		number, wire, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		if _, _, tag := protowire.ConsumeTag(message); number == want && wire == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(message[tag:])
			all = append(all, content)
		}
		message = message[size:]
	}
	return all
}

// IsDecimal checks the fields too, because a reference may define another message with the name.
func IsDecimal(m protoreflect.MessageDescriptor) bool {
	has := func(name protoreflect.Name, kind protoreflect.Kind) bool {
		f := m.Fields().ByName(name)
		return f != nil && f.Kind() == kind && !f.IsList()
	}
	return m != nil && m.FullName() == DecimalName && has("value", protoreflect.BytesKind) &&
		has("precision", protoreflect.Uint32Kind) && has("scale", protoreflect.Int32Kind)
}

// IsWrapper reports whether a message is only there to let its one field be null.
func IsWrapper(m protoreflect.MessageDescriptor) bool {
	f := m.Fields() // a registered schema can declare its own type with that name
	return m.ParentFile().Path() == "google/protobuf/wrappers.proto" && f.Len() == 1 &&
		f.Get(0).Message() == nil && !f.Get(0).IsList()
}
