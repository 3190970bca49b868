package sql

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// native converts the form that Debezium gives a database's special type back, if the column has such a type.
func native(d *dialect, c *storedColumn, s *connect.Schema, value any) (_ any, ok bool, err error) {
	if c.kind != 0 || d == lite {
		return nil, false, nil
	}
	switch v := value.(type) {
	case bool:
		return map[bool]string{false: "0", true: "1"}[v], d == postgres && strings.HasPrefix(c.base, "bit"), nil
	case []byte:
		if s.Name == "io.debezium.data.Bits" && strings.HasPrefix(c.base, "bit") {
			return bitsOf(d, c, v), true, nil
		}
	case int64:
		if s.Name == "io.debezium.time.MicroDuration" && strings.HasPrefix(c.base, "interval") {
			const day = 24 * 60 * 60 * 1_000_000
			if c.scale < 6 && v%int64(math.Pow10(6-c.scale)) != 0 {
				return nil, true, fmt.Errorf("%s would round the value", c.declared)
			}
			return fmt.Sprintf("%+d days %+d microseconds", v/day, v%day), true, nil
		}
	case string:
		var pairs map[string]any
		if c.base == "hstore" && kindOf(s) == documents && json.Unmarshal([]byte(v), &pairs) == nil {
			return hstoreOf(pairs), true, nil
		}
	case map[string]any:
		return hstoreOf(v), c.base == "hstore", nil
	case []any:
		var packed []byte
		for _, element := range v {
			f, _ := element.(float32)
			packed = binary.LittleEndian.AppendUint32(packed, math.Float32bits(f))
		}
		return packed, d == mariadb && c.base == "vector" && s.Element.Type == connect.TypeFloat32, nil
	case *connect.Struct:
		if strings.HasPrefix(s.Name, "io.debezium.data.geometry.") {
			figure, err := figureOf(d, c, v)
			return figure, true, err
		}
	}
	return nil, false, nil
}

// bitsOf takes the lowest byte first.
func bitsOf(d *dialect, c *storedColumn, b []byte) any {
	b = slices.Clone(b)
	slices.Reverse(b)
	if d == mariadb {
		return append([]byte{}, b...)
	}
	digits := strings.TrimLeft(new(big.Int).SetBytes(b).Text(2), "0")
	if c.base == "bit" {
		digits = strings.Repeat("0", max(0, c.size-len(digits))) + digits
	}
	return digits
}

func hstoreOf(pairs map[string]any) string {
	var parts []string
	for _, key := range connect.SortedKeys(pairs) {
		value := "NULL"
		if pairs[key] != nil {
			value = `"` + quotedInLiteral.Replace(connect.TextOf(pairs[key])) + `"`
		}
		parts = append(parts, `"`+quotedInLiteral.Replace(key)+`"=>`+value)
	}
	return strings.Join(parts, ",")
}

// figureOf returns MySQL's internal format, or the text of a type of PostgreSQL or PostGIS.
func figureOf(d *dialect, c *storedColumn, v *connect.Struct) (any, error) {
	wkb, _ := v.Get("wkb").([]byte)
	srid, _ := v.Get("srid").(int32)
	center, _ := v.Get("center").(*connect.Struct)
	switch {
	case d == mariadb:
		return append(binary.LittleEndian.AppendUint32(nil, uint32(srid)), wkb...), nil
	case c.base == "geometry" || c.base == "geography":
		return fmt.Sprintf("SRID=%d;%X", srid, wkb), nil
	case c.base == "point":
		return fmt.Sprintf("(%v,%v)", v.Get("x"), v.Get("y")), nil
	case c.base == "line":
		return fmt.Sprintf("{%v,%v,%v}", v.Get("a"), v.Get("b"), v.Get("c")), nil
	case c.base == "circle" && center != nil:
		return fmt.Sprintf("<(%v,%v),%v>", center.Get("x"), center.Get("y"), v.Get("radius")), nil
	}
	extensions, _ := v.Get("extensions").(map[string]any)
	header := map[string]int{"lseg": 9, "path": 9, "box": 13, "polygon": 13}[c.base]
	if extensions["type"] != c.base || header == 0 || len(wkb) < header+16 || wkb[0] != 1 {
		return nil, errors.New("the geometry is not a " + c.base)
	}
	var points []string
	for b := wkb[header:]; len(b) >= 16; b = b[16:] {
		x, y := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
		points = append(points, fmt.Sprintf("(%v,%v)", math.Float64frombits(x), math.Float64frombits(y)))
	}
	switch {
	case c.base == "box":
		return points[0] + "," + points[len(points)/2], nil
	case c.base == "polygon" || extensions["closed"] == "true": // the first point is repeated
		return "(" + strings.Join(points[:len(points)-1], ",") + ")", nil
	}
	return "[" + strings.Join(points, ",") + "]", nil
}
