package transform

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// expressions are asked about two records that say the same, one with a schema.
func TestExpressions(t *testing.T) {
	const schema = `{"type":"struct","fields":[{"type":"int32","field":"a"},{"type":"double","optional":true,"field":"p"},{"type":"string","optional":true,"field":"s"},` +
		`{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"},"field":"d"}]}`
	records := []testRecord{
		{Topic: "t", Timestamp: 1, Value: []byte(`{"schema":null,"payload":{"a":5,"p":2.5,"s":null,"d":12.5}}`)},
		{Topic: "t", Timestamp: 1, Value: []byte(`{"schema":` + schema + `,"payload":{"a":5,"p":2.5,"s":null,"d":"BOI="}}`)},
	}
	for _, x := range []struct {
		class  string
		config connect.Config
		want   string // topic and value; "" for a dropped record, or what an error contains
	}{
		{"cel", connect.Config{"filter": "value.a > 4 && value.d == 12.5"}, `t {"a":5,"d":12.5,"p":2.5,"s":null}`},
		{"cel", connect.Config{"filter": "value.a > 5"}, ""},
		{"cel", connect.Config{"filter": "value.zz > 5"}, "no such key"},
		{"cel", connect.Config{"filter": "value.?zz.orValue(6) > 5 && 'x' in headers"}, ""},
		{"cel", connect.Config{"filter": "value.a"}, "not true or false"},
		{"cel", connect.Config{"filter": "5"}, "type int, not bool"},
		{"cel", connect.Config{"filter": "value.a >"}, "Syntax error"},
		{"cel", connect.Config{}, "set at least one of"},
		{"cel", connect.Config{"topic": "topic + '-' + string(value.a)"}, `t-5 {"a":5,"d":12.5,"p":2.5,"s":null}`},
		{"cel", connect.Config{"topic": "''"}, "not a topic name"},
		{"cel", connect.Config{"set.total": "double(value.a) * value.p", "set.a": "'x'", "set.s": "null"}, `t {"a":"x","d":12.5,"p":2.5,"s":null,"total":12.5}`},
		{"cel", connect.Config{"filter": "[0,1,2,3,4,5,6,7,8,9].all(a, [0,1,2,3,4,5,6,7,8,9].all(b, [0,1,2,3,4,5,6,7,8,9].all(c, [0,1,2,3,4,5,6,7,8,9].all(d, " +
			"[0,1,2,3,4,5,6,7,8,9].all(e, [0,1,2,3,4,5,6,7,8,9].all(f, a + b + c + d + e + f + value.a > 0))))))"}, "cost limit"},
		{"cel", connect.Config{"filter": "[dyn(topic)]" + strings.Repeat(".map(x, x + x)", 25) + ".size() > 0"}, "cost limit"}, // as if it were known to be a text
		{"cel", connect.Config{"filter": "[dyn(bytes(topic))]" + strings.Repeat(".map(x, x + x)", 25) + ".size() > 0"}, "cost limit"},
		{"cel", connect.Config{"filter": "[dyn(topic)]" + strings.Repeat(".map(x, x + x)", 20) + ".size() > 1"}, ""},
		{"jq", connect.Config{"filter": ".a > 4"}, `t {"a":5,"d":12.5,"p":2.5,"s":null}`},
		{"jq", connect.Config{"filter": ".zz"}, ""},
		{"jq", connect.Config{"value": "{total: (.a * .p), $topic, at: $timestamp, big: 12345678901234567890}"}, `t {"at":1,"big":12345678901234567000,"topic":"t","total":12.5}`},
		{"jq", connect.Config{"value": `"{\"n\": [7, -1.5, 1e2]}" | fromjson`}, `t {"n":[7,-1.5,100]}`},
		{"jq", connect.Config{"value": "select(.a > 5)"}, ""},
		{"jq", connect.Config{"value": ".a, .p"}, "more than one result"},
		{"jq", connect.Config{"value": ".a.b"}, "expected an object"},
		{"jq", connect.Config{"value": "def f: f; f"}, "steps"},
		{"jq", connect.Config{"value": "[range(1e12)]"}, "steps"},
		{"jq", connect.Config{"value": ".a |"}, "invalid jq expression"},
		{"jq", connect.Config{}, "set at least one of"},
		{"jq", connect.Config{"value": "$ENV.PATH"}, "t null"},
	} {
		for i, record := range records {
			if got := express(t, x.class, x.config, record); got != x.want && (x.want == "" || !strings.Contains(got, x.want)) {
				t.Errorf("%s %v, record %d:\n got %s\nwant %s", x.class, x.config, i, got, x.want)
			}
		}
	}
}

func express(t *testing.T, class string, config connect.Config, record testRecord) string {
	plugin, ok := connect.Plugins{Transforms: All}.Transform(class)
	if !ok {
		t.Fatalf("there is no %s", class)
	}
	transform, err := plugin.New(plugin.Settings.Filled(config))
	if err != nil {
		return err.Error()
	}
	r, keep, err := transform(record.record(t, dataConverter(t)))
	switch {
	case err != nil:
		return err.Error()
	case !keep:
		return ""
	}
	text, err := plainJSON(t, r.Value)
	if err != nil {
		return err.Error()
	}
	return r.Topic + " " + text
}
