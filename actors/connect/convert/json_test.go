package convert

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func newTestJSON(t testing.TB, config connect.Config) *jsonConverter {
	c, err := newJSON(jsonPlugin.Settings.Filled(config))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestWhatKafkaReadsWronglyIsRefused has numbers too that a few bytes would make as large as the memory.
func TestWhatKafkaReadsWronglyIsRefused(t *testing.T) {
	for _, payload := range []string{`{"schema":{"type":"int32"},"payload":"5"}`, `{"schema":{"type":"int8"},"payload":300}`, `{"schema":{"type":"string"},"payload":5}`,
		`{"schema":{"type":"boolean"},"payload":1}`, `{"schema":{"type":"int64"},"payload":1.5}`, `{"schema":{"type":"map","keys":{"type":"bytes"},"values":{"type":"int8"}},"payload":[["AA==",1]]}`,
		`{"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"-2000000000"}},"payload":"BNI="}`} {
		if d, err := newTestJSON(t, nil).Read("t", []byte(payload)); err == nil {
			t.Errorf("%s: %#v", payload, d.Value)
		}
	}
}

func TestASchemaWithAFieldTwiceIsRefused(t *testing.T) {
	const record = `{"schema":{"type":"struct","fields":[{"type":"int8","field":"a"},{"type":"int8","optional":true,"field":"a"}]},"payload":{"a":1}}`
	if d, err := newTestJSON(t, nil).Read("t", []byte(record)); err == nil || !strings.Contains(err.Error(), "duplication") {
		t.Error(connect.TextOf(d.Value), err)
	}
}

// TestWhatIsLeftOutStandsForLittle has records of some kilobytes that were gigabytes for whoever wrote them out.
func TestWhatIsLeftOutStandsForLittle(t *testing.T) {
	doubled := `{"type":"int8","default":1}`
	for range 40 {
		doubled = `{"type":"array","items":` + doubled + `,"default":[null,null]}`
	}
	long := strings.Repeat("x", 50_000)
	many := func(items, one string, n int) string {
		return `{"schema":{"type":"array","items":` + items + `},"payload":[` + strings.Repeat(one+",", n) + one + `]}`
	}
	for name, c := range map[string]struct {
		record string
		ok     bool
	}{
		"defaults made of defaults": {many(doubled, "null", 0), false},
		"a long default, often":     {many(`{"type":"string","default":"`+long+`"}`, "null", 20_000), false},
		"a long name, often":        {many(`{"type":"struct","fields":[{"type":"int8","optional":true,"field":"`+long+`"}]}`, "{}", 20_000), false},
		"a long default, seldom":    {many(`{"type":"string","default":"`+long+`"}`, "null", 20), true},
		"a short name, often":       {many(`{"type":"struct","fields":[{"type":"int8","optional":true,"field":"a"}]}`, "{}", 20_000), true},
	} {
		if _, err := newTestJSON(t, nil).Read("t", []byte(c.record)); (err == nil) != c.ok {
			t.Errorf("%s: %.200v", name, err)
		}
	}
}

func TestNumbersThatAreNoneComeBack(t *testing.T) {
	c := newTestJSON(t, nil)
	for _, f := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		b, err := c.Write("t", connect.Data{Schema: connect.Float64Schema, Value: f})
		if err != nil {
			t.Fatal(err)
		}
		d, err := c.Read("t", b)
		if got, ok := d.Value.(float64); !ok || err != nil || got != f && !math.IsNaN(f) {
			t.Errorf("%s: %v, %v", b, d.Value, err)
		}
	}
}

func TestSchemasAreRememberedWithinBounds(t *testing.T) {
	c := newTestJSON(t, connect.Config{"schemas.cache.size": "2"})
	for i := range 10 {
		b, err := c.Write("t", connect.Data{Schema: &connect.Schema{Type: connect.TypeString, Version: i}, Value: "x"})
		if err != nil {
			t.Fatal(err)
		}
		first, _ := c.Read("t", b)
		second, _ := c.Read("t", b)
		if first.Schema != second.Schema || len(c.jsonReader.known.m) > 2 || len(c.jsonWriter.known.m) > 2 {
			t.Fatalf("%p, %p, %d and %d remembered", first.Schema, second.Schema, len(c.jsonReader.known.m), len(c.jsonWriter.known.m))
		}
	}
}

// TestEnvelopesThatBeginAlike guards the short way for them.
func TestEnvelopesThatBeginAlike(t *testing.T) {
	c := newTestJSON(t, nil)
	for _, x := range []struct{ in, want string }{
		{`{"schema":{"type":"string"},"payload":"a"}`, "a"},
		{`{"schema":{"type":"string"},"payload":"b"}`, "b"},
		{`{"schema":{"type":"string"},"payload":"c" }`, "c"},
		{`{"schema":{"type":"string"},"payload":"d","payload":"e"}`, "e"},
		{`{"schema":{"type":"string"},"payload":"d","schema":{"type":"int8"},"payload":5}`, "5"},
		{`{"schema":{"type":"string"},"payload":"f","x":1}`, ""},
		{`{"schema":{"type":"string"},"payload":"g"`, ""},
		{`{"payload":"h","schema":{"type":"string"}}`, "h"},
	} {
		in := []byte(x.in)
		d, err := c.Read("t", in)
		if (err == nil) != (x.want != "") || err == nil && connect.TextOf(d.Value) != x.want || string(in) != x.in {
			t.Errorf("%s: %v, %v", x.in, d.Value, err)
		}
	}
}

// TestWhatWasReadBeforeChangesNothing has envelopes of all kinds follow each other.
func TestWhatWasReadBeforeChangesNothing(t *testing.T) {
	schemas := []string{`{"type":"string"}`, `{"type":"string","optional":true}`, `{"type":"int8"}`, `null`, `{"type":"struct","fields":[{"type":"int8","field":"schema"}]}`, `{"type":"none"}`, `5`}
	payloads := []string{`"a"`, `5`, `null`, `{"schema":5}`, `{"schema":{"type":"string"},"payload":"b"}`, `[`, `"a","payload":6`, `5,"schema":{"type":"int8"}`, `5,"x":1`, `5}}`}
	forms := []string{`{"schema":%s,"payload":%s}`, `{"payload":%[2]s,"schema":%[1]s}`, `{"schema":%s,"payload":%s} `, `{"schema":%s,"payload":%s`}
	rapid.Check(t, func(t *rapid.T) {
		c, _ := newJSON(jsonPlugin.Settings.Filled(nil))
		for range 20 {
			text := fmt.Sprintf(rapid.SampledFrom(forms).Draw(t, "form"), rapid.SampledFrom(schemas).Draw(t, "schema"), rapid.SampledFrom(payloads).Draw(t, "payload"))
			fresh, _ := newJSON(jsonPlugin.Settings.Filled(nil))
			got, err := c.Read("t", []byte(text))
			want, wrong := fresh.Read("t", []byte(text))
			if (err == nil) != (wrong == nil) || err == nil && !reflect.DeepEqual(got, want) {
				t.Fatalf("%s is %v (%v), and %v (%v) for who reads nothing else", text, got, err, want, wrong)
			}
		}
	})
}

func FuzzJSON(f *testing.F) {
	f.Add([]byte(`{"schema":{"type":"struct","fields":[{"type":"map","keys":{"type":"int8"},"values":{"type":"double"},"field":"a"}]},"payload":{"a":[[1,2.5]]}}`))
	f.Add([]byte(`{"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"-2000000000"}},"payload":"BNI="}`))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		c := newTestJSON(t, nil)
		d, err := c.Read("t", b)
		if err != nil {
			return
		}
		if out, err := c.Write("t", d); err == nil && out != nil {
			if _, err := c.Read("t", out); err != nil {
				t.Errorf("%s was written and is not read: %v", out, err)
			}
		}
	})
}

// BenchmarkJSON is a row of a table as change data capture has it.
func BenchmarkJSON(b *testing.B) {
	row := &connect.Schema{Type: connect.TypeStruct, Optional: true}
	for _, name := range strings.Fields("id name email city street country phone note") {
		s := connect.StringSchema
		if name == "id" {
			s = connect.Int64Schema
		}
		row.Fields = append(row.Fields, connect.Field{Name: name, Schema: s.OrNull()})
	}
	envelope := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "before", Schema: row}, {Name: "after", Schema: row}, {Name: "op", Schema: connect.StringSchema}}}
	after := connect.NewStruct(row).Set("id", int64(12345))
	for i := range after.Values[1:] {
		after.Values[i+1] = "a text of some length"
	}
	d := connect.Data{Schema: envelope, Value: connect.NewStruct(envelope).Set("after", after).Set("op", "c")}
	for _, schemas := range []string{"true", "false"} {
		c := newTestJSON(b, connect.Config{"schemas.enable": schemas})
		text, err := c.Write("t", d)
		if err != nil {
			b.Fatal(err)
		}
		b.Run("write/schemas="+schemas, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			b.ReportAllocs()
			for b.Loop() {
				_, _ = c.Write("t", d)
			}
		})
		b.Run("read/schemas="+schemas, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			b.ReportAllocs()
			for b.Loop() {
				_, _ = c.Read("t", text)
			}
		})
	}
}

func TestWhatBeginsWithAPointIsNoNumber(t *testing.T) {
	for _, text := range []string{".5", ".100", ".-5"} {
		if d := Literal(text); d.Value != text {
			t.Errorf("%s is %v", text, d.Value)
		}
	}
}

func FuzzLiterals(f *testing.F) {
	f.Add(`{"a":[1,2.5,null],"b":"\"x"}`)
	f.Add(`[1e-99999,2019-08-23T14:34:54.346Z]`)
	fuzztest.Run(f, func(t *testing.T, text string) {
		d, err := simpleHeader{}.Read("t", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (simpleHeader{}).Write("t", d); err != nil {
			t.Fatal(err)
		}
		if _, err := newTestJSON(t, nil).Write("t", d); err != nil {
			t.Fatalf("%q became %#v: %v", text, d, err)
		}
	})
}
