package task

import (
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzOffsetKeys holds that the key which is made of one that was read names the same, and is the only one that does.
func FuzzOffsetKeys(f *testing.F) {
	for _, key := range []string{`["lines",{"filename":"/a<b"}]`, ` [ "c" , {"z":12345678901234567890.0,"a":[null,{"\ud800":true}]} ]`, `["c",null]`, `["c"]`, `[1,2] 3`} {
		f.Add([]byte(key))
	}
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		connector, partition, err := parseKey(b)
		if err != nil {
			return
		}
		key, _ := keyOf(connector, partition)
		c, p, err := parseKey([]byte(key))
		if again, _ := keyOf(c, p); err != nil || c != connector || !reflect.DeepEqual(p, partition) || again != key {
			t.Errorf("%s became %s, and that %s: %v", b, key, again, err)
		}
	})
}
