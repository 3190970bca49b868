package frame

import (
	"bytes"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzSplit(f *testing.F) {
	f.Add(append(Append(nil, 7), "payload"...), []byte{}, false)
	f.Add([]byte("payload"), append(Append(nil, 7), 0), true)
	f.Add([]byte("payload"), []byte("\x010123456789abcdef"), true)
	fuzztest.Run(f, func(t *testing.T, data, header []byte, hasHeader bool) {
		if !hasHeader {
			header = nil
		}
		id, payload, err := Split(data, header)
		if err != nil {
			return
		}
		prefix := Append(nil, id.Number)
		if id.IsGUID {
			prefix = append([]byte{magicGUID}, id.GUID[:]...)
		}
		if !bytes.Equal(slices.Concat(prefix, payload), slices.Concat(header, data)) {
			t.Errorf("%x with the header %x is read as %v and %x", data, header, id, payload)
		}
	})
}
