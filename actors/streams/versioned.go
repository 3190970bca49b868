package streams

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// VersionedTableFrom reads a topic as a versioned table. See ToVersionedTable.
func VersionedTableFrom[K, V any](b *Builder, topic Topic[K, V], store string, history time.Duration) *Table[K, V] {
	return ToVersionedTable(From(b, topic), store, history)
}

// ToVersionedTable is ToTable by timestamps in place of the order of arrival: a key has the value with the highest one, and JoinTable finds what it had at the timestamp of the
// stream's record. history is how far that goes back from the highest timestamp in the table. Records that are older end here, and a join finds for such times only
// rows that have not changed since.
//
// A record that comes after a newer one of its key is among the Updates, but changes no join of tables and no aggregate. FilterTable and MapTable keep a table versioned.
// Source: KIP-889, KIP-914; KTableSource.
func ToVersionedTable[K, V any](s *Stream[K, V], store string, history time.Duration) *Table[K, V] {
	if history < 0 {
		s.b.fail("versioned table %q has a history of %v: it cannot be negative", store, history)
	}
	s = s.gathered(store)
	at := step(s.b, fmt.Sprintf("table %s, versions of %v", store, history), func(t *Task, next receiver[K, change[V]]) receiver[K, V] {
		rows := openRows(t, store, s.key, s.value)
		return func(r Record[K, V]) {
			if r.NoKey {
				t.drop()
				return
			}
			key, c := rows.encode(r.Key), change[V]{new: r.Value, has: !r.NoValue}
			c.old, _, c.had = rows.parse(rows.Newest(key))
			var value []byte
			if c.has {
				value = bytesOf(t, s.value, r.Value)
			}
			put := rows.PutVersion(key, value, r.Timestamp)
			if put == state.PutLate {
				t.drop()
				return
			}
			c.outdated = put == state.PutOlder
			out := with(r, r.Key, c)
			out.NoValue = false
			next(out)
		}
	}, s.at)
	s.b.store(at, state.Spec{Name: store, Kind: state.Versioned, Retention: history.Milliseconds()})
	return &Table[K, V]{b: s.b, at: at, key: s.key, value: s.value, view: func(t *Task) getter[K, V] {
		rows := openRows(t, store, s.key, s.value)
		return func(key K) (V, int64, bool) { return rows.parse(rows.Newest(rows.encode(key))) }
	}, past: func(t *Task) pastGetter[K, V] {
		rows := openRows(t, store, s.key, s.value)
		return func(key K, timestamp int64) (V, bool) {
			v, _, ok := rows.parse(rows.AsOf(rows.encode(key), timestamp))
			return v, ok
		}
	}}
}

// pastGetter returns the value that a key had at a time.
type pastGetter[K, V any] func(key K, timestamp int64) (value V, ok bool)

// asOf looks into the past of a table. One without versions has always had what it has now.
func (t *Table[K, V]) asOf(task *Task) pastGetter[K, V] {
	if t.past != nil {
		return t.past(task)
	}
	get := t.view(task)
	return func(key K, _ int64) (V, bool) {
		v, _, ok := get(key)
		return v, ok
	}
}

// newest is the table without the changes that are outdated when they come, for whoever makes something of its present rows.
func (t *Table[K, V]) newest() *Table[K, V] {
	if t.past == nil {
		return t
	}
	out := *t
	out.past, out.at = nil, step(t.b, "newest versions", func(_ *Task, next receiver[K, change[V]]) receiver[K, change[V]] {
		return func(r Record[K, change[V]]) {
			if !r.Value.outdated {
				next(r)
			}
		}
	}, t.at)
	return &out
}
