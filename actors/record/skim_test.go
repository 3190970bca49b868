package record

import (
	"bytes"
	"testing"
)

// A key is told alike whatever the codec, and whether its record fits the window or not.
func TestEachKey(t *testing.T) {
	long := bytes.Repeat([]byte("0123456789"), windowSize/5)
	keys := [][]byte{[]byte("a"), nil, {}, long[:KeyHeadMax+1], long}
	for codec := None; codec.Known(); codec++ {
		b := NewBuilder(Options{Codec: codec})
		for _, key := range keys {
			b.Append(1, key, nil, nil)
			b.Append(1, key, long, nil)
		}
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		seen := 0
		err = batch.EachKey(Unpacking{}, func(offset int64, key []byte) error {
			want := keys[offset/2]
			if seen++; !bytes.Equal(key, want[:min(len(want), KeyHeadMax)]) || (key == nil) != (want == nil) {
				t.Errorf("%v: offset %d has a key of %d bytes, null: %v", codec, offset, len(key), key == nil)
			}
			return nil
		})
		if err != nil || seen != 2*len(keys) {
			t.Errorf("%v: %d keys, %v", codec, seen, err)
		}
	}
}
