package record

import (
	"bytes"
	"io"
	"runtime"
	"testing"
	"testing/synctest"
)

func TestCodecsWorkAcrossSynctestBubbles(t *testing.T) {
	want := bytes.Repeat([]byte("record"), 1000)
	roundTrip := func(t *testing.T) {
		for _, codec := range []Codec{Gzip, Snappy, LZ4, Zstd} {
			packed, err := Compress(codec, 0, nil, want)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := Decompress(codec, nil, packed, len(want)); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%v: %d bytes, %v", codec, len(got), err)
			}
			s, _, err := openStream(codec, packed, 1<<20, 1<<20, Unpacking{})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(s.r); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%v as a stream: %d bytes, %v", codec, len(got), err)
			}
			s.close()
		}
	}
	runtime.GC()
	runtime.GC() // two collections empty the pools
	synctest.Test(t, roundTrip)
	synctest.Test(t, roundTrip)
	roundTrip(t)
}
