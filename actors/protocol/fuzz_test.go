package protocol

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzTable: whatever comes out of a link can be sent on as it is, and be refused with an answer that can be sent back.
func FuzzTable(f *testing.F) {
	table := Table()
	encode := func(t testing.TB, msg any) []byte {
		frame, err := table.Encode(nil, msg, 0)
		if err != nil {
			t.Fatalf("%T: %v", msg, err)
		}
		return frame
	}
	for _, e := range table.Entries() {
		f.Add(encode(f, filled(e.Message)))
	}
	fuzztest.Run(f, func(t *testing.T, frame []byte) {
		msg, err := table.Decode(frame, len(frame), 0)
		if err != nil {
			return
		}
		frame = encode(t, msg)
		if again, err := table.Decode(frame, len(frame), 0); err != nil || !bytes.Equal(encode(t, again), frame) {
			t.Fatalf("%+v comes back as %+v, %v", msg, again, err)
		}
		if m, ok := msg.(actors.Refusable); ok {
			if _, answer := m.Refused(actors.RefusedUnknown); answer != nil {
				encode(t, answer)
			}
		}
	})
}
