package protobuf

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/protomessage"
)

// Append adds a value to b as a message. The same value always has the same bytes, as keys must.
func Append(b []byte, message protoreflect.MessageDescriptor, value any) ([]byte, error) {
	return Changes(nil).Append(b, message, value)
}

// Append is the function Append, and reports what it changes.
func (c Changes) Append(b []byte, message protoreflect.MessageDescriptor, value any) ([]byte, error) {
	m := dynamicpb.NewMessage(message)
	if err := c.writeMessage(m, value); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(b, m)
}

func (c Changes) writeMessage(m protoreflect.Message, value any) error {
	d := m.Descriptor()
	if protomessage.IsWrapper(d) {
		return c.writeField(m, "value", value)
	}
	if text, ok := value.(string); ok && d.FullName() == timestampName {
		var err error
		if value, err = time.Parse(time.RFC3339Nano, text); err != nil {
			return err
		}
	}
	if t, ok := value.(time.Time); ok && d.FullName() == timestampName {
		value = map[string]any{"seconds": t.Unix(), "nanos": int32(t.Nanosecond())}
	}
	if number, ok := value.(connect.Decimal); ok && protomessage.IsDecimal(d) {
		value = decimalFields(number)
	}
	switch v := value.(type) {
	case *connect.Struct:
		for i, field := range v.Schema.Fields {
			if err := c.writeField(m, field.Name, v.Values[i]); err != nil {
				return err
			}
		}
	case map[string]any:
		for _, name := range connect.SortedKeys(v) {
			if err := c.writeField(m, name, v[name]); err != nil {
				return err
			}
		}
	default:
		return misfit(value, d.FullName())
	}
	return nil
}

func (c Changes) writeField(m protoreflect.Message, name string, value any) (err error) {
	fields := m.Descriptor().Fields()
	f := fields.ByName(protoreflect.Name(name))
	if f == nil {
		f = fields.ByJSONName(name)
	}
	switch {
	case value == nil:
	case f == nil:
		err = fmt.Errorf("%s has no such field; drop it with the ReplaceField transform", m.Descriptor().FullName())
	case f.ContainingOneof() != nil && m.WhichOneof(f.ContainingOneof()) != nil:
		err = fmt.Errorf("shares a oneof with %s, which is also set", m.WhichOneof(f.ContainingOneof()).Name())
	case f.IsList():
		err = c.writeList(m.Mutable(f).List(), f, value)
	case f.IsMap():
		switch v := value.(type) {
		case map[string]any:
			err = writeMap(c, m.Mutable(f).Map(), f, v)
		case map[any]any:
			err = writeMap(c, m.Mutable(f).Map(), f, v)
		default:
			err = misfit(value, "map")
		}
	default:
		var v protoreflect.Value
		if v, err = c.single(f, m.NewField(f), value); err == nil {
			m.Set(f, v)
		}
	}
	if err != nil {
		return fmt.Errorf("field %s: %w", name, err)
	}
	return nil
}

func (c Changes) writeList(to protoreflect.List, f protoreflect.FieldDescriptor, value any) error {
	all, ok := value.([]any)
	if !ok {
		return misfit(value, "list")
	}
	for _, element := range all {
		v, err := c.single(f, to.NewElement(), element)
		if err != nil {
			return err
		}
		to.Append(v)
	}
	return nil
}

func writeMap[K comparable](c Changes, to protoreflect.Map, f protoreflect.FieldDescriptor, all map[K]any) error {
	for key, element := range all {
		k, err := c.single(f.MapKey(), f.MapKey().Default(), key)
		if err != nil {
			return err
		}
		v, err := c.single(f.MapValue(), to.NewValue(), element)
		if err != nil {
			return err
		}
		to.Set(k.MapKey(), v)
	}
	return nil
}

// single is one value of a field, of the kind that empty is.
func (c Changes) single(f protoreflect.FieldDescriptor, empty protoreflect.Value, value any,
) (protoreflect.Value, error) {
	if value == nil {
		return empty, errors.New("lists and maps cannot contain null")
	}
	var out any
	var ok bool
	n, isWhole := whole(value)
	switch empty.Interface().(type) {
	case protoreflect.Message:
		return empty, c.writeMessage(empty.Message(), value)
	case protoreflect.EnumNumber:
		name, _ := value.(string)
		if known := f.Enum().Values().ByName(protoreflect.Name(name)); known != nil {
			n, isWhole = int64(known.Number()), true
		}
		out, ok = protoreflect.EnumNumber(n), isWhole && n == int64(int32(n))
	case int32:
		out, ok = int32(n), isWhole && n == int64(int32(n))
	case uint32:
		out, ok = uint32(n), isWhole && n == int64(uint32(n))
	case int64:
		out, ok = n, isWhole
	case uint64:
		out, ok = uint64(n), isWhole
		if large, err := strconv.ParseUint(connect.TextOf(value), 10, 64); !isWhole && err == nil {
			out, ok = large, true
		}
		c.note(isWhole && n < 0, Wrapped, f)
	case float32:
		x, is := floating(value)
		out, ok = float32(x), is && math.IsInf(x, 0) == math.IsInf(float64(float32(x)), 0)
		c.note(ok && isRounded(value, float64(float32(x)), 32), Rounded, f)
	case float64:
		x, is := floating(value)
		out, ok = x, is
		c.note(ok && isRounded(value, x, 64), Rounded, f)
	case bool:
		out, ok = value.(bool)
	case []byte:
		out, ok = value.([]byte)
	case string:
		if d, is := value.(connect.Decimal); is {
			value = d.String()
		}
		out, ok = value.(string)
	}
	if !ok {
		return empty, misfit(value, f.Kind())
	}
	return protoreflect.ValueOf(out), nil
}

// whole takes texts too, which is what JSON has for the keys of maps and for large numbers.
func whole(value any) (int64, bool) {
	switch v := value.(type) {
	case int8:
		return int64(v), true
	case int16:
		return int64(v), true
	case int32:
		return int64(v), true
	case int64:
		return v, true
	case string:
		n, err := strconv.ParseInt(v, 10, 64)
		return n, err == nil
	case connect.Decimal:
		return whole(v.String())
	}
	return 0, false
}

func floating(value any) (float64, bool) {
	switch v := value.(type) {
	case float32:
		return float64(v), true
	case float64:
		return v, true
	case connect.Decimal:
		x, err := strconv.ParseFloat(v.String(), 64)
		return x, err == nil
	}
	n, ok := whole(value)
	return float64(n), ok
}

func misfit(value, kind any) error {
	return fmt.Errorf("%.40s is not a valid %v", connect.TextOf(value), kind)
}
