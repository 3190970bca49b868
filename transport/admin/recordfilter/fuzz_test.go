package recordfilter

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/record"
)

const fuzzedDocument = `{"a":7,"b":{"a":"x\u00e9"},"items":[{"sku":1.5},null],"a b":true}`

// recordWith has data as its key, its value and the header h.
func recordWith(data []byte) *Record {
	headers := []record.Header{{Key: "h", Value: data}}
	return &Record{Topic: "t", Key: Data{Bytes: data}, Value: Data{Bytes: data}, Headers: headers}
}

func FuzzColumns(f *testing.F) {
	f.Add(`value.items[0].sku, key["a b"],headers["h"],headers.h.b`, []byte(fuzzedDocument))
	fuzztest.Run(f, func(t *testing.T, text string, data []byte) {
		columns, _ := ParseColumns(text)
		for _, c := range columns {
			field := c.Of(recordWith(data))
			if field != "" && !isJSON([]byte(field)) {
				t.Errorf("%s of %q is %q, which is not JSON", c.Path, data, field)
			}
		}
	})
}

func FuzzUnescaping(f *testing.F) {
	f.Add([]byte(`\\u00e9 \ud83d\ude00 \/ \u12 \`))
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		before := bytes.Clone(data)
		Unescaping(func(unescaped []byte) bool {
			if len(unescaped) > len(data) || !bytes.Equal(data, before) {
				t.Errorf("%q becomes %q, and leaves %q", before, unescaped, data)
			}
			return false
		})(data)
	})
}
