package streams

import (
	"bytes"
	"reflect"
	"time"
)

// Regrouped is a table whose rows are taken together by another key.
type Regrouped[K, V any] struct {
	stream   *Stream[K, change[V]]
	versions *time.Duration // see Versioned
}

// With sets how the new keys and values are written in the repartition topic, and the keys in the store.
func (g Regrouped[K, V]) With(key Serde[K], value Serde[V]) Regrouped[K, V] {
	g.stream = With(g.stream, key, changes(value.or(Default[V]())))
	return g
}

// GroupTable takes the rows of a table together for which by gives the same key. Whatever is made of them stays right when rows change or go.
func GroupTable[K, V, K2, V2 any](t *Table[K, V], by func(K, V) (K2, V2)) Regrouped[K2, V2] {
	key := Default[K2]()
	complete := key.loss() == nil // equal bytes mean equal keys
	noKey, noValue := isNull[K2](), isNull[V2]()
	at := step(t.b, "group table", func(t *Task, next receiver[K2, change[V2]]) receiver[K, change[V]] {
		same := func(a, b K2) bool {
			if reflect.DeepEqual(a, b) {
				return true
			}
			x, errX := key.Append(nil, a)
			y, errY := key.Append(nil, b)
			return complete && errX == nil && errY == nil && bytes.Equal(x, y)
		}
		return func(r Record[K, change[V]]) {
			was, now := change[V2]{had: r.Value.had}, change[V2]{has: r.Value.has}
			var from, to K2
			if was.had {
				from, was.old = by(r.Key, r.Value.old)
				was.had = !noKey(from) && !noValue(was.old)
			}
			if now.has {
				to, now.new = by(r.Key, r.Value.new)
				now.has = !noKey(to) && !noValue(now.new)
			}
			if was.had && now.has && same(from, to) {
				next(with(r, to, change[V2]{new: now.new, old: was.old, has: true, had: true}))
				return
			}
			if was.had {
				next(with(r, from, was))
			}
			if now.has {
				next(with(r, to, now))
			}
		}
	}, t.newest().at)
	s := &Stream[K2, change[V2]]{b: t.b, at: at, key: key, value: changes(Default[V2]()), moved: true}
	return Regrouped[K2, V2]{stream: s}
}

// CountTable is how many rows there are.
func CountTable[K, V any](g Regrouped[K, V], store string) *Table[K, int64] {
	return AggregateTable(g, store, func(n int64, _ V) int64 { return n + 1 }, func(n int64, _ V) int64 { return n - 1 })
}

// AggregateTable has a result for each key, to which values are added, and from which they are subtracted when their row changes or goes. It begins as the zero
// of its type.
// Source: KTableRepartitionMap, KTableAggregate.
func AggregateTable[K, V, A any](g Regrouped[K, V], store string, add, subtract func(A, V) A, serde ...Serde[A]) *Table[K, A] {
	return AggregateTableWith(g, store, Aggregator[K, V, A]{
		Add:      func(_ K, v V, a A) (A, error) { return add(a, v), nil },
		Subtract: func(_ K, v V, a A) (A, error) { return subtract(a, v), nil },
		Serde:    givenOrDefault(serde),
	})
}

// AggregateTableWith is AggregateTable with an Aggregator, which needs Add and Subtract. If Subtract deletes the row
// and the update also has a new value, Add starts from Init.
func AggregateTableWith[K, V, A any](g Regrouped[K, V], store string, a Aggregator[K, V, A]) *Table[K, A] {
	value, s := a.Serde.or(Default[A]()), g.stream.gathered(store)
	if a.Add == nil || a.Subtract == nil || a.Merge != nil {
		s.b.fail("the Aggregator of store %q needs Add and Subtract, and no Merge", store)
	}
	add, subtract := a.apply(a.Add), a.apply(a.Subtract)
	var at *node
	at = step(s.b, "aggregate "+store, func(t *Task, next receiver[K, change[A]]) receiver[K, change[V]] {
		rows, next := openRows(t, store, s.key, value), cached(t, store, s.key, next)
		rows.tellsOld = at.tellsOld()
		return func(r Record[K, change[V]]) {
			key := rows.encode(r.Key)
			old, timestamp, had := rows.get(key)
			c := change[A]{old: old, had: had, new: rows.lend(old, had), has: had}
			if r.Value.had && had {
				c.new, c.has = subtract(t, c.new, true, r.Key, r.Value.old)
			}
			if r.Value.has {
				c.new, c.has = add(t, c.new, c.has, r.Key, r.Value.new)
			}
			timestamp = max(r.Timestamp, timestamp)
			if rows.write(key, &c, timestamp) {
				out := with(r, r.Key, c)
				out.Timestamp = timestamp
				next(out)
			}
		}
	}, s.at)
	return stored(s, at, s.b.tableSpec(store, g.versions), value)
}
