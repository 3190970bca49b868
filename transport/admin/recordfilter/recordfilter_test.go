//go:build !noconnect

package recordfilter

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
)

func order() *Record {
	return &Record{
		Topic: "orders", Partition: 2, Offset: 7, Timestamp: 1769860800000, Key: Data{Bytes: []byte("42")},
		Value: Data{Bytes: []byte(`{"cents":150,"rate":19.90,"id":9007199254740993,"big":18446744073709551615,
			"n\u0061me":"Jos\u00e9","a.b":{"*":true},"none":null,"at":"2026-01-31T12:00:00.000Z",
			"items":[{"sku":"x","count":1},{"sku":"y","count":3}]}`)},
		Headers: []record.Header{{Key: "source", Value: []byte("app")}, {Key: "source", Value: []byte("web")},
			{Key: "trace-id", Value: []byte{0, 255}}},
	}
}

// outcome is true, false, or the text of the failure.
func outcome(ctx context.Context, text string, r *Record) string {
	e, err := Compile(ctx, text)
	switch {
	case err != nil:
		return "invalid: " + err.Error()
	case e.Match(r):
		return "true"
	case e.Failed > 0:
		return "failed: " + e.Example
	}
	return "false"
}

func TestExpressions(t *testing.T) {
	for text, want := range map[string]string{
		`value.cents > 100 && value.rate == 19.9 && value.cents + 0.5 > 150`:   "true",
		`value.id == 9007199254740992`:                                         "false",
		`value.id == 9007199254740993 && value.big == 18446744073709551615u`:   "true",
		`value.name == "José" && value["a.b"]["*"] && value.none == null`:      "true",
		`value.items.exists(i, i.sku == "y" && i.count > 2)`:                   "true",
		`value.items.filter(i, i.count > 0).size() == 2`:                       "true",
		`value.items.exists_one(i, i.count > 0)`:                               "false",
		`value.items[1] == {"sku": "y", "count": 3} && "cents" in value`:       "true",
		`value.cents in [1, 150] && value.name.matches("(?i)^JOS")`:            "true",
		`has(value.cnts) || value.?cnts.orValue(0) > 0`:                        "false",
		`timestamp(value.at) == timestamp && value.at > "2026-01-31"`:          "true",
		`headers.source == "web" && headers["trace-id"] == b"\x00\xff"`:        "true",
		`int(key) == 42 && topic == "orders" && partition == 2 && offset == 7`: "true",
		`value.name.upperAscii() == "JOSé"`:                                    "true",
		`value.cnts > 100`:                                                     "no such key: cnts",
		`key in [42]`:                                                          "cannot compare string with int",
		`key in [42, "7"] || key in []`:                                        "false",
		`key == 42`:                                                            "cannot compare string with int",
		`value.cents != "150"`:                                                 "cannot compare int with string",
		`value.cents`:                                                          "the result is of type int",
		`cents > 100`:                                                          "invalid: column 1: undeclared",
		`value.cents = 1`:                                                      "invalid: column",
		`offset + 1 > `:                                                        "invalid",
		`offset`:                                                               "invalid: the filter is of type int",
		`value.items.map(i, i).size() > 0`:                                     "invalid",
		`[value, value].size() > 0`:                                            "only constants",
		`[[value]] + [[value]] == []`:                                          "cannot add to list",
		`value.name.matches(value.name)`:                                       "must be a constant",
		`value.name.matches("(a{30}){30}")`:                                    "too large",
		strings.Repeat(" ", 1000) + "true":                                     "longer than 1000",
	} {
		if got := outcome(t.Context(), text, order()); got != want && (len(want) < 6 || !strings.Contains(got, want)) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestOnlyValidJSONHasFields(t *testing.T) {
	for value, want := range map[string]string{
		"\ufeff {\"n\": 2}\n": "true", `{"n":2,oops}`: "not valid JSON", `{"n":2`: "not valid JSON", `n=2`: "not JSON",
		`{"m":{"n":2}}`: "no such key", `{"n":0}`: "false",
		strings.Repeat("[", 30<<20): "not valid JSON",
	} {
		got := outcome(t.Context(), "value.n > 1", &Record{Value: Data{Bytes: []byte(value)}})
		if got != want && (len(want) < 6 || !strings.Contains(got, want)) {
			t.Errorf("%.40s: got %s, want %s", value, got, want)
		}
	}
	for _, line := range []string{"[INFO] started", "{user} started}"} {
		r := &Record{Value: Data{Bytes: []byte(line)}}
		if got := outcome(t.Context(), `value.contains("started")`, r); got != "true" {
			t.Errorf("%s: %s", line, got)
		}
	}
	if got := outcome(t.Context(), "value == null && key == null", &Record{}); got != "true" {
		t.Errorf("a tombstone: %s", got)
	}
}

func TestTheWorkForOneRecordIsBounded(t *testing.T) {
	large := &Record{Value: Data{Bytes: []byte(`{"l":[` + strings.Repeat("1,", 2000) + `1],"s":"` +
		strings.Repeat("x", 40_000) + `","deep":` + strings.Repeat("[", 5000) + strings.Repeat("]", 5000) + `}`)}}
	for text, want := range map[string]string{
		`value.l.exists(a, value.l.exists(b, a + b == 3))`: "cost limit",
		`value.s + value.s == ""`:                          "longer than",
		`value.deep == value.deep`:                         "too large to compare",
		`value.deep[0] in value.deep`:                      "too large to compare",
	} {
		if got := outcome(t.Context(), text, large); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestTextIsFoundThroughEscapes(t *testing.T) {
	for data, text := range map[string]string{
		`Jos\u00e9`: "José", `Jos\u00E9`: "José", `\ud83d\ude00`: "😀", `a\/b`: "a/b", `say \"hi\"`: `say "hi"`,
		`"{\"n\":\"Jos\\u00e9\"}"`: "José", `C:\users\`: `C:\users\`, `\u003cb\u003e`: "<b>", `\u00e9 \`: `é \`,
	} {
		test := Unescaping(func(b []byte) bool { return bytes.Contains(b, []byte(text)) })
		if !test([]byte(data)) || test([]byte(`other \u0041\`)) {
			t.Errorf("%s in %s", text, data)
		}
	}
}

func TestColumns(t *testing.T) {
	columns, err := ParseColumns(`value.rate, value.items[1].sku,value["a.b"]["*"],value.nothing,headers.source,` +
		`headers["trace-id"],key.id,value.cents.x`)
	var got []string
	for _, c := range columns {
		got = append(got, c.Of(order()))
	}
	if want := `19.90|"y"|true||"web"|"00ff"||`; err != nil || strings.Join(got, "|") != want {
		t.Errorf("got %q, %v, want %s", got, err, want)
	}
	for _, text := range []string{"cents", "value", "value.a value.b", `value["\x"]`, strings.Repeat("key.a,", 17)} {
		if _, err := ParseColumns(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func BenchmarkFilter(b *testing.B) {
	e, err := Compile(b.Context(), "value.cents > 99999")
	if err != nil {
		b.Fatal(err)
	}
	r := &Record{Value: Data{Bytes: []byte(
		`{"id":"order-05123456","customer":"customer-12345","status":"shipped","country":"DE","cents":1234}`)}}
	for b.Loop() {
		e.Match(r)
	}
}
