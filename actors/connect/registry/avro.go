package registry

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Avro is the converter.
var Avro = connect.ConverterPlugin{
	Class: "io.confluent.connect.avro.AvroConverter",
	Doc:   "Avro, with schemas in a schema registry.",
	Settings: append(connect.Settings{
		{Name: "schema.registry.url", Type: connect.List, Required: true, Importance: connect.High, Doc: "URLs of the registry."},
		{Name: "auto.register.schemas", Type: connect.Boolean, Default: "true", Doc: "Whether new schemas are registered; otherwise they have to be there."},
		{Name: "ignore.default.for.nullables", Type: connect.Boolean, Default: "false", Doc: "Write null as it is, not the default of its field."},
	}, login...),
	New: newAvro,
}

// converter belongs to one goroutine.
type converter struct {
	registry *sr.Client
	register bool
	nulls    bool   // ignore.default.for.nullables
	suffix   string // of subjects
	written  map[writing]*format
	read     map[int]*format
	// ids has the numbers of schemas by subject and text: some who make records make the same schema anew for each.
	ids map[[2]string]int
}

type writing struct {
	topic  string
	schema *connect.Schema
}

// format is a schema in both forms, with its number in the registry.
type format struct {
	id     int
	avro   *avro.Schema
	schema *connect.Schema
}

func newAvro(config connect.Config, isKey bool) (connect.Converter, error) {
	client, err := newClient(config)
	return &converter{
		registry: client, register: config.Bool("auto.register.schemas"), nulls: config.Bool("ignore.default.for.nullables"), suffix: suffix(isKey),
		written: map[writing]*format{}, read: map[int]*format{}, ids: map[[2]string]int{},
	}, err
}

func (c *converter) Write(topic string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	if d.Schema == nil {
		return nil, errors.New("a value without a schema cannot be written as Avro: JsonConverter with schemas.enable=false can")
	}
	f, ok := c.written[writing{topic, d.Schema}]
	if !ok {
		var err error
		if f, err = c.registered(topic+c.suffix, d.Schema); err != nil {
			return nil, err
		}
		remember(c.written, writing{topic, d.Schema}, f)
	}
	value, err := toAvro(d.Schema, d.Value, c.nulls)
	if err != nil {
		return nil, err
	}
	b, err := new(sr.ConfluentHeader).AppendEncode(nil, f.id, nil)
	if err != nil {
		return nil, err
	}
	return f.avro.AppendEncode(b, value)
}

// registered has the number of a schema.
func (c *converter) registered(subject string, s *connect.Schema) (*format, error) {
	node, err := avroSchema(s)
	if err != nil {
		return nil, err
	}
	parsed, err := node.Schema()
	if err != nil {
		return nil, fmt.Errorf("the schema is not possible in Avro: %w", err)
	}
	key := [2]string{subject, parsed.String()}
	id, ok := c.ids[key]
	if !ok {
		if id, err = c.ask(subject, sr.Schema{Schema: parsed.String(), Type: sr.TypeAvro}); err != nil {
			return nil, unanswered(fmt.Errorf("the schema of %s: %w", subject, err))
		}
		remember(c.ids, key, id)
	}
	return &format{id, parsed, s}, nil
}

func (c *converter) ask(subject string, schema sr.Schema) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	if c.register {
		return c.registry.RegisterSchema(ctx, subject, schema, -1, -1)
	}
	found, err := c.registry.LookupSchema(ctx, subject, schema)
	return found.ID, err
}

func (c *converter) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	id, rest, err := new(sr.ConfluentHeader).DecodeID(b)
	if err != nil {
		return connect.Data{}, fmt.Errorf("these bytes do not begin with the number of a schema: %w", err)
	}
	f, ok := c.read[id]
	if !ok {
		if f, err = c.known(id); err != nil {
			return connect.Data{}, err
		}
		remember(c.read, id, f)
	}
	var value any
	if _, err := f.avro.Decode(rest, &value); err != nil {
		return connect.Data{}, fmt.Errorf("a value of schema %d: %w", id, err)
	}
	v, err := fromAvro(f.schema, value)
	return connect.Data{Schema: f.schema, Value: v}, err
}

func (c *converter) known(id int) (*format, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	text, err := c.registry.SchemaByID(ctx, id)
	if err != nil {
		return nil, unanswered(fmt.Errorf("schema %d: %w", id, err))
	}
	return newFormat(id, text.Schema)
}

// plainNumber has the library read a kind of time as it was written: fromAvro would take it for microseconds.
func plainNumber(logicalType string) avro.CustomType {
	return avro.CustomType{LogicalType: logicalType, AvroType: "long"}
}

func newFormat(id int, text string) (*format, error) {
	parsed, err := avro.Parse(text, plainNumber("local-timestamp-millis"), plainNumber("timestamp-nanos"), plainNumber("local-timestamp-nanos"))
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", id, err)
	}
	schema, err := connectSchema(parsed.Root())
	if err != nil {
		return nil, fmt.Errorf("schema %d: %w", id, err)
	}
	return &format{id, parsed, schema}, nil
}
