package streams

import "reflect"

// nilTest returns a function that reports whether a T stands for null. It returns nil if no T does: only nil pointers
// do.
func nilTest[T any]() func(T) bool {
	if reflect.TypeFor[T]().Kind() != reflect.Pointer {
		return nil
	}
	var null T
	return func(v T) bool { return any(v) == any(null) }
}

// isNull is nilTest for any type.
func isNull[T any]() func(T) bool {
	if test := nilTest[T](); test != nil {
		return test
	}
	return func(T) bool { return false }
}

// mapsNull reports whether a function from V to V2 can tell a null value from others, and can return one. Otherwise a
// tombstone stays a tombstone whatever the function returns.
func mapsNull[V, V2 any]() bool { return nilTest[V]() != nil && nilTest[V2]() != nil }

// markingNulls sets NoKey and NoValue for nil pointers before next gets a record.
func markingNulls[K, V any](next receiver[K, V]) receiver[K, V] {
	if nilTest[K]() == nil && nilTest[V]() == nil {
		return next
	}
	noKey, noValue := isNull[K](), isNull[V]()
	return func(r Record[K, V]) {
		r.NoKey, r.NoValue = r.NoKey || noKey(r.Key), r.NoValue || noValue(r.Value)
		next(r)
	}
}

// Pointer adapts a serde to pointers, so that functions can see and return null as nil. The bytes are those of s.
func Pointer[T any](s Serde[T]) Serde[*T] {
	s = s.or(Default[T]())
	out := Serde[*T]{
		Append: func(b []byte, v *T) ([]byte, error) {
			if v == nil {
				return b, nil
			}
			return s.Append(b, *v)
		},
		Parse: func(b []byte) (*T, error) { v, err := s.Parse(b); return &v, err },
		Loses: s.Loses, partition: s.partition, format: s.format,
	}
	if s.AppendRecord != nil {
		out.AppendRecord = func(b []byte, v *T, headers []Header, key bool) ([]byte, []Header, error) {
			if v == nil {
				return b, headers, nil
			}
			return s.AppendRecord(b, *v, headers, key)
		}
	}
	if s.ParseRecord != nil {
		out.ParseRecord = func(b []byte, headers []Header, key bool) (*T, []Header, error) {
			v, headers, err := s.ParseRecord(b, headers, key)
			return &v, headers, err
		}
	}
	return out
}
