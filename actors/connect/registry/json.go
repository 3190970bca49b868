package registry

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/jsonschema"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const (
	nonRequired = "use.optional.for.nonrequired"
	undeclared  = "preserve.additional.properties"
)

// JSONSchema is the converter.
var JSONSchema = connect.ConverterPlugin{
	Class: "io.confluent.connect.json.JsonSchemaConverter",
	Doc:   "JSON, with JSON Schemas in a schema registry.",
	Settings: append(connect.Settings{
		urlSetting, registerSetting, keepNullsSetting, normalizeSetting,
		{Name: "use.latest.version", Type: connect.Boolean, Default: "false",
			Doc: "With auto.register.schemas=false, write with the subject's latest schema and validate against it."},
		{Name: "json.fail.invalid.schema", Type: connect.Boolean, Default: "false",
			Doc: "Validate each value against its schema, when reading and writing."},
		{Name: "decimal.format", Type: connect.Text, Default: "BASE64", Importance: connect.Low,
			Valid: func(value string) error { return connect.OneOf("BASE64", "NUMERIC")(strings.ToUpper(value)) },
			Doc:   "Output format of decimals: BASE64 (bytes) or NUMERIC (a JSON number). Both are accepted as input."},
		{Name: "object.additional.properties", Type: connect.Boolean, Default: "true",
			Doc: "Whether the schemas written for structs allow additional properties."},
		{Name: nonRequired, Type: connect.Boolean,
			Doc: "Read properties that are not required as optional. Default: unless a converter wrote them."},
		{Name: undeclared, Type: connect.Boolean, Valid: onlyFalse,
			Doc: "Set to false to drop properties that the schema does not declare. By default they are an error."},
		strategySetting("key.subject.name.strategy"), strategySetting("value.subject.name.strategy"),
	}, login...),
	Keys: jsonKeys,
	New:  newJSON,
}

func onlyFalse(value string) error {
	if strings.EqualFold(strings.TrimSpace(value), "true") {
		return errors.New("true is not supported: declare the properties in the schema")
	}
	return nil
}

// jsonConverter belongs to one goroutine.
type jsonConverter struct {
	client
	writer              *jsonschema.Writer
	options             jsonschema.ReadOptions
	useLatest, validate bool
	written             map[writing]jsonTarget
	newest              map[string]jsonTarget // by subject
	read                map[reference]jsonSource
	log                 *slog.Logger
}

// WarnTo implements connect.Warner.
func (c *jsonConverter) WarnTo(log *slog.Logger) { c.log = log }

// jsonTarget is a schema to write with. validator is nil if values are not validated.
type jsonTarget struct {
	id        int32
	validator *schema.Schema
}

type jsonSource struct {
	reader    *jsonschema.Reader
	validator *schema.Schema
}

func newJSON(config connect.Config, isKey bool) (connect.Converter, error) {
	client, err := newClient(config, isKey)
	c := &jsonConverter{
		client: client, validate: config.Bool("json.fail.invalid.schema"),
		useLatest: config.Bool("use.latest.version") && !client.register,
		writer: jsonschema.NewWriter(jsonschema.WriteOptions{
			NumericDecimals: strings.EqualFold(config.Text("decimal.format"), "NUMERIC"),
			Closed:          !config.Bool("object.additional.properties"),
			KeepNulls:       config.Bool("ignore.default.for.nullables"),
		}),
		options: jsonschema.ReadOptions{DropUndeclared: config.Text(undeclared) != "" && !config.Bool(undeclared)},
		written: map[writing]jsonTarget{}, newest: map[string]jsonTarget{}, read: map[reference]jsonSource{},
	}
	if config.Bool(nonRequired) {
		c.options.NonRequired = jsonschema.AllOptional
	} else if config.Text(nonRequired) != "" {
		c.options.NonRequired = jsonschema.NoneOptional
	}
	return c, err
}

func (c *jsonConverter) Write(topic string, d connect.Data) (_ []byte, err error) {
	if d.Value == nil {
		return nil, nil
	}
	to, ok := c.written[writing{topic, d.Schema}]
	if !ok {
		if to, err = c.target(topic, d.Schema); err != nil {
			return nil, err
		}
		remember(c.written, writing{topic, d.Schema}, to)
	}
	prefix := frame.Append(nil, to.id)
	b, err := c.writer.Append(prefix, d.Schema, d.Value)
	if err == nil && to.validator != nil {
		err = to.validator.Validate(b[len(prefix):])
	}
	if err != nil {
		return nil, fmt.Errorf("schema id %d: %w", to.id, err)
	}
	return b, nil
}

func (c *jsonConverter) target(topic string, s *connect.Schema) (to jsonTarget, err error) {
	subject, err := c.subject(topic, s, "")
	switch {
	case err != nil:
		return to, err
	case c.useLatest:
		return c.latestTarget(subject)
	case s == nil:
		return to, errors.New("a value without a schema needs auto.register.schemas=false and use.latest.version=true")
	}
	text, err := c.writer.Schema(s)
	if err == nil && c.validate {
		to.validator, err = schema.Parse(schema.JSON, text, nil)
	}
	if err == nil {
		to.id, err = c.idOf(subject, sr.Schema{Type: sr.TypeJSON, Schema: text})
	}
	return to, err
}

func (c *jsonConverter) latestTarget(subject string) (jsonTarget, error) {
	if to, ok := c.newest[subject]; ok {
		return to, nil
	}
	s, id, err := c.latest(subject, c.log)
	if err != nil {
		return jsonTarget{}, err
	} else if s.Type() != schema.JSON {
		return jsonTarget{}, fmt.Errorf("the schema of %s is %s, not JSON", subject, s.Type())
	}
	remember(c.newest, subject, jsonTarget{id, s.Schema})
	return c.newest[subject], nil
}

func (c *jsonConverter) Read(topic string, b []byte) (connect.Data, error) {
	return c.ReadWithHeaders(topic, b, noHeaders)
}

// ReadWithHeaders implements connect.HeaderReader.
func (c *jsonConverter) ReadWithHeaders(topic string, b []byte, header func(string) []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	id, payload, err := frame.Split(b, header(c.idHeader))
	if err != nil {
		return connect.Data{}, err
	}
	from, err := resolved(&c.client, c.read, reference{topic, id}, c.source)
	if err != nil {
		return connect.Data{}, err
	}
	d, err := from.reader.Read(payload)
	if err == nil && c.validate {
		err = from.validator.Validate(payload)
	}
	if err != nil {
		return connect.Data{}, fmt.Errorf("schema id %s: %w", id, err)
	}
	return d, nil
}

func (c *jsonConverter) source(s *codec.Schema) (jsonSource, error) {
	model, err := s.JSONModel(s.References)
	if err != nil {
		return jsonSource{}, err
	}
	reader, err := jsonschema.NewReader(model, c.options)
	return jsonSource{reader, s.Schema}, err
}
