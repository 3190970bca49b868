package s3

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzLines has an object of lines, and its name.
func FuzzLines(f *testing.F) {
	for compression, extension := range map[string]string{"none": ".bin", "gzip": ".json.gz", "zstd": ".json.zst"} {
		var b bytes.Buffer
		w, _ := lines(compression, func(connect.Data) ([]byte, error) { return []byte(`{"a":[1,"x"]}`), nil })(&b, nil)
		w.write(connect.Data{})
		w.close()
		f.Add("topics/t/partition=1/t+1+0000000005"+extension, b.Bytes())
	}
	f.Add("t+0+0.bin.zst", []byte("\x28\xb5\x2f\xfd\x00\x98\x09\x00\x00x")) // a window of 512 MiB
	const most, count = 1 << 10, 8
	fuzztest.Usual.Plus(3*windowMax).Run(f, func(t *testing.T, key string, object []byte) { // zstd keeps two, and a block
		o, ok := parseName(key)
		if !ok {
			return
		}
		name := objectName("dir", "a+1+2.b", &connect.Record{Original: o.partition, Offset: o.offset}, o.extension)
		if again, _ := parseName(name); again != (named{name, o.partition, o.offset, o.extension}) {
			t.Errorf("%q is written as %q, which is %+v", key, name, again)
		}
		r := &reader{cancel: func() {}}
		defer r.close()
		err := r.lines(bytes.NewReader(object), o.extension, most)
		for i := 0; i < count && err == nil; i++ {
			_, err = r.read()
		}
	})
}
