package registry

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestJSONSchemaSettings(t *testing.T) {
	registry := startRegistry(t)
	registry.SeedSchema("own-value", 1, 7, sr.Schema{Type: sr.TypeJSON,
		Schema: `{"type":"object","properties":{"n":{"type":"integer","minimum":1}}}`})
	converter := func(settings connect.Config) connect.Converter {
		config := connect.Config{"schema.registry.url": registry.URL()}
		maps.Copy(config, settings)
		c, err := JSONSchema.New(JSONSchema.Settings.Filled(config), false)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	const prefix = "\x00\x00\x00\x00\x07"
	for _, c := range []struct{ setting, value, document, want string }{
		{"json.fail.invalid.schema", "false", `{"n":0}`, "Struct{n=0} <nil>"},
		{"json.fail.invalid.schema", "true", `{"n":0}`, "minimum"},
		{undeclared, "", `{"n":1,"x":2}`, "does not declare"},
		{undeclared, "false", `{"n":1,"x":2}`, "Struct{n=1} <nil>"},
		{nonRequired, "", `{}`, "Struct{} <nil>"},
		{nonRequired, "false", `{}`, "n is missing"},
	} {
		d, err := converter(connect.Config{c.setting: c.value}).Read("own", []byte(prefix+c.document))
		if got := fmt.Sprint(connect.TextOf(d.Value), " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if JSONSchema.Settings.Check(connect.Config{undeclared: "true"})[undeclared] == nil {
		t.Errorf("%s=true is accepted", undeclared)
	}

	latest := converter(connect.Config{"auto.register.schemas": "false", "use.latest.version": "true"})
	b, err := latest.Write("own", connect.Data{Value: map[string]any{"n": int64(1)}})
	if string(b) != prefix+`{"n":1}` {
		t.Errorf("with the latest schema: %q, %v", b, err)
	}
	if b, err := latest.Write("own", connect.Data{Value: map[string]any{"n": "1"}}); err == nil {
		t.Errorf("an invalid value was written as %q", b)
	}

	row := &connect.Schema{Type: connect.TypeStruct, Name: "shop.Row", Fields: []connect.Field{
		{Name: "s", Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Default: "d"}}}}
	for keepNulls, want := range map[string]string{"false": `{"s":"d"}`, "true": `{"s":null}`} {
		b, err := converter(connect.Config{
			"value.subject.name.strategy": "RecordNameStrategy", "object.additional.properties": "false",
			"ignore.default.for.nullables": keepNulls, "json.fail.invalid.schema": "true",
		}).Write("t", connect.Data{Schema: row, Value: connect.NewStruct(row)})
		if err != nil || string(b[len(prefix):]) != want {
			t.Errorf("wrote %q, %v; want %s", b, err, want)
		}
	}
	stored, err := registry.SchemaByVersion(t.Context(), "shop.Row", -1)
	if err != nil || stored.Version != 1 || !strings.Contains(stored.Schema.Schema, `"additionalProperties":false`) {
		t.Errorf("registered %+v, %v", stored, err)
	}
}
