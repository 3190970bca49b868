package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

var cloudEventsPlugin = connect.ConverterPlugin{
	Class: "io.debezium.converters.CloudEventsConverter",
	Doc:   "Debezium's change events as CloudEvents 1.0, in structured JSON.",
	Settings: connect.Settings{
		{Name: "json.schemas.enable", Type: connect.Boolean, Default: "true", Doc: "Include the schema in data."},
		{Name: "extension.attributes.enable", Type: connect.Boolean, Default: "true",
			Doc: "Add the operation, the source and the transaction as attributes that begin with iodebezium."},
	},
	Keys: slices.Concat(
		connect.Classify(connect.KeyImplemented, "As in JsonConverter.", `
			json.decimal.format json.replace.null.with.default json.schemas.cache.size`),
		connect.Classify(connect.KeyHarmless, "It applies only to Avro.", `
			schema.name.adjustment.mode schema.cloudevents.name avro.*`),
		connect.Classify(connect.KeyUnsupported, "Events are JSON, and are built from the record's value.", `
			serializer.type=json data.serializer.type=json opentelemetry.tracing.attributes.enable=false
			schema.data.name.source.header.enable=false metadata.source=value|value,id:generate,type:generate`),
	),
	New: func(config connect.Config, _ bool) (connect.Converter, error) {
		inner := connect.Config{"replace.null.with.default": "false", "replace.missing.with.default": "true"}
		maps.Copy(inner, config.Under("json."))
		data, err := newJSON(jsonPlugin.Settings.Filled(inner))
		return &cloudEvents{
			data: data, plain: PlainJSON(), extensions: config.Bool("extension.attributes.enable"),
			schemas: newCache[*connect.Schema, *connect.Schema](1000),
		}, err
	},
}

type cloudEvents struct {
	data, plain connect.Converter
	extensions  bool
	schemas     cache[*connect.Schema, *connect.Schema] // of data, by the envelope's
}

// Write implements connect.Converter.
func (c *cloudEvents) Write(topic string, d connect.Data) ([]byte, error) {
	envelope, _ := d.Value.(*connect.Struct)
	if d.Value == nil || envelope != nil && strings.HasPrefix(envelope.Schema.Name, "io.debezium.connector.") {
		return nil, nil // as in Debezium, heartbeats and transaction boundaries have no CloudEvent
	}
	var source *connect.Struct
	if envelope != nil && envelope.Schema.Field("before") >= 0 && envelope.Schema.Field("after") >= 0 {
		source, _ = envelope.Get("source").(*connect.Struct)
	}
	if source == nil {
		return nil, errors.New("CloudEventsConverter needs a whole change event: remove the transform that unwraps it")
	}
	connector := connect.TextOf(source.Get("connector"))
	data, err := c.data.Write(topic, c.rows(envelope, connector))
	if err != nil {
		return nil, err
	}
	var id []string
	for _, name := range []string{"name", "file", "pos", "lsn", "txId", "sequence"} {
		if source.Schema.Field(name) >= 0 && (name != "sequence" || connector == "postgresql") {
			id = append(id, name+":"+connect.TextOf(source.Get(name)))
		}
	}
	millis, _ := source.Get("ts_ms").(int64)
	event := map[string]any{
		"specversion": "1.0", "id": strings.Join(id, ";"), "data": json.RawMessage(data),
		"source": fmt.Sprintf("/debezium/%s/%s", connector, source.Get("name")), "datacontenttype": "application/json",
		"type": "io.debezium.connector." + connector + ".DataChangeEvent",
		"time": time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z"),
	}
	if c.extensions {
		event["iodebeziumop"] = envelope.Get("op")
		addExtensions(event, "iodebezium", source)
		if transaction, ok := envelope.Get("transaction").(*connect.Struct); ok {
			addExtensions(event, "iodebeziumtx", transaction)
		}
	}
	return json.Marshal(event)
}

// rows returns the row before and after the change.
func (c *cloudEvents) rows(envelope *connect.Struct, connector string) connect.Data {
	of := envelope.Schema
	s := c.schemas.m[of]
	if s == nil {
		s = &connect.Schema{
			Type: connect.TypeStruct, Name: "io.debezium.connector." + connector + ".Data",
			Fields: []connect.Field{of.Fields[of.Field("before")], of.Fields[of.Field("after")]},
		}
		c.schemas.put(of, s)
	}
	values := []any{envelope.Get("before"), envelope.Get("after")}
	return connect.Data{Schema: s, Value: &connect.Struct{Schema: s, Values: values}}
}

// addExtensions follows the specification: names have only lower-case letters and digits, and integers 32 bits.
func addExtensions(event map[string]any, prefix string, from *connect.Struct) {
	for i, field := range from.Schema.Fields {
		value := from.Values[i]
		if n, ok := value.(int64); ok {
			value = strconv.FormatInt(n, 10)
		}
		event[prefix+strings.ToLower(strings.ReplaceAll(field.Name, "_", ""))] = value
	}
}

// Read implements connect.Converter. The event is a map without a schema.
func (c *cloudEvents) Read(topic string, b []byte) (connect.Data, error) {
	d, err := c.plain.Read(topic, b)
	if err != nil || d.Value == nil {
		return d, err
	}
	var raw struct{ Data json.RawMessage }
	event, _ := d.Value.(map[string]any)
	if event["specversion"] == nil || json.Unmarshal(b, &raw) != nil {
		return connect.Data{}, errors.New("the value is not a CloudEvent in structured JSON")
	}
	data, err := c.data.Read(topic, raw.Data)
	event["data"] = data.Value
	return d, err
}
