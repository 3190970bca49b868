package postgres

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// vectors are the dense types of pgvector.
var vectors = map[string]debezium.Codec{
	"vector":  vector("io.debezium.data.DoubleVector", debezium.Float64),
	"halfvec": vector("io.debezium.data.FloatVector", debezium.Float32),
}

// vector reads [1,2.5].
func vector(name string, element debezium.Codec) debezium.Codec {
	schema := debezium.Named(connect.TypeArray, name)
	schema.Element = element.Schema
	parse := list(element).Parse
	return debezium.NewCodec(schema, func(text string) (any, error) {
		return parse("{" + strings.Trim(text, "[]") + "}")
	}, []any{})
}
