package postgres

import (
	"crypto/md5"
	"math"
	"reflect"
	"strings"
	"uuid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// typeParameters tell the type of a column, with its length and scale as JDBC has them. Source: TypeInfoCache of pgjdbc.
func typeParameters(dataType string, c column) map[string]string {
	length, scale := math.MaxInt32, 0
	base := strings.TrimPrefix(dataType, "_")
	seconds, digits := 7, 6 // a point and six digits
	if c.modifier >= 0 {
		seconds, digits = int(c.modifier)+1, int(c.modifier)
	}
	if c.modifier == 0 {
		seconds = 0
	}
	fixed := map[string][2]int{
		"bool": {1, 0}, "int2": {5, 0}, "int4": {10, 0}, "oid": {10, 0}, "int8": {19, 0}, "float4": {8, 8}, "float8": {17, 17}, "date": {13, 0}, "interval": {49, 6},
		"time": {8 + seconds, digits}, "timetz": {14 + seconds, digits}, "timestamp": {22 + seconds, digits}, "timestamptz": {28 + seconds, digits},
	}
	if size, ok := fixed[base]; ok {
		length, scale = size[0], size[1]
	}
	switch {
	case base == "numeric" && c.modifier >= 4:
		length, scale = int((c.modifier-4)>>16), int((c.modifier-4)&0xffff)
	case base == "numeric":
		length = 0
	case (base == "varchar" || base == "bpchar") && c.modifier >= 4:
		length = int(c.modifier) - 4
	case (base == "bit" || base == "varbit") && c.modifier >= 0:
		length = int(c.modifier)
	}
	return debezium.TypeParameters(dataType, c.name, length, scale)
}

// unavailable is what says that a value is not known because it did not change and is stored beside its row: the placeholder in a form that the schema allows.
func unavailable(c debezium.Codec, placeholder string) any {
	switch {
	case c.Schema.Name == debezium.UUIDName:
		sum := md5.Sum([]byte(placeholder))
		sum[6], sum[8] = sum[6]&0x0f|0x30, sum[8]&0x3f|0x80 // version 3, of a name
		return uuid.UUID(sum).String()
	case c.Schema.Name == connect.DecimalName || c.Schema.Name == debezium.BitsName,
		strings.HasSuffix(c.Schema.Name, "Vector"):
		return c.Absent
	}
	switch c.Schema.Type {
	case connect.TypeString:
		return placeholder
	case connect.TypeBytes:
		return []byte(placeholder)
	case connect.TypeMap:
		return map[string]any{placeholder: placeholder}
	case connect.TypeArray:
		return unavailableList(c.Schema.Element, placeholder)
	}
	return c.Absent
}

// mistakable reports whether a schema has no room for the placeholder.
func mistakable(c debezium.Codec) bool {
	return reflect.DeepEqual(unavailable(c, "a"), unavailable(c, "b"))
}

func unavailableList(element *connect.Schema, placeholder string) any {
	out := []any{}
	for i := range len(placeholder) {
		switch element.Type {
		case connect.TypeInt16:
			out = append(out, int16(placeholder[i]))
		case connect.TypeInt32:
			out = append(out, int32(placeholder[i]))
		case connect.TypeInt64:
			out = append(out, int64(placeholder[i]))
		default:
			return []any{unavailable(debezium.Codec{Schema: element}, placeholder)}
		}
	}
	return out
}
