package streams

import (
	"fmt"
	"slices"
)

// Stream is a stream of records.
type Stream[K, V any] struct {
	b     *Builder
	at    *node
	key   Serde[K]
	value Serde[V]
	// moved says that keys are not those by which the partitions were chosen.
	moved bool
	by    partitioning[K] // unless moved
	topic *Topic[K, V]    // if at is its source node
}

// after is the stream with the same keys and values behind another node.
func (s *Stream[K, V]) after(at *node) *Stream[K, V] {
	out := *s
	out.at, out.topic = at, nil
	return &out
}

// withValues is the stream with the same keys and other values behind another node.
func withValues[V2, K, V any](s *Stream[K, V], at *node) *Stream[K, V2] {
	return &Stream[K, V2]{b: s.b, at: at, key: s.key, value: Default[V2](), moved: s.moved, by: s.by}
}

// With says how keys and values are written in internal topics and stores from here on, where that is not to be their Default.
func With[K, V any](s *Stream[K, V], key Serde[K], value Serde[V]) *Stream[K, V] {
	out := *s
	out.key, out.value = key.or(s.key), value.or(s.value)
	return &out
}

// Filter keeps the records for which keep is true. For a null key or value, keep gets the zero value.
func Filter[K, V any](s *Stream[K, V], keep func(K, V) bool) *Stream[K, V] {
	return s.after(step(s.b, "filter", func(t *Task, next receiver[K, V]) receiver[K, V] {
		return func(r Record[K, V]) {
			if keep(r.Key, r.Value) {
				next(r)
			}
		}
	}, s.at))
}

// MapValues maps each value. A tombstone stays one, and to is not called for it, unless V and V2 are both pointers.
func MapValues[K, V, V2 any](s *Stream[K, V], to func(V) V2) *Stream[K, V2] {
	return MapValuesWithKey(s, func(_ K, value V) (V2, error) { return to(value), nil })
}

// MapValuesWithKey is MapValues for a function that needs the key or can fail. Its error is a processing error.
func MapValuesWithKey[K, V, V2 any](s *Stream[K, V], to func(K, V) (V2, error)) *Stream[K, V2] {
	seesNull := mapsNull[V, V2]()
	return withValues[V2](s, step(s.b, "map values", func(t *Task, next receiver[K, V2]) receiver[K, V] {
		return func(r Record[K, V]) {
			var v V2
			if !r.NoValue || seesNull {
				var err error
				v, err = to(r.Key, r.Value)
				t.reject(err)
				r.NoValue = false
			}
			next(with(r, r.Key, v))
		}
	}, s.at))
}

// FlatMapValues makes a record of each value that to emits. The key stays, so no repartitioning follows. A tombstone is
// treated as by MapValues. An error is a processing error; what was emitted before it remains.
func FlatMapValues[K, V, V2 any](s *Stream[K, V], to func(key K, value V, emit func(V2)) error) *Stream[K, V2] {
	seesNull := mapsNull[V, V2]()
	return withValues[V2](s, step(s.b, "flat map values", func(t *Task, next receiver[K, V2]) receiver[K, V] {
		var from Record[K, V]
		emit := func(value V2) { next(with(from, from.Key, value)) }
		return func(r Record[K, V]) {
			if from = r; r.NoValue && !seesNull {
				var null V2
				emit(null)
				return
			}
			from.NoValue = false
			t.reject(to(r.Key, r.Value, emit))
		}
	}, s.at))
}

// Map makes another key and value of each record. For a tombstone, to gets the zero value, and the result is a
// tombstone with the new key, unless V and V2 are both pointers.
func Map[K, V, K2, V2 any](s *Stream[K, V], to func(K, V) (K2, V2)) *Stream[K2, V2] {
	return FlatMap(s, func(key K, value V, emit func(K2, V2)) { emit(to(key, value)) })
}

// FlatMap makes any number of records of each: those that to emits. A tombstone is treated as by Map.
func FlatMap[K, V, K2, V2 any](s *Stream[K, V], to func(key K, value V, emit func(K2, V2))) *Stream[K2, V2] {
	seesNull := mapsNull[V, V2]()
	at := step(s.b, "map", func(t *Task, next receiver[K2, V2]) receiver[K, V] {
		var from Record[K, V]
		emit := func(key K2, value V2) {
			out := Record[K2, V2]{Key: key, Timestamp: from.Timestamp, Headers: from.Headers}
			if out.NoValue = from.NoValue && !seesNull; !out.NoValue {
				out.Value = value
			}
			next(out)
		}
		return func(r Record[K, V]) {
			from = r
			to(r.Key, r.Value, emit)
		}
	}, s.at)
	return &Stream[K2, V2]{b: s.b, at: at, key: Default[K2](), value: Default[V2](), moved: true}
}

// SelectKey gives each record another key. For a tombstone, by gets the zero value.
func SelectKey[K, V, K2 any](s *Stream[K, V], by func(K, V) K2) *Stream[K2, V] {
	out := FlatMap(s, func(key K, value V, emit func(K2, V)) { emit(by(key, value), value) })
	out.value = s.value
	return out
}

// Peek shows each record to see, and passes it on.
func Peek[K, V any](s *Stream[K, V], see func(Record[K, V])) *Stream[K, V] {
	return s.after(step(s.b, "peek", func(t *Task, next receiver[K, V]) receiver[K, V] {
		return func(r Record[K, V]) {
			r.Headers = ownHeaders(r.Headers) // a change that see makes must not reach other branches
			see(r)
			next(r)
		}
	}, s.at))
}

// Branch splits a stream. Each record goes to the branch of the first condition that is true, or else to the last
// branch, which is one more than there are conditions. For a null key or value, the conditions get the zero value.
func Branch[K, V any](s *Stream[K, V], conditions ...func(K, V) bool) []*Stream[K, V] {
	out, shared := make([]*Stream[K, V], len(conditions)+1), fmt.Sprint("branch ", len(s.b.nodes))
	for i := range out {
		out[i] = s.after(step(s.b, "branch", func(t *Task, next receiver[K, V]) receiver[K, V] {
			if t.shared[shared] == nil {
				t.shared[shared] = new(int)
			}
			chosen := t.shared[shared].(*int)
			return func(r Record[K, V]) {
				if i == 0 { // the branches get a record in order, and the conditions are evaluated once
					*chosen = -1 // if one of them panics
					*chosen = first(conditions, r.Key, r.Value)
				}
				if *chosen == i {
					next(r)
				}
			}
		}, s.at))
	}
	return out
}

func first[K, V any](conditions []func(K, V) bool, key K, value V) int {
	for i, is := range conditions {
		if is(key, value) {
			return i
		}
	}
	return len(conditions)
}

// Merge has the records of all streams, in no order between them. A stream that is given twice counts once.
func Merge[K, V any](s *Stream[K, V], more ...*Stream[K, V]) *Stream[K, V] {
	out, from := *s.after(nil), []*node{s.at}
	for _, other := range more {
		if !slices.Contains(from, other.at) {
			from = append(from, other.at)
		}
		if out.moved = out.moved || other.moved; !out.moved {
			out.by = out.by.merged(other.by)
		}
		if other.key.Loses != nil {
			out.key = out.key.modified()
		}
		if other.value.Loses != nil {
			out.value = out.value.modified()
		}
	}
	out.at = step(s.b, "merge", func(t *Task, next receiver[K, V]) receiver[K, V] { return next }, from...)
	return &out
}
