package transform

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

// structWith takes the name, schema and value of each field.
func structWith(name string, fields ...any) *connect.Struct {
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Name: name, Optional: true}}
	for ; len(fields) > 0; fields = fields[3:] {
		field := connect.Field{Name: fields[0].(string), Schema: fields[1].(*connect.Schema)}
		s.Schema.Fields, s.Values = append(s.Schema.Fields, field), append(s.Values, fields[2])
	}
	return s
}

func insertEvent(topic, at string) connect.Record {
	key := structWith("Key", "id", connect.Int32Schema, int32(1))
	row := structWith("Value",
		"at", &connect.Schema{Type: connect.TypeString, Name: "io.debezium.time.ZonedTimestamp"}, at)
	source := structWith("Source", "connector", connect.StringSchema, "postgresql", "name", connect.StringSchema, "db",
		"table", connect.StringSchema, "a", "lsn", connect.Int64Schema, int64(1<<53+1))
	value := structWith(topic+".Envelope", "before", row.Schema, nil, "after", row.Schema, row,
		"source", source.Schema, source, "op", connect.StringSchema, "c")
	return connect.Record{
		Topic: topic, Key: connect.Data{Schema: key.Schema, Value: key},
		Value: connect.Data{Schema: value.Schema, Value: value},
	}
}

func transformed(t *testing.T, p connect.TransformPlugin, config connect.Config, r connect.Record) connect.Record {
	t.Helper()
	apply, err := p.New(p.Settings.Filled(config))
	if err == nil {
		r, _, err = apply(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRoutedTablesKeepDistinctKeys(t *testing.T) {
	config := connect.Config{"topic.regex": `(.*)_\d`, "topic.replacement": "$1"}
	for topic, want := range map[string]string{
		"a_1": "a a.Envelope [1 a_1]", "a_2": "a a.Envelope [1 a_2]", "a_1x": "a_1x a_1x.Envelope [1]",
	} {
		r := transformed(t, logicalRouterPlugins[0], config, insertEvent(topic, ""))
		got := fmt.Sprint(r.Topic, " ", r.Value.Schema.Name, " ", r.Key.Value.(*connect.Struct).Values)
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTimezoneConverterKeepsTheInstant(t *testing.T) {
	for _, c := range [][3]string{
		{"", "2024-01-01T23:30:00.000001Z", "2024-01-02T00:30:00.000001+01:00"},
		{"source:b", "2024-07-01T12:00:00Z", "2024-07-01T14:00:00+02:00"},
		{"source:a:at", "2024-07-01T12:00:00Z", "2024-07-01T12:00:00Z"},
		{"", "infinity", "infinity"},
	} {
		config := connect.Config{"converted.timezone": "Europe/Berlin", "exclude.list": c[0]}
		r := transformed(t, timezonePlugin, config, insertEvent("t", c[1]))
		if got := r.Value.Value.(*connect.Struct).Get("after").(*connect.Struct).Get("at"); got != c[2] {
			t.Errorf("%q: got %v", c, got)
		}
	}
}

func TestAChangeEventBecomesACloudEventUnlessItIsUnwrapped(t *testing.T) {
	p, _ := connect.Plugins{Converters: convert.All}.Converter("CloudEventsConverter")
	c, err := p.New(p.Settings.Filled(connect.Config{"json.schemas.enable": "false"}), false)
	if err != nil {
		t.Fatal(err)
	}
	b, err := c.Write("t", insertEvent("t", "x").Value)
	var event struct{ Specversion, Source, Iodebeziumop, Iodebeziumlsn, Data any }
	const want = "{1.0 /debezium/postgresql/db c 9007199254740993 map[after:map[at:x] before:<nil>]}"
	if json.Unmarshal(b, &event) != nil || fmt.Sprint(event) != want {
		t.Errorf("%s, %v", b, err)
	}
	if b, err := c.Write("t", transformed(t, unwrapPlugin, nil, insertEvent("t", "x")).Value); err == nil {
		t.Errorf("a row became %s", b)
	}
}
