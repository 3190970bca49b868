package streams

import (
	"bytes"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Regrouped is a table whose rows are taken together by another key.
type Regrouped[K, V any] struct{ stream *Stream[K, change[V]] }

// GroupTable takes the rows of a table together for which by gives the same key. Whatever is made of them stays right when rows change or go.
func GroupTable[K, V, K2, V2 any](t *Table[K, V], by func(K, V) (K2, V2)) Regrouped[K2, V2] {
	key := Default[K2]()
	at := step(t.b, "group table", func(t *Task, next receiver[K2, change[V2]]) receiver[K, change[V]] {
		encode := func(key2 K2) []byte {
			b, err := key.Append(nil, key2)
			t.fail(err)
			return b
		}
		return func(r Record[K, change[V]]) {
			was, now := change[V2]{had: r.Value.had}, change[V2]{has: r.Value.has}
			var from, to K2
			if was.had {
				from, was.old = by(r.Key, r.Value.old)
			}
			if now.has {
				to, now.new = by(r.Key, r.Value.new)
			}
			if was.had && now.has && bytes.Equal(encode(from), encode(to)) {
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
	return Regrouped[K2, V2]{&Stream[K2, change[V2]]{b: t.b, at: at, key: key, value: changes(Default[V2]()), moved: true}}
}

// CountTable is how many rows there are.
func CountTable[K, V any](g Regrouped[K, V], store string) *Table[K, int64] {
	return AggregateTable(g, store, func(n int64, _ V) int64 { return n + 1 }, func(n int64, _ V) int64 { return n - 1 })
}

// AggregateTable has a result for each key, to which values are added, and from which they are subtracted when their row changes or goes. It begins as the zero
// of its type.
// Source: KTableRepartitionMap, KTableAggregate.
func AggregateTable[K, V, A any](g Regrouped[K, V], store string, add, subtract func(A, V) A, serde ...Serde[A]) *Table[K, A] {
	value := givenOrDefault(serde)
	s := g.stream.gathered(store)
	var at *node
	at = step(s.b, "aggregate "+store, func(t *Task, next receiver[K, change[A]]) receiver[K, change[V]] {
		rows := openRows(t, store, s.key, value)
		rows.tellsOld = at.tellsOld()
		return func(r Record[K, change[V]]) {
			key := rows.encode(r.Key)
			old, timestamp, had := rows.get(key)
			c := change[A]{new: rows.lend(old, had), old: old, has: had || r.Value.has, had: had}
			if r.Value.had && had {
				c.new = subtract(c.new, r.Value.old)
			}
			if r.Value.has {
				c.new = add(c.new, r.Value.new)
			}
			if !c.has {
				return
			}
			out := with(r, r.Key, c)
			out.Timestamp = max(r.Timestamp, timestamp)
			rows.set(key, c.new, out.Timestamp)
			next(out)
		}
	}, s.at)
	s.b.store(at, state.Spec{Name: store})
	return &Table[K, A]{b: s.b, at: at, key: s.key, value: value, view: storeView(store, s.key, value)}
}
