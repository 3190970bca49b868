package mysql

import (
	"encoding/binary"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/shopspring/decimal"

	"github.com/troupe-broker/troupe/actors/connect"
)

// container encodes an array or an object in MySQL's binary JSON format. Every value starts with its kind.
func container(kind byte, keys []string, values ...string) string {
	width := 2 << (kind & 1)
	number := func(n int) string { return string(binary.LittleEndian.AppendUint32(nil, uint32(n))[:width]) }
	start := 2*width + len(keys)*(width+2) + len(values)*(1+width)
	var entries, data string
	for _, key := range keys {
		entries += number(start+len(data)) + number(len(key))[:2]
		data += key
	}
	for _, value := range values {
		entries += value[:1] + number(start+len(data))
		data += value[1:]
	}
	return string(rune(kind)) + number(len(values)) + number(start+len(data)) + entries + data
}

func TestDecimalsInJSONAreNumbersWhateverTheHostSets(t *testing.T) {
	if decimal.MarshalJSONWithoutQuotes {
		t.Fatal("importing the connector changed how the process marshals decimals")
	}
	defer func() { decimal.MarshalJSONWithoutQuotes = false }()
	const price, debt, text = "\x0f\xf6\x04\x04\x02\x8c\x32", "\x0f\xf6\x04\x04\x02\x73\xcd", "\x0c\x0412.5"
	small := container(replication.JSONB_SMALL_ARRAY, nil, text, price, debt)
	large := container(replication.JSONB_LARGE_ARRAY, nil, price, text)
	keys := []string{"z", "a<", "bbb"}
	documents := [][2]string{
		{price, `12.5`},
		{small, `["12.5",12.5,-12.5]`},
		{container(replication.JSONB_SMALL_OBJECT, keys, text, price, debt), `{"a\u003c":12.5,"bbb":-12.5,"z":"12.5"}`},
		{container(replication.JSONB_LARGE_OBJECT, keys[:1], large), `{"z":[12.5,"12.5"]}`},
	}
	for _, decimal.MarshalJSONWithoutQuotes = range []bool{false, true} {
		for _, d := range documents {
			records, err := follows(t, []byte(logDocument(d[0])), false, logConfig(connect.Config{}))
			if err != nil {
				t.Fatal(err)
			}
			row := records[len(records)-1].Value.Value.(*connect.Struct).Get("after").(*connect.Struct)
			if got := row.Get("a"); got != d[1] {
				t.Errorf("got %v, want %s", got, d[1])
			}
		}
	}
}
