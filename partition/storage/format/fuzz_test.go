package format

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzSmallFiles(f *testing.F) {
	f.Add(EncodeOffsets([]PartitionOffset{{Offset: 7}}))
	f.Add(EncodePositions([]PartitionPosition{{Position: Position{Offset: 7}}}))
	f.Add(EncodeLowered(Position{Offset: 7, Lowered: 1}, true))
	f.Add(AbortedTxn{ProducerID: 1, FirstOffset: 2, LastOffset: 3}.AppendTo(nil))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		_, _ = ParseOffsets(string(b))
		_, _ = ParseNamedOffsets(string(b))
		_, _, _ = ParseLowered(b)
		if len(b) >= len(AbortedTxn{}.AppendTo(nil)) {
			_, _ = ParseAborted(b)
		}
		if entries, reason := ParsePositions(b); reason == "" && !bytes.Equal(EncodePositions(entries), b) {
			t.Errorf("%x is read as %+v", b, entries)
		}
	})
}
