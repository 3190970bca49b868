package transform

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestAFieldThatIsFlattenedToAnothersName(t *testing.T) {
	const class, payload = kafkaClasses + "Flatten$Value", `,"payload":{"user_id":1,"user":{"id":2}}}`
	const schema = `{"type":"struct","fields":[{"type":"int32","field":"user_id"},{"type":"struct","field":"user","fields":[{"type":"int32","field":"id"}]}]}`
	config := connect.Config{"delimiter": "_"}
	for range 100 { // the order of a map is another one each time
		if got := express(t, class, config, testRecord{Topic: "t", Value: []byte(`{"schema":null` + payload)}); got != `t {"user_id":1}` {
			t.Error(got)
			break
		}
	}
	if got := express(t, class, config, testRecord{Topic: "t", Value: []byte(`{"schema":` + schema + payload)}); !strings.Contains(got, "duplication") {
		t.Errorf("with a schema: %s", got)
	}
}

func TestAFieldThatIsNamedTwiceIsInTheKeyOnce(t *testing.T) {
	apply, err := valueToKeyPlugin.New(valueToKeyPlugin.Settings.Filled(connect.Config{"fields": "b,a,b"}))
	if err != nil {
		t.Fatal(err)
	}
	schema := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "a", Schema: connect.StringSchema}, {Name: "b", Schema: connect.StringSchema}}}
	r, _, err := apply(connect.Record{Value: connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{"1", "2"}}}})
	if got := connect.TextOf(r.Key.Value); got != "Struct{b=2,a=1}" {
		t.Error(got, err)
	}
}

func TestAFieldOfAnEventThatIsAddedUnderAnothersName(t *testing.T) {
	row := &connect.Schema{Type: connect.TypeStruct}
	var values []any
	for _, name := range []string{"id", "aggregatetype", "aggregateid", "payload", "op", deletedField} {
		row.Fields, values = append(row.Fields, connect.Field{Name: name, Schema: connect.StringSchema}), append(values, "x")
	}
	envelope := &connect.Schema{Type: connect.TypeStruct, Name: "t.Envelope", Fields: []connect.Field{{Name: "after", Schema: row}, {Name: "op", Schema: connect.StringSchema}}}
	event := connect.Data{Schema: envelope, Value: &connect.Struct{Schema: envelope, Values: []any{&connect.Struct{Schema: row, Values: values}, "c"}}}
	for _, x := range []struct {
		plugin connect.TransformPlugin
		config connect.Config
	}{
		{unwrapPlugin, connect.Config{"add.fields": "op", "add.fields.prefix": ""}},
		{unwrapPlugin, connect.Config{"delete.tombstone.handling.mode": "rewrite"}},
		{outboxPlugin, connect.Config{"table.fields.additional.placement": "op:envelope:payload"}},
		{outboxPlugin, connect.Config{"table.fields.additional.placement": "op:envelope:id,id:envelope"}},
	} {
		apply, err := x.plugin.New(x.plugin.Settings.Filled(x.config))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // schemas are remembered
			if r, _, err := apply(connect.Record{Value: event}); err == nil || !strings.Contains(err.Error(), "duplication") {
				t.Errorf("%v: %s, %v", x.config, connect.TextOf(r.Value.Value), err)
			}
		}
	}
}

func TestAFieldThatIsRenamedToAnothersName(t *testing.T) {
	const class, schema = kafkaClasses + "ReplaceField$Value", `{"type":"struct","fields":[{"type":"int32","field":"a"},{"type":"int32","field":"b"}]}`
	for renames, want := range map[string]string{"a:b": `t {"b":1}`, "b:a": `t {"a":2}`, "a:c,b:c": `t {"c":2}`} {
		config := connect.Config{"renames": renames}
		for range 100 { // the order of a map is another one each time
			if got := express(t, class, config, testRecord{Topic: "t", Value: []byte(`{"schema":null,"payload":{"a":1,"b":2}}`)}); got != want {
				t.Errorf("%s: %s, want %s", renames, got, want)
				break
			}
		}
		if got := express(t, class, config, testRecord{Topic: "t", Value: []byte(`{"schema":` + schema + `,"payload":{"a":1,"b":2}}`)}); !strings.Contains(got, "duplication") {
			t.Errorf("%s, with a schema: %s", renames, got)
		}
	}
}
