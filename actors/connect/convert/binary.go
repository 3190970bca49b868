package convert

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/troupe-broker/troupe/actors/connect"
)

// binaryPlugin makes converters for values of one type in a fixed or free form, which write no schema.
func binaryPlugin(class, doc string, schema *connect.Schema, write func(any) ([]byte, bool), read func([]byte) (any, bool)) connect.ConverterPlugin {
	c := &binaryConverter{schema.OrNull(), write, read}
	return connect.ConverterPlugin{
		Class: "org.apache.kafka.connect.converters." + class,
		Doc:   doc,
		New:   func(connect.Config, bool) (connect.Converter, error) { return c, nil },
	}
}

type binaryConverter struct {
	schema *connect.Schema
	write  func(any) ([]byte, bool)
	read   func([]byte) (any, bool)
}

func (c *binaryConverter) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Schema != nil && d.Schema.Type != c.schema.Type {
		return nil, fmt.Errorf("a value of type %s cannot be written as %s", d.Schema.Type, c.schema.Type)
	}
	if d.Value == nil {
		return nil, nil
	}
	b, ok := c.write(d.Value)
	if !ok {
		return nil, fmt.Errorf("a Go value of type %T cannot be written as %s", d.Value, c.schema.Type)
	}
	return b, nil
}

func (c *binaryConverter) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{Schema: c.schema}, nil
	}
	v, ok := c.read(b)
	if !ok {
		return connect.Data{}, fmt.Errorf("%d bytes are not a valid %s: %.20x", len(b), c.schema.Type, b)
	}
	return connect.Data{Schema: c.schema, Value: v}, nil
}

var bytesPlugin = binaryPlugin("ByteArrayConverter", "Raw bytes.", connect.BytesSchema,
	func(v any) ([]byte, bool) { b, ok := v.([]byte); return b, ok },
	func(b []byte) (any, bool) { return b, true })

var booleanPlugin = binaryPlugin("BooleanConverter", "One byte: 1 or 0.", connect.BooleanSchema,
	func(v any) ([]byte, bool) {
		switch v {
		case true:
			return []byte{1}, true
		case false:
			return []byte{0}, true
		}
		return nil, false
	},
	func(b []byte) (any, bool) { return len(b) == 1 && b[0] == 1, len(b) == 1 && b[0] <= 1 })

var shortPlugin = binaryPlugin("ShortConverter", "A 2-byte big-endian integer.", connect.Int16Schema,
	func(v any) ([]byte, bool) {
		n, ok := integer(v)
		return binary.BigEndian.AppendUint16(nil, uint16(n)), ok && n == int64(int16(n))
	},
	func(b []byte) (any, bool) {
		if len(b) != 2 {
			return nil, false
		}
		return int16(binary.BigEndian.Uint16(b)), true
	})

var integerPlugin = binaryPlugin("IntegerConverter", "A 4-byte big-endian integer.", connect.Int32Schema,
	func(v any) ([]byte, bool) {
		n, ok := integer(v)
		return binary.BigEndian.AppendUint32(nil, uint32(n)), ok && n == int64(int32(n))
	},
	func(b []byte) (any, bool) {
		if len(b) != 4 {
			return nil, false
		}
		return int32(binary.BigEndian.Uint32(b)), true
	})

var longPlugin = binaryPlugin("LongConverter", "An 8-byte big-endian integer.", connect.Int64Schema,
	func(v any) ([]byte, bool) {
		n, ok := integer(v)
		return binary.BigEndian.AppendUint64(nil, uint64(n)), ok
	},
	func(b []byte) (any, bool) {
		if len(b) != 8 {
			return nil, false
		}
		return int64(binary.BigEndian.Uint64(b)), true
	})

var floatPlugin = binaryPlugin("FloatConverter", "A 4-byte big-endian IEEE 754 number.", connect.Float32Schema,
	func(v any) ([]byte, bool) {
		if f, ok := v.(float64); ok { // without a schema
			v = float32(f)
		}
		f, ok := v.(float32)
		return binary.BigEndian.AppendUint32(nil, math.Float32bits(f)), ok
	},
	func(b []byte) (any, bool) {
		if len(b) != 4 {
			return nil, false
		}
		return math.Float32frombits(binary.BigEndian.Uint32(b)), true
	})

var doublePlugin = binaryPlugin("DoubleConverter", "An 8-byte big-endian IEEE 754 number.", connect.Float64Schema,
	func(v any) ([]byte, bool) {
		f, ok := v.(float64)
		return binary.BigEndian.AppendUint64(nil, math.Float64bits(f)), ok
	},
	func(b []byte) (any, bool) {
		if len(b) != 8 {
			return nil, false
		}
		return math.Float64frombits(binary.BigEndian.Uint64(b)), true
	})

// integer is a whole number of any size; without a schema all are int64.
func integer(v any) (int64, bool) {
	switch v := v.(type) {
	case int64:
		return v, true
	case int32:
		return int64(v), true
	case int16:
		return int64(v), true
	case int8:
		return int64(v), true
	}
	return 0, false
}
