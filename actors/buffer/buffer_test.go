package buffer

import "testing"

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
