package postgres

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzChange(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x01K\x00\x02t\x00\x00\x00\x011nN\x00\x02t\x00\x00\x00\x012u"))
	fuzztest.Run(f, func(t *testing.T, message []byte) {
		var r changeReader
		if c, _ := r.read("u", message); len(c.Before)+len(c.After) > len(message) {
			t.Errorf("%d cells of %d bytes", len(c.Before)+len(c.After), len(message))
		}
	})
}

// FuzzValues has a type by its name, and the text of a value of it, or of an array.
func FuzzValues(f *testing.F) {
	for name, text := range map[string]string{
		"numeric": "-12.50", "money": "-$1,234.50", "bytea": `\x00ff`, "date": "0044-03-15 BC", "time": "24:00:00", "timestamp": "294276-12-31 23:59:59.999999", "timetz": "01:02:03+05:30:15",
		"timestamptz": "-infinity", "interval": "-1 years 2 mons -3 days +04:05:06.7", "hstore": `"a"=>NULL, "\""=>"b"`, "point": "(1,2e3)", "path": "[(1,2),(3,4)]", "box": "(1,2),(3,4)",
		"polygon": "((0,0),(1,1),(1,0))", "circle": "<(1,2),3>", "line": "{1,2,3}", "varbit": "101", "bit": "1", "float4": "NaN", "text": `[0:1]={"a\\",NULL,{b}}`,
	} {
		f.Add(name, int32(-1), text)
		f.Add(name, int32(6), `{"`+text+`",NULL}`)
	}
	f.Add("box", int32(-1), "(0,0)")
	f.Add("timestamptz", int32(7), "")
	fuzztest.Run(f, func(t *testing.T, name string, modifier int32, text string) {
		for _, modes := range []forms{
			{decimal: "precise", time: "adaptive", interval: "numeric", binary: "bytes", hstore: "json", moneyDigits: 2},
			{decimal: "string", time: "isostring", interval: "string", binary: "hex", hstore: "map"},
			{decimal: "double", time: "connect", binary: "base64"},
		} {
			one, ok := modes.known(&dataType{name: name}, modifier)
			if !ok {
				return
			}
			for _, codec := range []debezium.Codec{one, list(one)} {
				if v, err := codec.Parse(text); err == nil {
					if b, _ := convert.PlainJSON().Write("t", connect.Data{Schema: codec.Schema, Value: v}); len(b) > 2000*(1+len(text)) {
						t.Errorf("%q became %d bytes", text, len(b))
					}
				}
			}
		}
	})
}
