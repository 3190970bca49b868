package columns

import (
	"unsafe"

	"github.com/troupe-broker/troupe/actors/connect"
)

// avroSlabs has the memory for the parts of one value, which would otherwise take an allocation each. No two values
// share a slab, so a row that is kept keeps only its own.
type avroSlabs struct {
	values  slab[any]
	structs slab[connect.Struct]
	strings slab[string]
	longs   slab[int64]
}

// next prepares for another value, which is probably like the last.
func (s *avroSlabs) next() {
	s.values.next()
	s.structs.next()
	s.strings.next()
	s.longs.next()
}

// slab hands out zeroed elements.
type slab[T any] struct {
	free       []T
	used, size int // size is that of the next allocation
}

// slabMax bounds the elements that are allocated before they are needed.
const slabMax = 256

func (s *slab[T]) next() { *s = slab[T]{size: min(s.used, slabMax)} }

func (s *slab[T]) take(n int) []T {
	if n > len(s.free) {
		s.free = make([]T, max(n, s.size))
		s.size = min(max(s.used, len(s.free))/4+1, slabMax)
	}
	taken := s.free[:n:n]
	s.free, s.used = s.free[n:], s.used+n
	return taken
}

// box is any(v) without an allocation of its own. An interface value is a type and a pointer to immutable data, which
// may be part of a larger object. T must not be a pointer, which an interface holds directly.
func box[T string | int64](s *slab[T], v T) any {
	var zero T
	boxed, data := any(zero), &s.take(1)[0]
	*data = v
	(*[2]unsafe.Pointer)(unsafe.Pointer(&boxed))[1] = unsafe.Pointer(data)
	return boxed
}
