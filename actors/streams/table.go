package streams

import (
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Table has the latest value of each key.
type Table[K, V any] struct {
	b       *Builder
	at      *node // gives Record[K, change[V]]
	key     Serde[K]
	value   Serde[V]
	windows Windows // of its keys, if they are windowed
	// view looks into the table within a task.
	view func(t *Task) getter[K, V]
	// past looks into its history; nil unless it is versioned.
	past    func(t *Task) pastGetter[K, V]
	history int64 // how far past goes back, in milliseconds
	by      partitioning[K]
	scan    *scanner[K, V] // nil unless its rows are those of one store
}

// WithValueSerde sets how a table's values are written by a suppression, a foreign-key join or a later store.
func (t *Table[K, V]) WithValueSerde(value Serde[V]) *Table[K, V] {
	out := *t
	out.value = value.or(t.value)
	return &out
}

// getter returns the value of a key and its timestamp.
type getter[K, V any] func(key K) (value V, timestamp int64, ok bool)

// timeIf is the timestamp for a getter: a row that is not there has none.
func timeIf(ok bool, timestamp int64) int64 {
	if !ok {
		return state.None
	}
	return timestamp
}

// TableFrom reads a topic as a table: a record replaces what its key had, one without a value deletes it. Records without a key end there.
func TableFrom[K, V any](b *Builder, topic Topic[K, V], store string) *Table[K, V] {
	return ToTable(From(b, topic), store)
}

// ToTable takes each record of a stream for the new value of its key.
func ToTable[K, V any](s *Stream[K, V], store string) *Table[K, V] {
	if s.topic != nil && !isPattern(s.topic.Name) {
		s.b.sourceTables[store] = newSourceTable(s)
	}
	s = s.gathered(store)
	at := step(s.b, "table "+store, func(t *Task, next receiver[K, change[V]]) receiver[K, V] {
		rows, next := openRows(t, store, s.key, s.value), cached(t, store, s.key, next)
		return func(r Record[K, V]) {
			if r.NoKey {
				t.drop(NullKey)
				return
			}
			key := rows.encode(r.Key)
			c := change[V]{new: r.Value, has: !r.NoValue}
			c.old, _, c.had = rows.get(key)
			rows.write(key, &c, r.Timestamp)
			out := with(r, r.Key, c)
			out.NoValue = false // a change it is, also that to nothing
			next(out)
		}
	}, s.at)
	return stored(s, at, state.Spec{Name: store}, s.value)
}

// stored is a table whose rows a node keeps in a key-value or versioned store. s is the node's input.
func stored[K, In, V any](s *Stream[K, In], at *node, spec state.Spec, value Serde[V]) *Table[K, V] {
	s.b.store(at, spec)
	s.b.tables[spec.Name] = at
	checkStored(s.b, spec.Name, s.key, value)
	table := &Table[K, V]{
		b: s.b, at: at, key: s.key, value: value, by: s.by, view: storeView(spec.Name, s.key, value),
		scan: keyScanner(spec.Name, s.key, value),
	}
	if spec.Kind == state.Versioned {
		table.past, table.history = pastView(spec.Name, s.key, value), spec.Retention
	}
	return table
}

// storeView looks into a store that has the rows of a table.
func storeView[K, V any](store string, key Serde[K], value Serde[V]) func(*Task) getter[K, V] {
	return func(t *Task) getter[K, V] {
		rows := openRows(t, store, key, value)
		return func(key K) (V, int64, bool) { return rows.get(rows.encode(key)) }
	}
}

// rows are a store with the types of a table.
type rows[K, V any] struct {
	*state.Store
	t          *Task
	key        Serde[K]
	value      Serde[V]
	kbuf, vbuf []byte // scratch
	tellsOld   bool   // see node
}

func openRows[K, V any](t *Task, store string, key Serde[K], value Serde[V]) *rows[K, V] {
	return &rows[K, V]{Store: t.stores[store], t: t, key: key, value: value}
}

// encode returns the bytes of a key, which are good until the next one.
func (r *rows[K, V]) encode(key K) []byte {
	b, err := r.key.Append(r.kbuf[:0], key)
	r.t.reject(err)
	r.kbuf = b
	return b
}

func (r *rows[K, V]) bytes(value V) []byte {
	b, err := r.value.Append(r.vbuf[:0], value)
	r.t.reject(err)
	r.vbuf = b
	return b
}

func (r *rows[K, V]) parse(row state.Row, ok bool) (V, int64, bool) {
	if !ok {
		var zero V
		return zero, state.None, false
	}
	return recall(r.t, r.Store, &r.value, row.Value), row.Timestamp, true
}

// lend returns a value for a function of the application, which may change a map or what a pointer points to in place: a copy, if it is told as the old one afterwards.
func (r *rows[K, V]) lend(value V, has bool) V {
	if !has || !r.tellsOld {
		return value
	}
	return recall(r.t, r.Store, &r.value, r.bytes(value))
}

// recall reads what a store has, or ends the task.
func recall[T any](t *Task, in *state.Store, s *Serde[T], b []byte) T {
	v, err := s.Parse(b)
	if err != nil {
		t.fail(parseError(err,
			"store %s holds data that is not a valid %T; if the topology has changed, reset the application",
			in.Name, v))
	}
	return v
}

// get returns the row of a key; of a versioned store, its newest version.
func (r *rows[K, V]) get(key []byte) (V, int64, bool) {
	if r.Kind == state.Versioned {
		return r.parse(r.Newest(key))
	}
	return r.parse(r.Get(key))
}

// write applies a change to the row of a key. It returns false if a versioned store refuses it as late.
func (r *rows[K, V]) write(key []byte, c *change[V], timestamp int64) bool {
	switch {
	case r.Kind == state.Versioned:
		var value []byte
		if c.has {
			value = bytesOf(r.t, r.value, c.new)
		}
		put := r.PutVersion(key, value, timestamp)
		if c.outdated = put == state.PutOlder; put == state.PutLate {
			r.t.drop(Late)
			return false
		}
	case c.has:
		r.Set(key, r.bytes(c.new), timestamp)
	default:
		r.Delete(key, timestamp)
	}
	return true
}

// Updates is the stream of what changes in a table. A record without a value says that the key is gone.
func Updates[K, V any](t *Table[K, V]) *Stream[K, V] {
	at := step(t.b, "updates", func(_ *Task, next receiver[K, V]) receiver[K, change[V]] {
		return func(r Record[K, change[V]]) {
			out := with(r, r.Key, r.Value.new)
			if out.NoValue = !r.Value.has; out.NoValue {
				out.Value = *new(V)
			}
			next(out)
		}
	}, t.at)
	at.newOnly = true
	return &Stream[K, V]{b: t.b, at: at, key: t.key, value: t.value, by: t.by}
}

// FilterTable has the rows for which keep is true.
func FilterTable[K, V any](t *Table[K, V], keep func(K, V) bool) *Table[K, V] {
	out := derive(t, "filter table", t.value, func(key K, v V) (V, bool) { return v, keep(key, v) }, true)
	return out
}

// MapTable has another value for each key.
func MapTable[K, V, V2 any](t *Table[K, V], to func(V) V2) *Table[K, V2] {
	return MapTableWithKey(t, func(_ K, v V) V2 { return to(v) })
}

// MapTableWithKey is MapTable for a function that needs the key. It is called again whenever a row is read, so it must
// give the same result each time.
func MapTableWithKey[K, V, V2 any](t *Table[K, V], to func(K, V) V2) *Table[K, V2] {
	null := isNull[V2]()
	return derive(t, "map table", Default[V2](), func(key K, v V) (V2, bool) {
		out := to(key, v)
		return out, !null(out)
	}, false)
}

// derive makes a table of another one, row by row. Nothing is stored: rows are made again when somebody looks.
func derive[K, V, V2 any](from *Table[K, V], does string, value Serde[V2], to func(K, V) (V2, bool), quiet bool) *Table[K, V2] {
	at := step(from.b, does, func(_ *Task, next receiver[K, change[V2]]) receiver[K, change[V]] {
		return func(r Record[K, change[V]]) {
			c := change[V2]{outdated: r.Value.outdated}
			if r.Value.has {
				c.new, c.has = to(r.Key, r.Value.new)
			}
			if r.Value.had {
				c.old, c.had = to(r.Key, r.Value.old)
			}
			if c.has || c.had || !quiet || from.past != nil { // among versions each deletion says something: its time
				next(with(r, r.Key, c))
			}
		}
	}, from.at)
	derived := &Table[K, V2]{b: from.b, at: at, key: from.key, value: value, windows: from.windows, view: func(t *Task) getter[K, V2] {
		get := from.view(t)
		return func(key K) (out V2, timestamp int64, ok bool) {
			v, timestamp, ok := get(key)
			if ok {
				out, ok = to(key, v)
			}
			return out, timeIf(ok, timestamp), ok
		}
	}}
	derived.by, derived.history, derived.scan = from.by, from.history, deriveScanner(from.scan, to)
	if from.past != nil {
		derived.past = func(t *Task) pastGetter[K, V2] {
			get := from.past(t)
			return func(key K, timestamp int64) (out V2, ok bool) {
				if v, had := get(key, timestamp); had {
					out, ok = to(key, v)
				}
				return out, ok
			}
		}
	}
	return derived
}
