package streams

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Grouped is a stream whose records of one key are taken together. R is the key of the results: K, or Windowed[K].
type Grouped[K, V, R any] struct {
	stream  *Stream[K, V]
	windows Windows
	key     Serde[R]
	result  func(key K, start, end int64) R
	parts   func(R) (key K, start, end int64)

	versions *time.Duration // see Versioned
}

// GroupByKey takes the records of each key together.
func GroupByKey[K, V any](s *Stream[K, V]) Grouped[K, V, K] {
	return Grouped[K, V, K]{
		stream: s, key: s.key,
		result: func(key K, _, _ int64) K { return key },
		parts:  func(key K) (K, int64, int64) { return key, 0, 0 },
	}
}

// GroupBy takes the records together for which by has the same result.
func GroupBy[K, V, K2 any](s *Stream[K, V], by func(K, V) K2) Grouped[K2, V, K2] {
	return GroupByKey(SelectKey(s, by))
}

// In takes together what is in one window, too.
func In[K, V any](g Grouped[K, V, K], w Windows) Grouped[K, V, Windowed[K]] {
	if err := w.check(); err != nil {
		g.stream.b.errs = append(g.stream.b.errs, err)
	}
	key := SessionWindowed(g.stream.key)
	if w.kind != sessionWindows {
		key = TimeWindowed(g.stream.key, millis(w.size))
	}
	return Grouped[K, V, Windowed[K]]{
		stream: g.stream, windows: w, key: key, versions: g.versions,
		result: func(key K, start, end int64) Windowed[K] { return Windowed[K]{Key: key, Start: start, End: end} },
		parts:  func(r Windowed[K]) (K, int64, int64) { return r.Key, r.Start, r.End },
	}
}

// Count is how many records there are.
func Count[K, V, R any](g Grouped[K, V, R], store string) *Table[R, int64] {
	return aggregate(g, "count", store, Int64, fold[K, V, int64]{
		add:   func(_ *Task, n int64, _ bool, _ *Record[K, V]) (int64, bool) { return n + 1, true },
		merge: func(_ K, a, b int64) int64 { return a + b },
	})
}

// Reduce makes one value of all, two at a time.
func Reduce[K, V, R any](g Grouped[K, V, R], store string, reduce func(V, V) V) *Table[R, V] {
	null := isNull[V]()
	return aggregate(g, "reduce", store, g.stream.value.modified(), fold[K, V, V]{
		add: func(_ *Task, old V, has bool, r *Record[K, V]) (V, bool) {
			if !has {
				return r.Value, !r.NoValue
			}
			v := reduce(old, r.Value)
			return v, !null(v)
		},
		merge: func(_ K, a, b V) V { return reduce(a, b) },
	})
}

// Aggregate adds each value to a result that begins as the zero of its type, and that add may change in place. serde says how the store has it, its Default unless given.
func Aggregate[K, V, R, A any](g Grouped[K, V, R], store string, add func(A, V) A, serde ...Serde[A]) *Table[R, A] {
	return AggregateSessions(g, store, add, nil, serde...)
}

// AggregateSessions is Aggregate for session windows: a record between two sessions makes one of them, and merge one result of theirs.
func AggregateSessions[K, V, R, A any](g Grouped[K, V, R], store string, add func(A, V) A, merge func(A, A) A, serde ...Serde[A]) *Table[R, A] {
	f := Aggregator[K, V, A]{Add: func(_ K, v V, a A) (A, error) { return add(a, v), nil }}.fold()
	if f.init = nil; merge != nil {
		f.merge = func(_ K, a, b A) A { return merge(a, b) }
	}
	return aggregate(g, "aggregate", store, givenOrDefault(serde), f)
}

// fold is how an aggregate comes about.
type fold[K, V, A any] struct {
	// add gets has == false if there is no aggregate yet. It returns false to delete the row.
	add   func(t *Task, aggregate A, has bool, r *Record[K, V]) (A, bool)
	merge func(key K, a, b A) A
	init  func() A // into which sessions are merged; nil: into the first
}

func aggregate[K, V, R, A any](g Grouped[K, V, R], does, store string, value Serde[A], f fold[K, V, A]) *Table[R, A] {
	s, spec := g.stream.gathered(store), g.stream.b.tableSpec(store, g.versions)
	switch g.windows.kind {
	case timeWindows, slidingWindows:
		spec.Kind, spec.Retention = state.Window, g.windows.retention()
	case sessionWindows:
		spec.Kind, spec.Retention = state.Session, g.windows.retention()
	}
	if g.windows.kind == timeWindows {
		spec.Advance = g.windows.advance
	}
	if g.versions != nil && g.windows.kind != noWindows {
		s.b.fail("store %q has windows, and cannot be versioned", store)
	}
	if f.merge == nil && g.windows.kind == sessionWindows {
		s.b.fail("store %q aggregates sessions, which can merge: use AggregateSessions with a merge function, or "+
			"set Aggregator.Merge", store)
	}
	// Source: KStreamWindowAggregate and KStreamSessionWindowAggregate, which skip only null keys.
	takesNull := g.windows.kind == timeWindows || g.windows.kind == sessionWindows
	var at *node
	at = step(s.b, does+" "+store, func(t *Task, next receiver[R, change[A]]) receiver[K, V] {
		a := &aggregator[K, V, R, A]{rows: openRows(t, store, s.key, value), Grouped: g, fold: f}
		a.next, a.tellsOld = cached(t, store, g.key, next), at.tellsOld()
		into := a.intoKey
		switch g.windows.kind {
		case timeWindows:
			into = a.intoWindows
		case slidingWindows:
			into = a.intoSliding
		case sessionWindows:
			into = a.intoSession
		}
		var now Record[K, V] // or each would be allocated
		return func(r Record[K, V]) {
			if r.NoKey || r.NoValue && !takesNull {
				t.dropNull(!r.NoKey)
				return
			}
			now = r
			into(&now, a.encode(r.Key))
		}
	}, s.at)
	if g.windows.kind == noWindows {
		return any(stored(s, at, spec, value)).(*Table[R, A]) // R is K
	}
	s.b.store(at, spec)
	s.b.tables[store], s.b.shapes[store] = at, g.windows.shape()
	checkStored(s.b, store, s.key, value)
	return &Table[R, A]{
		b: s.b, at: at, key: g.key, value: value, windows: g.windows, view: look(g, store, value),
		by:   partitioningBy(s.by, func(r R) K { key, _, _ := g.parts(r); return key }),
		scan: windowScanner(store, g.windows, s.key, value, g.result),
	}
}

// aggregator is a step that aggregates, in a task.
type aggregator[K, V, R, A any] struct {
	*rows[K, A]
	Grouped[K, V, R]
	fold[K, V, A]
	next receiver[R, change[A]]
}

// look finds results in the store of an aggregation.
func look[K, V, R, A any](g Grouped[K, V, R], store string, value Serde[A]) func(*Task) getter[R, A] {
	return func(t *Task) getter[R, A] {
		rows := openRows(t, store, g.stream.key, value)
		return func(r R) (A, int64, bool) {
			key, start, end := g.parts(r)
			if g.windows.kind == sessionWindows {
				return rows.parse(rows.GetAt(rows.encode(key), state.At{Time: end, Extra: start}))
			}
			return rows.parse(rows.GetAt(rows.encode(key), state.At{Time: start}))
		}
	}
}

func (a *aggregator[K, V, R, A]) give(r *Record[K, V], start, end, timestamp int64, c change[A]) {
	a.next(Record[R, change[A]]{Key: a.result(r.Key, start, end), Value: c, Timestamp: timestamp, Headers: r.Headers})
}

// intoKey adds a record to the result of its key. Source: KStreamAggregate.
func (a *aggregator[K, V, R, A]) intoKey(r *Record[K, V], key []byte) {
	old, timestamp, had := a.get(key)
	timestamp = max(timestamp, r.Timestamp)
	c := change[A]{old: old, had: had}
	if c.new, c.has = a.add(a.t, a.lend(old, had), had, r); a.write(key, &c, timestamp) {
		a.give(r, 0, 0, timestamp, c)
	}
}

// intoWindows adds a record to all windows it is in that have not ended for good. Source: KStreamWindowAggregate, TimeWindows.windowsFor.
func (a *aggregator[K, V, R, A]) intoWindows(r *Record[K, V], key []byte) {
	w, closed := a.windows, max(a.Latest(), r.Timestamp)-a.windows.grace
	for start := max(0, r.Timestamp-w.size+w.advance) / w.advance * w.advance; start <= r.Timestamp; start += w.advance {
		if w.end(start) <= closed && !mutation.Is(mutation.ClosedWindowTakes) {
			a.t.drop(Late)
			continue
		}
		a.update(r, key, start, a.window(key, start))
	}
}

// result is what a window has, and the highest timestamp in it.
type result[A any] struct {
	start, timestamp int64
	value            A
	has              bool
	copied           bool // from another window: this one is new
}

func (a *aggregator[K, V, R, A]) window(key []byte, start int64) (w result[A]) {
	w.start = start
	w.value, w.timestamp, w.has = a.parse(a.GetAt(key, state.At{Time: start}))
	return w
}

// update adds a record to a window that had w.
func (a *aggregator[K, V, R, A]) update(r *Record[K, V], key []byte, start int64, w result[A]) {
	c := change[A]{old: w.value, had: w.has && !w.copied}
	c.new, c.has = a.add(a.t, a.lend(w.value, w.has), w.has, r)
	a.put(r, key, start, max(w.timestamp, r.Timestamp), c)
}

// writeAt applies a change to the row of a window or session.
func (a *aggregator[K, V, R, A]) writeAt(key []byte, at state.At, c change[A], timestamp int64) {
	if c.has {
		a.SetAt(key, at, a.bytes(c.new), timestamp)
	} else {
		a.DeleteAt(key, at, timestamp)
	}
}

func (a *aggregator[K, V, R, A]) put(r *Record[K, V], key []byte, start, timestamp int64, c change[A]) {
	a.writeAt(key, state.At{Time: start}, c, timestamp)
	a.give(r, start, a.windows.end(start), timestamp, c)
}
