package columns

import "github.com/troupe-broker/troupe/actors/connect"

// avroSlabs has the memory for the parts of one value, which would otherwise take an allocation each. No two values
// share a slab, so a row that is kept keeps only its own.
type avroSlabs struct {
	values  slab[any]
	structs slab[connect.Struct]
}

// next prepares for another value, which is probably like the last.
func (s *avroSlabs) next() {
	s.values.next()
	s.structs.next()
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
