package wire

import (
	"encoding/binary"
	"testing"
)

// CVE-2026-111115: tagged fields of two bytes each took far more.
func TestAStructureHasTenThousandTagsAtMost(t *testing.T) {
	for n, taken := range map[uint64]bool{10_000: true, 10_001: false} {
		body := binary.AppendUvarint(nil, n)
		for key := range n {
			body = append(binary.AppendUvarint(body, key), 0)
		}
		r := NewReader(body, true)
		if r.Tags(nil); (r.Err() == nil) != taken {
			t.Errorf("%d tagged fields that are all there: %v", n, r.Err())
		}
	}
}

// CVE-2026-111108.
func TestAnArrayHasAMillionElementsAtMost(t *testing.T) {
	for n, taken := range map[int]bool{1_000_000: true, 1_000_001: false} {
		r := NewReader(append(binary.BigEndian.AppendUint32(nil, uint32(n)), make([]byte, n)...), false)
		if got := r.Array(1); (got == n) != taken || (r.Err() == nil) != taken {
			t.Errorf("%d elements that are all there: %d, %v", n, got, r.Err())
		}
	}
}
