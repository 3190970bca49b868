package columns

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// unknownFields collects the fields of a message that its schema does not declare, such as those that a newer producer
// has added.
type unknownFields struct {
	err error // a field is not of its declared type, so the payload is invalid
}

// partialOf returns the error for a message that has such fields.
func partialOf(m protoreflect.Message) error {
	var u unknownFields
	rest := u.message(m)
	if u.err != nil {
		return u.err
	}
	text, err := json.Marshal(rest)
	if err != nil {
		return err
	}
	return &Partial{string(text), errors.New("the message has fields that its schema does not declare")}
}

// message returns an object or nil. Each unknown field is a list under its number, with a number for each integer on
// the wire and base64 for other data.
func (u *unknownFields) message(m protoreflect.Message) any {
	rest := map[string]any{}
	for b := []byte(m.GetUnknown()); len(b) > 0; {
		number, kind, tagSize := protowire.ConsumeTag(b)
		_, _, size := protowire.ConsumeField(b)
		if size < 0 || m.Descriptor().Fields().ByNumber(number) != nil {
			u.err = fmt.Errorf("field %d of a %s does not have its declared type", number, m.Descriptor().FullName())
			return nil
		}
		key := strconv.Itoa(int(number))
		earlier, _ := rest[key].([]any)
		rest[key], b = append(earlier, wireValue(kind, b[tagSize:size])), b[size:]
	}
	for f, v := range m.Range {
		if part := u.field(f, v); part != nil {
			rest[string(f.Name())] = part
		}
	}
	if len(rest) == 0 {
		return nil
	}
	return rest
}

func (u *unknownFields) field(f protoreflect.FieldDescriptor, v protoreflect.Value) (rest any) {
	switch {
	case f.IsMap() && f.MapValue().Message() != nil:
		entries := map[string]any{}
		for key, value := range v.Map().Range {
			if part := u.message(value.Message()); part != nil {
				entries[key.String()], rest = part, entries
			}
		}
	case f.IsMap() || f.Message() == nil:
	case f.IsList():
		elements := make([]any, v.List().Len())
		for i := range elements {
			elements[i] = u.message(v.List().Get(i).Message())
			if elements[i] != nil {
				rest = elements
			}
		}
	default:
		return u.message(v.Message())
	}
	return rest
}

func wireValue(kind protowire.Type, b []byte) any {
	switch kind {
	case protowire.VarintType:
		n, _ := protowire.ConsumeVarint(b)
		return n
	case protowire.BytesType:
		b, _ = protowire.ConsumeBytes(b)
	}
	return b
}
