package convert

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

var jsonPlugin = connect.ConverterPlugin{
	Class: "org.apache.kafka.connect.json.JsonConverter",
	Doc:   "JSON, by default in an envelope with the schema.",
	Settings: connect.Settings{
		{Name: "schemas.enable", Type: connect.Boolean, Default: "true", Importance: connect.High, Doc: "Include the schema in each value."},
		{Name: "schemas.cache.size", Type: connect.Int, Default: "1000", Valid: connect.AtLeast(0), Importance: connect.High, Doc: "Maximum number of cached schemas."},
		{Name: "decimal.format", Type: connect.Text, Default: "BASE64", Valid: decimalFormat, Importance: connect.Low,
			Doc: "Output format of decimals: BASE64 (bytes) or NUMERIC (a JSON number). Both are accepted as input."},
		{Name: "replace.null.with.default", Type: connect.Boolean, Default: "true", Importance: connect.Low, Doc: "Replace null with the schema's default value."},
		{Name: "replace.missing.with.default", Type: connect.Boolean, Default: "false", Importance: connect.Low,
			Doc: "With replace.null.with.default=false, still use the default for missing and for required fields."},
		{Name: "fail.on.undeclared.data", Type: connect.Boolean, Default: "false", Importance: connect.Low,
			Doc: "Refuse fields that the schema does not declare, and data after the envelope."},
		{Name: "schema.content", Type: connect.Text, Importance: connect.High,
			Doc: "JSON schema for all input, which then has no envelope. Requires schemas.enable. See KIP-1054."},
	},
	New: func(config connect.Config, _ bool) (connect.Converter, error) { return newJSON(config) },
}

func decimalFormat(value string) error {
	return connect.OneOf("BASE64", "NUMERIC")(strings.ToUpper(value))
}

// jsonConverter belongs to one goroutine.
type jsonConverter struct {
	jsonWriter
	jsonReader
}

func newJSON(config connect.Config) (*jsonConverter, error) {
	schemas, defaults, size := config.Bool("schemas.enable"), config.Bool("replace.null.with.default"), int(config.Int("schemas.cache.size"))
	c := &jsonConverter{
		jsonWriter{schemas: schemas, defaults: defaults, numeric: strings.EqualFold(config.Text("decimal.format"), "NUMERIC"), known: newCache[*connect.Schema, []byte](size)},
		jsonReader{schemas: schemas, defaults: defaults, known: newCache[string, *connect.Schema](size)},
	}
	c.fillsRequired = config.Bool("replace.missing.with.default")
	c.fillsMissing, c.strict = c.fillsRequired, config.Bool("fail.on.undeclared.data")
	if content := config.Text("schema.content"); content != "" && schemas {
		var err error
		c.room = roomFor(len(content))
		if c.fixed, err = c.jsonReader.schema([]byte(content)); err != nil {
			return nil, fmt.Errorf("schema.content: %w", err)
		}
	}
	return c, nil
}

// cache remembers up to max values, and forgets all when there are more: who has so many schemas makes new ones all the time.
type cache[K comparable, V any] struct {
	max int
	m   map[K]V
}

func newCache[K comparable, V any](max int) cache[K, V] { return cache[K, V]{max, map[K]V{}} }

func (c *cache[K, V]) put(k K, v V) {
	if len(c.m) >= c.max {
		clear(c.m)
	}
	if c.max > 0 {
		c.m[k] = v
	}
}

// PlainJSON is JsonConverter without schemas, for connectors that speak JSON themselves. It belongs to one goroutine.
func PlainJSON() connect.Converter {
	c, _ := newJSON(connect.Config{"decimal.format": "NUMERIC", "replace.missing.with.default": "true"}) // is valid
	return c
}
