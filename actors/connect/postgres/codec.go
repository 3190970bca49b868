package postgres

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Names of schemas, which tell readers what a value means. Source: io.debezium.data.
const (
	xmlName      = "io.debezium.data.Xml"
	ltreeName    = "io.debezium.data.Ltree"
	tsvectorName = "io.debezium.data.Tsvector"
)

// plain are the types that are the same whatever the settings say.
var plain = map[string]debezium.Codec{
	"bool":   debezium.NewCodec(connect.BooleanSchema, func(s string) (any, error) { return s == "t" || s == "true", nil }, false),
	"int2":   debezium.Int16,
	"int4":   debezium.Int32,
	"int8":   debezium.Int64,
	"oid":    debezium.Int64,
	"float4": debezium.Float32,
	"float8": debezium.Float64,

	"text": debezium.Text, "varchar": debezium.Text, "bpchar": debezium.Text, "name": debezium.Text, "char": debezium.Text, "citext": debezium.Text,
	"inet": debezium.Text, "cidr": debezium.Text, "macaddr": debezium.Text, "macaddr8": debezium.Text,
	"int4range": debezium.Text, "int8range": debezium.Text, "numrange": debezium.Text, "tsrange": debezium.Text, "tstzrange": debezium.Text, "daterange": debezium.Text,

	"json":     debezium.JSON,
	"jsonb":    debezium.JSON,
	"xml":      debezium.NamedText(xmlName),
	"uuid":     debezium.UUID,
	"ltree":    debezium.NamedText(ltreeName),
	"tsvector": debezium.NamedText(tsvectorName),
}

// money reads what the server writes with lc_monetary=C: -$1,234.50. Stored is a whole number of the smallest unit, so the point is in the wrong place where the
// database has another number of digits behind it than two: that is point. digits is the scale of the schema.
func money(mode string, digits, point int) debezium.Codec {
	c := debezium.Numeric(mode, 1, digits)
	if mode == "precise" {
		c.Schema.Parameters = map[string]string{"scale": strconv.Itoa(digits)}
	}
	inner := c.Parse
	c.Parse = func(s string) (any, error) {
		d, err := connect.ParseDecimal(strings.NewReplacer("$", "", ",", "").Replace(s), 2)
		if err != nil {
			return nil, err
		}
		d.Scale = int32(point)
		return inner(d.String())
	}
	return c
}

// enumerated has the values that are allowed.
func enumerated(labels []string) debezium.Codec {
	schema := debezium.Labelled(debezium.EnumName, labels).Schema
	known := map[string]bool{}
	for _, label := range labels {
		known[label] = true
	}
	return debezium.NewCodec(schema, func(s string) (any, error) {
		if !known[s] {
			return nil, debezium.ErrOutdated
		}
		return s, nil
	}, "")

}
