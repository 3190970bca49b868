package protobuf

import (
	"fmt"
	"math/big"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Confluent's converter describes what Protobuf has no type for in the option confluent.field_meta.
// Source: confluent/meta.proto, ProtobufData.
const (
	metaNumber, paramsNumber protowire.Number = 1088, 2

	decimalName = "confluent.type.Decimal"
)

// fieldParams returns the map params of a field's confluent.field_meta.
func fieldParams(f protoreflect.FieldDescriptor) map[string]string {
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

// isDecimal checks the fields too, because a reference may define another message with the name.
func isDecimal(m protoreflect.MessageDescriptor) bool {
	has := func(name protoreflect.Name, kind protoreflect.Kind) bool {
		f := m.Fields().ByName(name)
		return f != nil && f.Kind() == kind && !f.IsList()
	}
	return m != nil && m.FullName() == decimalName && has("value", protoreflect.BytesKind) &&
		has("precision", protoreflect.Uint32Kind) && has("scale", protoreflect.Int32Kind)
}

// annotated returns the schema that confluent.field_meta gives the values of a field, or nil.
func annotated(f protoreflect.FieldDescriptor) *connect.Schema {
	params := fieldParams(f)
	if scale, err := strconv.Atoi(params["scale"]); err == nil && isDecimal(f.Message()) &&
		-connect.ScaleMax <= scale && scale <= connect.ScaleMax {
		parameters := map[string]string{"scale": strconv.Itoa(scale)}
		if precision, ok := params["precision"]; ok {
			parameters["connect.decimal.precision"] = precision
		}
		return &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1, Parameters: parameters}
	}
	if scalars[f.Kind()] != connect.Int32Schema {
		return nil
	}
	return map[string]*connect.Schema{"int8": connect.Int8Schema, "int16": connect.Int16Schema}[params["connect.type"]]
}

// readDecimal returns a confluent.type.Decimal with the scale of s.
func readDecimal(s *connect.Schema, m protoreflect.Message) (any, error) {
	fields := m.Descriptor().Fields()
	unscaled, scale := new(big.Int), m.Get(fields.ByName("scale")).Int()
	if b := m.Get(fields.ByName("value")).Bytes(); len(b) > 0 {
		unscaled = connect.FromTwosComplement(b)
	}
	want, err := strconv.ParseInt(s.Parameters["scale"], 10, 32)
	if err != nil || max(scale, -scale) > connect.ScaleMax {
		return nil, fmt.Errorf("the decimal scale %d is out of range", scale)
	}
	power, rest := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(want-scale, scale-want)), nil), new(big.Int)
	if want >= scale {
		unscaled.Mul(unscaled, power)
	} else if unscaled.QuoRem(unscaled, power, rest); rest.Sign() != 0 {
		return nil, fmt.Errorf("a decimal has %d decimal places, and its field %d", scale, want)
	}
	return connect.Decimal{Unscaled: unscaled, Scale: int32(want)}, nil
}

// decimalFields returns the fields of the confluent.type.Decimal for d.
func decimalFields(d connect.Decimal) map[string]any {
	digits := len(new(big.Int).Abs(d.Unscaled).String())
	return map[string]any{"value": connect.TwosComplement(d.Unscaled), "precision": int64(digits), "scale": d.Scale}
}

// narrow returns n as the integer type of s.
func narrow(s *connect.Schema, n int32) (any, error) {
	switch {
	case s.Type == connect.TypeInt32:
		return n, nil
	case s.Type == connect.TypeInt16 && n == int32(int16(n)):
		return int16(n), nil
	case s.Type == connect.TypeInt8 && n == int32(int8(n)):
		return int8(n), nil
	}
	return nil, misfit(n, s.Type)
}
