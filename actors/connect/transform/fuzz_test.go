package transform

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzTransforms has the settings of a transform or a predicate, and a record for it. The seeds are the first and the last question that Kafka and Debezium were asked of each.
func FuzzTransforms(f *testing.F) {
	for _, file := range []string{"testdata/cases.json", "testdata/debezium.json"} {
		var cases []golden
		if b, err := os.ReadFile(file); err != nil || json.Unmarshal(b, &cases) != nil {
			f.Fatal("no cases: ", err)
		}
		seeds := map[string][]golden{}
		for _, g := range cases {
			class := g.Transform + g.Predicate
			seeds[class] = append(seeds[class][:min(1, len(seeds[class]))], g)
		}
		for class, some := range seeds {
			for _, g := range some {
				config, _ := json.Marshal(g.Config)
				f.Add(class, config, []byte(g.Record.Value))
			}
		}
	}
	f.Add("jq", []byte(`{"filter": ".a > 4", "value": "{b: [.a, $topic]}"}`), []byte(`{}`))
	fuzztest.Run(f, func(t *testing.T, class string, config, value []byte) {
		if plugin, _ := (connect.Plugins{Transforms: All}).Transform(class); plugin.Class != celPlugin.Class {
			tryTransform(t, class, config, value)
		}
	})
}

func FuzzCEL(f *testing.F) {
	value := []byte(`{"schema":null,"payload":{"a":5}}`)
	f.Add([]byte(`{"filter": "value.a > 4", "topic": "topic + 'x'", "set.b": "[value.a, {'k': null}]"}`), value)
	f.Add([]byte(`{"filter": "topic == '`+strings.Repeat("ä", 2000)+`'"}`), value)
	f.Add([]byte(`{"filter": "`+strings.Repeat(`\\'''ä`, 200)+`"}`), value) // strings that do not end
	f.Add([]byte(`{"filter": "has(value.a) && [value.?b.orValue(1)].all(x, x > 0)"}`), value)
	fuzztest.Run(f, func(t *testing.T, config, value []byte) { tryTransform(t, "cel", config, value) })
}

func TestOfManyErrorsInAnExpressionTheFirstIsTold(t *testing.T) {
	_, err := newCEL(connect.Config{"filter": "1 +\n 2 " + strings.Repeat("# ", 200)})
	if err == nil || !strings.HasPrefix(err.Error(), "filter: line 2, column 4: ") || strings.Count(err.Error(), "column") != 1 {
		t.Errorf("%.500v", err)
	}
}

func tryTransform(t *testing.T, class string, config, value []byte) {
	g, data, plugins := golden{Transform: class, Predicate: class}, dataConverter(t), connect.Plugins{Transforms: All, Predicates: Predicates}
	plugin, transforms := plugins.Transform(class)
	if _, decides := plugins.Predicate(class); !transforms && !decides || json.Unmarshal(config, &g.Config) != nil {
		return
	}
	if plugin.Class == jqPlugin.Class { // its steps are bounded, but not what one of them allocates
		plugin.New(g.Config)
		return
	}
	if _, err := data.Read("t", value); err == nil {
		g.Record = testRecord{Topic: "t", Timestamp: 1, Key: value, Value: value, Headers: []testHeader{{"h", value}}}
		g.ask(t, data)
	}
}
