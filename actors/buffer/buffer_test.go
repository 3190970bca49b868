package buffer

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/invariant"
)

func TestSizeClasses(t *testing.T) {
	for size := 1; size <= PooledMax; size += 4093 {
		class, capacity := classOf(size)
		if class < 0 || class >= classes || capacity < size || size > SizeMin && capacity > size*3/2+1 {
			t.Fatalf("size %d: class %d of %d bytes", size, class, capacity)
		}
		if again, same := classOf(capacity); again != class || same != capacity {
			t.Fatalf("class %d is not its own: %d, %d", class, again, same)
		}
	}
}

// CVE-2026-35554: a buffer went back to its pool while it was on its way, and records came to another topic.
func TestWhatSomebodyHoldsIsNotLentAgain(t *testing.T) {
	b := Get(SizeMin, nil)
	view := b.Bytes()
	view[0] = 1
	b.Retain()
	b.Release()
	for range 100 {
		Get(SizeMin, nil).Bytes()[0] = 2
	}
	if view[0] != 1 {
		t.Error("it was lent")
	}
	if b.Release(); invariant.Enabled && (view[0] == 1 || view[SizeMin-1] != view[0]) {
		t.Error("a view that outlives its buffer is not seen")
	}
}
