package parquet

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/actors/connect"
)

// decimalDigits is the precision of decimals, of which Connect knows the scale alone: as many as readers have room for.
const decimalDigits = 38

// ordered is a group whose fields stay in the order of the schema; parquet.Group sorts them by name.
type ordered struct {
	parquet.Group
	places map[string]int // of the fields
}

func (o ordered) Fields() []parquet.Field {
	fields := make([]parquet.Field, len(o.places))
	for _, f := range o.Group.Fields() {
		fields[o.places[f.Name()]] = f
	}
	return fields
}

// depth is how many groups the deepest column of a schema is in.
func depth(s *connect.Schema) (n int) {
	switch s.Type {
	case connect.TypeStruct:
		for _, f := range s.Fields {
			n = max(n, depth(f.Schema))
		}
		return 1 + n
	case connect.TypeArray:
		return 2 + depth(s.Element)
	case connect.TypeMap:
		return 2 + max(depth(s.Key), depth(s.Element))
	}
	return 0
}

// nodeOf is what Parquet calls a schema.
func nodeOf(s *connect.Schema, table bool) (parquet.Node, error) {
	node, err := requiredNode(s, table)
	if err == nil && s.Optional {
		node = parquet.Optional(node)
	}
	return node, err
}

// requiredNode has the field ID and the column types of Iceberg if table is set.
func requiredNode(s *connect.Schema, table bool) (parquet.Node, error) {
	node, err := bareNode(s, table)
	if err == nil && table && FieldID(s) != 0 {
		node = parquet.FieldID(node, FieldID(s))
	}
	return node, err
}

func bareNode(s *connect.Schema, table bool) (parquet.Node, error) {
	switch s.Type {
	case connect.TypeStruct:
		if len(s.Fields) == 0 {
			return nil, errors.New("Parquet does not support structs without fields")
		}
		g := ordered{parquet.Group{}, map[string]int{}}
		for i, f := range s.Fields {
			if g.Group[f.Name] != nil {
				return nil, fmt.Errorf("duplicate field name %s", f.Name)
			}
			node, err := nodeOf(f.Schema, table)
			if err != nil {
				return nil, fmt.Errorf("the field %s: %w", f.Name, err)
			}
			g.Group[f.Name], g.places[f.Name] = node, i
		}
		return g, nil
	case connect.TypeArray:
		element, err := nodeOf(s.Element, table)
		if err != nil {
			return nil, err
		}
		return parquet.List(element), nil
	case connect.TypeMap:
		key, err := requiredNode(s.Key, table)
		if err != nil {
			return nil, err
		}
		element, err := nodeOf(s.Element, table)
		if err != nil {
			return nil, err
		}
		return parquet.Map(key, element), nil
	}
	if t, named := logicalTypes[s.Name]; named && t != s.Type {
		return nil, fmt.Errorf("%s is of type %s, not %s", s.Name, t, s.Type)
	}
	if _, err := scaleOf(s); s.Name == connect.DecimalName && err != nil {
		return nil, err
	}
	if table {
		return tableLeaf(s), nil
	}
	return leaf(s), nil
}

// logicalTypes are what schemas with these names have to be.
var logicalTypes = map[string]connect.Type{
	connect.DecimalName: connect.TypeBytes, connect.DateName: connect.TypeInt32, connect.TimeName: connect.TypeInt32, connect.TimestampName: connect.TypeInt64,
}

func scaleOf(s *connect.Schema) (int, error) {
	scale, err := strconv.Atoi(s.Parameters["scale"])
	if err != nil || scale < -connect.ScaleMax || scale > connect.ScaleMax {
		return 0, fmt.Errorf("%q is not a valid decimal scale", s.Parameters["scale"])
	}
	return scale, nil
}

// rescaled are the digits of a decimal in a column, which has one scale for all. A number of JSON has that of its text.
func rescaled(s *connect.Schema, d connect.Decimal) (*big.Int, error) {
	scale, _ := scaleOf(s)
	shift := int64(scale) - int64(d.Scale)
	if shift == 0 || d.Unscaled == nil {
		return d.Unscaled, nil
	}
	if zeros := max(shift, -shift); zeros <= decimalDigits {
		n, rest := new(big.Int).Exp(big.NewInt(10), big.NewInt(zeros), nil), new(big.Int)
		if shift > 0 {
			return n.Mul(d.Unscaled, n), nil
		}
		if n.QuoRem(d.Unscaled, n, rest); rest.Sign() == 0 {
			return n, nil
		}
	}
	return nil, fmt.Errorf("%s does not fit a column with %d decimal places", connect.TextOf(d), scale)
}

// precisionOf is decimalDigits, unless the schema declares more. Avro converters declare 64 when they know none.
func precisionOf(s *connect.Schema) int {
	const unknown, arrowMax = 64, 76
	scale, _ := scaleOf(s)
	declared, _ := strconv.Atoi(s.Parameters["connect.decimal.precision"])
	if declared == unknown {
		declared = 0
	}
	return max(decimalDigits, scale, min(declared, arrowMax))
}

func leaf(s *connect.Schema) parquet.Node {
	switch s.Name {
	case connect.DecimalName:
		scale, _ := scaleOf(s)
		return parquet.Encoded(parquet.Decimal(scale, precisionOf(s), parquet.ByteArrayType), &parquet.Plain) // for DuckDB
	case connect.DateName:
		return parquet.Date()
	case connect.TimeName:
		return parquet.Time(parquet.Millisecond)
	case connect.TimestampName:
		return parquet.Timestamp(parquet.Millisecond)
	}
	return map[connect.Type]parquet.Node{
		connect.TypeInt8: parquet.Int(8), connect.TypeInt16: parquet.Int(16), connect.TypeInt32: parquet.Int(32), connect.TypeInt64: parquet.Int(64),
		connect.TypeFloat32: parquet.Leaf(parquet.FloatType), connect.TypeFloat64: parquet.Leaf(parquet.DoubleType), connect.TypeBoolean: parquet.Leaf(parquet.BooleanType),
		connect.TypeString: parquet.String(), connect.TypeBytes: parquet.Leaf(parquet.ByteArrayType),
	}[s.Type]
}

// cell is a value in a column. shred handles strings and int64.
func cell(s *connect.Schema, v any) (parquet.Value, error) {
	switch v := v.(type) {
	case int8:
		return parquet.Int32Value(int32(v)), nil
	case int16:
		return parquet.Int32Value(int32(v)), nil
	case int32:
		return parquet.Int32Value(v), nil
	case float32:
		return parquet.FloatValue(v), nil
	case float64:
		return parquet.DoubleValue(v), nil
	case bool:
		return parquet.BooleanValue(v), nil
	case []byte:
		return parquet.ByteArrayValue(v), nil
	case connect.Decimal:
		n, err := rescaled(s, v)
		if n != nil && !n.IsInt64() && len(new(big.Int).Abs(n).String()) > precisionOf(s) {
			err = fmt.Errorf("the decimal has more than the %d digits of its Parquet column", precisionOf(s))
		}
		return parquet.ByteArrayValue(connect.TwosComplement(n)), err
	case time.Time:
		switch s.Name {
		case connect.DateName:
			return parquet.Int32Value(int32(v.Unix() / 86400)), nil
		case connect.TimeName:
			return parquet.Int32Value(int32(v.UnixMilli())), nil
		}
		return parquet.Int64Value(v.UnixMilli()), nil
	}
	return parquet.Value{}, fmt.Errorf("%T is not a valid %s", v, s.Type)
}
