package wire

import (
	"encoding/binary"
	"testing"
)

func TestAnArrayHasAMillionElementsAtMost(t *testing.T) {
	for n, taken := range map[int]bool{1_000_000: true, 1_000_001: false} {
		r := NewReader(append(binary.BigEndian.AppendUint32(nil, uint32(n)), make([]byte, n)...), false)
		if got := r.Array(1); (got == n) != taken || (r.Err() == nil) != taken {
			t.Errorf("%d elements that are all there: %d, %v", n, got, r.Err())
		}
	}
}
