package registry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// Avro is the converter.
var Avro = connect.ConverterPlugin{
	Class: "io.confluent.connect.avro.AvroConverter",
	Doc:   "Avro, with schemas in a schema registry.",
	Settings: append(connect.Settings{
		urlSetting, registerSetting, keepNullsSetting, normalizeSetting,
		{Name: "connect.meta.data", Type: connect.Boolean, Default: "true",
			Doc: "Keep Connect's names and parameters in attributes of the schema. sql-sink needs them."},
		{Name: lengthPrefix, Type: connect.Boolean, Importance: connect.Low,
			Doc: "Whether values of the schema \"bytes\" begin with their length, as earlier releases wrote them."},
		strategySetting("key.subject.name.strategy"), strategySetting("value.subject.name.strategy"),
	}, login...),
	Keys: avroKeys,
	New:  newAvro,
}

// converter belongs to one goroutine.
type converter struct {
	client
	log      *slog.Logger
	prefixed string // lengthPrefix: true, false or empty
	metadata bool   // connect.meta.data
	nulls    bool   // ignore.default.for.nullables
	written  map[writing]*format
	read     map[reference]*format
}

type writing struct {
	topic  string
	schema *connect.Schema
}

// format is a schema in both forms, with its number in the registry.
type format struct {
	id     int32
	avro   *avro.Schema
	schema *connect.Schema
	warned bool // of trailing bytes
}

// WarnTo implements connect.Warner.
func (c *converter) WarnTo(log *slog.Logger) { c.log = log }

func newAvro(config connect.Config, isKey bool) (connect.Converter, error) {
	client, err := newClient(config, isKey)
	return &converter{
		client: client, nulls: config.Bool("ignore.default.for.nullables"), metadata: config.Bool("connect.meta.data"),
		prefixed: strings.ToLower(config.Text(lengthPrefix)),
		written:  map[writing]*format{}, read: map[reference]*format{},
	}, err
}

func (c *converter) Write(topic string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	if d.Schema == nil {
		return nil, errors.New("cannot write a value without a schema as Avro: use JsonConverter with schemas.enable=false")
	}
	f, ok := c.written[writing{topic, d.Schema}]
	if !ok {
		var err error
		if f, err = c.registered(topic, d.Schema); err != nil {
			return nil, err
		}
		remember(c.written, writing{topic, d.Schema}, f)
	}
	value, err := toAvro(d.Schema, d.Value, c.nulls)
	if err != nil {
		return nil, err
	}
	b := frame.Append(nil, f.id)
	if raw, ok := value.([]byte); ok && f.raw() && c.prefixed != "true" {
		return append(b, raw...), nil
	}
	return f.avro.AppendEncode(b, value)
}

// registered has the number of a schema.
func (c *converter) registered(topic string, s *connect.Schema) (*format, error) {
	subject, err := c.subject(topic, s, namespace+"."+unnamedRecord)
	if err != nil {
		return nil, err
	}
	parsed, err := writerSchema(s, c.metadata)
	if err != nil {
		return nil, err
	}
	id, err := c.idOf(subject, sr.Schema{Schema: parsed.String(), Type: sr.TypeAvro})
	return &format{id: id, avro: parsed, schema: s}, err
}

func (c *converter) Read(topic string, b []byte) (connect.Data, error) {
	return c.ReadWithHeaders(topic, b, noHeaders)
}

// ReadWithHeaders implements connect.HeaderReader: Confluent's serializers can name the schema in a header.
func (c *converter) ReadWithHeaders(topic string, b []byte, header func(string) []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	id, rest, err := frame.Split(b, header(c.idHeader))
	if err != nil {
		return connect.Data{}, err
	}
	f, err := resolved(&c.client, c.read, reference{topic, id}, func(s *codec.Schema) (*format, error) {
		return newFormat(id.Number, s.Schema)
	})
	if err != nil {
		return connect.Data{}, err
	}
	return c.decode(f, rest)
}

// raw reports whether values are plain bytes, which Confluent writes without their length.
func (f *format) raw() bool {
	return f.schema.Type == connect.TypeBytes && !f.schema.Optional && f.schema.Name != connect.DecimalName
}

const lengthPrefix = "bytes.length.prefix"

func (c *converter) decode(f *format, b []byte) (connect.Data, error) {
	if length, n := binary.Varint(b); f.raw() && c.prefixed == "" && n > 0 && length == int64(len(b)-n) {
		return connect.Data{}, errors.New("the data may have a length prefix: set " + lengthPrefix +
			"=true if an earlier release of troupe wrote it, otherwise false")
	}
	var value any = b
	if !f.raw() || c.prefixed == "true" {
		value = nil
		rest, err := f.avro.Decode(b, &value)
		if err != nil {
			return connect.Data{}, fmt.Errorf("a value of schema %d: %w", f.id, err)
		} else if len(rest) > 0 && !f.warned {
			f.warned = true
			connect.Warn(c.log, "AvroConverter: records of schema %d have bytes after their value, which are left out; "+
				"they may have been written with another schema", f.id)
		}
	}
	v, err := fromAvro(f.schema, value)
	return connect.Data{Schema: f.schema, Value: v}, err
}

// plainNumber has the library read a kind of time as it was written: fromAvro would take it for microseconds.
func plainNumber(logicalType string) avro.CustomType {
	return avro.CustomType{LogicalType: logicalType, AvroType: "long"}
}

var readerOptions = []avro.SchemaOpt{
	avro.WithLaxNames(nil), avro.CustomType{LogicalType: "big-decimal", AvroType: "bytes"}, // its scale varies
	plainNumber("local-timestamp-millis"), plainNumber("timestamp-nanos"), plainNumber("local-timestamp-nanos"),
}

func newFormat(id int32, s *schema.Schema) (*format, error) {
	parsed, err := s.AvroModel(readerOptions...)
	if err != nil {
		return nil, err
	}
	if root := parsed.Root(); tagUnions(root) {
		if parsed, err = root.Schema(readerOptions...); err != nil {
			return nil, err
		}
	}
	mapped, err := connectSchema(parsed.Root())
	return &format{id: id, avro: parsed, schema: mapped}, err
}
