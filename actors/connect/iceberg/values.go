package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/jsondoc"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const (
	// formatKey is the table property with what iceberg.value.format=auto has found. It changes only to bySchema.
	formatKey         = "troupe.value.format"
	bySchema, asBytes = "schema", "bytes"
	asText, asJSON    = "string", "json"
	// probesMax bounds the schema IDs that are looked up in a minute for a table of bytes, whose values may merely look
	// as if they had one.
	probesMax = 100
)

// value is a decoded key or value. Both fields are nil for null.
type value struct {
	shape *columns.Shape
	data  any
}

var (
	textShape = &columns.Shape{Kind: format.String, Read: func(v any) (any, error) {
		return columns.Text().Read(string(v.([]byte)))
	}}
	checksums = crc32.MakeTable(crc32.Castagnoli)
)

// values decodes the keys and values of one topic.
type values struct {
	lake        *Lake
	topic       string
	original    func(connect.Record) []byte // nil if records are not converted
	transformed bool
	envelope    connect.Converter // of JSON with an embedded schema
	json        connect.Converter
	decoders    map[reference]columns.Decoder
	shapes      map[*connect.Schema]*columns.Shape
	probed      map[frame.ID]bool
	probedAt    int64
	log         *slog.Logger

	format       string // iceberg.value.format
	growth       columns.Growth
	isTimeColumn func(path string) bool
	attempt      attempt
	document     jsondoc.Document
	tree         treeCache
	keys         keys
	jsonSchemas  map[frame.ID]*jsonSchema // of values; nil for other types
	latest       *jsonSchema              // of the topic, or nil
	latestID     int
	latestAt     int64
}

type reference struct {
	subject string
	id      frame.ID
}

func newValues(w *writer) *values {
	lake, task, topic := w.lake, w.task, w.topic
	plugin, _ := connect.Plugins{Converters: convert.All}.Converter("JsonConverter") // it exists, and these are valid
	envelope, _ := plugin.New(plugin.Settings.Filled(connect.Config{
		"replace.null.with.default": "false", "replace.missing.with.default": "true",
		"fail.on.undeclared.data": "true",
	}), false)
	return &values{
		lake: lake, topic: topic, envelope: envelope, json: convert.PlainJSON(), probed: map[frame.ID]bool{},
		decoders: map[reference]columns.Decoder{}, shapes: map[*connect.Schema]*columns.Shape{},
		original: task.OriginalValue, transformed: task.Config.Text("transforms") != "", log: task.Log,
		format: task.Config.Text(formatSetting), growth: growthOf(task.Config), isTimeColumn: w.isTimeColumn,
		keys: newKeys(task.Config), jsonSchemas: map[frame.ID]*jsonSchema{},
	}
}

// raw returns the bytes of a record. A row must not refer to those of a fetch, or it would keep them all in memory. So
// the key and the headers are copies, and the value is copied where it is kept.
func (v *values) raw(source *connect.Record) *columns.Row {
	r := &record.Record{Offset: source.Offset, Timestamp: source.Timestamp, Key: bytes.Clone(v.bytes(source.Key))}
	row := &columns.Row{Partition: source.Original.Partition, Record: r}
	if v.original == nil || v.transformed {
		r.Value = v.bytes(source.Value)
	}
	row.Original = r.Value
	if v.original != nil {
		row.Original = v.original(*source)
	}
	if !v.transformed && source.Value.Value != nil { // decoding and encoding it again could change it
		r.Value = row.Original
	}
	if !source.Timed() {
		r.Timestamp = record.NoTimestamp
	}
	for _, h := range source.Headers {
		r.Headers = append(r.Headers, record.Header{Key: h.Key, Value: bytes.Clone(v.bytes(h.Value))})
	}
	return row
}

// bytes returns what a converter has decoded as JSON.
func (v *values) bytes(d connect.Data) []byte {
	switch data := d.Value.(type) {
	case nil:
		return nil
	case []byte:
		return data
	case string:
		return append([]byte{}, data...)
	}
	b, err := v.json.Write("", d)
	if err != nil {
		return []byte(connect.TextOf(d.Value))
	}
	return b
}

func fingerprintOf(source *connect.Record, r *columns.Row) rules.Fingerprint {
	f := rules.Fingerprint{Offset: r.Offset, Timestamp: r.Timestamp}
	if _, raw := source.Value.Value.([]byte); raw {
		f.CRC = crc32.Checksum(r.Value, checksums)
	}
	return f
}

// isConverted reports whether a converter has given a value a schema other than that of plain bytes or text.
func isConverted(d connect.Data) bool {
	s := d.Schema
	return s != nil && (s.Name != "" || s.Type != connect.TypeBytes && s.Type != connect.TypeString)
}

func lastHeader(r *columns.Row, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

// valueOf decodes a record's value in the table's format.
func (w *writer) valueOf(ctx context.Context, source *connect.Record, r *columns.Row) (value, error) {
	if r.Value == nil {
		return value{}, nil
	}
	kind := w.values.format
	if kind == auto {
		if kind = w.table.Properties[formatKey]; kind != bySchema {
			var err error
			if kind, err = w.detect(ctx, source, r); err == nil {
				err = w.setProperty(ctx, formatKey, kind)
			}
			if err == nil && kind == asBytes {
				err = w.notePlainJSON(ctx, r.Value)
			}
			if err != nil {
				return value{}, err
			}
		}
	}
	switch kind {
	case asBytes:
		return value{columns.Bytes, bytes.Clone(r.Value)}, nil
	case bySchema:
		return w.schemaValue(ctx, source, r)
	case asJSON:
		return w.jsonValue(ctx, source, r)
	}
	return value{textShape, r.Value}, nil
}

// detect returns bySchema if the topic has a subject, or the value is a struct with a schema. The subject is looked up
// for the first value, and for each new schema ID.
func (w *writer) detect(ctx context.Context, source *connect.Record, r *columns.Row) (string, error) {
	v, first := w.values, w.table.Properties[formatKey] == ""
	if now()-v.probedAt > 60_000 {
		v.probedAt = now()
		clear(v.probed)
	}
	id, framed := frameOf(r.Value, lastHeader(r, frame.ValueHeader))
	probe := framed && !v.probed[id] && len(v.probed) < probesMax
	if probe || isConverted(source.Value) || isEnvelopeJSON(r.Value) {
		decoded, err := v.decode(ctx, source.Value, r)
		if errors.Is(err, connect.ErrRetriable) {
			return "", err
		} else if err == nil && decoded.shape != nil &&
			(!framed || isConverted(source.Value) || decoded.shape.Kind == format.Struct) {
			return bySchema, nil
		} else if first && id.Number > 0 && (errors.Is(err, codec.ErrUnknownID) || errors.Is(err, errNoRegistry)) {
			w.warn("the first value seems to have a schema ID that the registry does not know: check " + registryURL)
		}
	}
	if v.lake.registry == nil || !probe && !first {
		return asBytes, nil
	}
	_, err := v.lake.registry.SubjectVersions(ctx, v.topic+"-value")
	if isNotFound(err) {
		v.probed[id] = framed
		return asBytes, nil
	} else if err != nil {
		return "", connect.Retriable(fmt.Errorf("schema registry: %w", err))
	}
	return bySchema, nil
}

func frameOf(data, header []byte) (frame.ID, bool) {
	if header == nil && (len(data) == 0 || data[0] > 1) { // saves the error
		return frame.ID{}, false
	}
	id, _, err := frame.Split(data, header)
	return id, err == nil
}

// isEnvelopeJSON looks at the first member only. JsonConverter writes the schema first, and people may not.
func isEnvelopeJSON(b []byte) bool {
	b, ok := bytes.CutPrefix(bytes.TrimLeft(b, " \t\r\n"), []byte("{"))
	b = bytes.TrimLeft(b, " \t\r\n")
	return ok && (bytes.HasPrefix(b, []byte(`"schema"`)) || bytes.HasPrefix(b, []byte(`"payload"`)))
}

var errNoRegistry = errors.New("the value has a schema ID, and " + registryURL + " is not set")

// decode returns a value by the schema that a converter has given it, or that it has. With a columns.Partial it returns
// both the value and the error.
func (v *values) decode(ctx context.Context, d connect.Data, r *columns.Row) (value, error) {
	if isConverted(d) {
		return v.converted(d)
	}
	return v.parse(ctx, v.topic+"-value", r.Value, lastHeader(r, frame.ValueHeader))
}

func (v *values) parse(ctx context.Context, subject string, data, header []byte) (value, error) {
	if header == nil && isEnvelopeJSON(data) {
		d, err := v.envelope.Read(v.topic, data)
		if err != nil {
			return value{}, err
		}
		return v.converted(d)
	}
	id, payload, err := frame.Split(data, header)
	if err != nil {
		return value{}, err
	}
	decode := v.decoders[reference{subject, id}]
	if decode == nil {
		if decode, err = v.resolve(ctx, subject, id); err != nil {
			return value{}, err
		}
		remember(v.decoders, reference{subject, id}, decode)
	}
	shape, decoded, err := decode(payload)
	if _, partial := errors.AsType[*columns.Partial](err); partial {
		return value{shape, decoded}, err
	} else if err != nil {
		return value{}, fmt.Errorf("schema id %s: %w", id, err)
	} else if decoded == nil {
		return value{}, nil
	}
	return value{shape, decoded}, nil
}

func (v *values) converted(d connect.Data) (_ value, err error) {
	if d.Value == nil {
		return value{}, nil
	} else if d.Schema == nil {
		return value{}, errors.New("the value has no schema")
	}
	shape := v.shapes[d.Schema]
	if shape == nil {
		if shape, err = columns.FromConnect(d.Schema); err != nil {
			return value{}, err
		}
		remember(v.shapes, d.Schema, shape)
	}
	return value{shape, d.Value}, nil
}

func (v *values) resolveSchema(ctx context.Context, subject string, id frame.ID) (*codec.Schema, error) {
	if v.lake.schemas == nil {
		return nil, errNoRegistry
	}
	s, err := v.lake.schemas.Resolve(ctx, subject, id)
	if errors.Is(err, codec.ErrRegistry) {
		return nil, connect.Retriable(err)
	}
	return s, err
}

// resolve returns a decoder that fails if the schema is known and cannot be used.
func (v *values) resolve(ctx context.Context, subject string, id frame.ID) (columns.Decoder, error) {
	s, err := v.resolveSchema(ctx, subject, id)
	if err != nil {
		return nil, err
	}
	decode, err := v.decoderOf(subject, s)
	if err != nil {
		return func([]byte) (*columns.Shape, any, error) { return nil, nil, err }, nil
	}
	return decode, nil
}

// protobufDecoder warns of the first payload that could be another message.
func (v *values) protobufDecoder(s *schema.Schema) (columns.Decoder, error) {
	decode, err := columns.ProtobufDecoder(s)
	warned := false
	return func(payload []byte) (*columns.Shape, any, error) {
		if a, ambiguous := s.Ambiguity(payload); ambiguous && !warned {
			warned = true
			connect.Warn(v.log, "topic %s has an %s", v.topic, a)
		}
		return decode(payload)
	}, err
}

func (v *values) decoderOf(subject string, s *codec.Schema) (columns.Decoder, error) {
	switch s.Type() {
	case schema.Avro:
		return columns.AvroDecoder(s.Schema)
	case schema.Protobuf:
		return v.protobufDecoder(s.Schema)
	}
	if subject == v.topic+"-key" {
		return newJSONSchema(s, func(string) bool { return false }).decode, nil
	}
	return newJSONSchema(s, v.isTimeColumn).decode, nil
}
