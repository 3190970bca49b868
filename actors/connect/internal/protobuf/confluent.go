package protobuf

import (
	"fmt"
	"math/big"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/protomessage"
)

// annotated returns the schema that confluent.field_meta gives the values of a field, or nil.
func annotated(f protoreflect.FieldDescriptor) *connect.Schema {
	params := protomessage.FieldParams(f)
	if scale, err := strconv.Atoi(params["scale"]); err == nil && protomessage.IsDecimal(f.Message()) &&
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
	} else {
		unscaled.QuoRem(unscaled, power, rest)
		if rest.Sign() != 0 {
			return nil, fmt.Errorf("a decimal has %d decimal places, and its field %d", scale, want)
		}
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
