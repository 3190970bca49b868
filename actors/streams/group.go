package streams

import (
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
		stream: g.stream, windows: w, key: key,
		result: func(key K, start, end int64) Windowed[K] { return Windowed[K]{Key: key, Start: start, End: end} },
		parts:  func(r Windowed[K]) (K, int64, int64) { return r.Key, r.Start, r.End },
	}
}

// Count is how many records there are.
func Count[K, V, R any](g Grouped[K, V, R], store string) *Table[R, int64] {
	return aggregate(g, "count", store, Int64, fold[V, int64]{
		add:   func(n int64, _ bool, _ V) int64 { return n + 1 },
		merge: func(a, b int64) int64 { return a + b },
	})
}

// Reduce makes one value of all, two at a time.
func Reduce[K, V, R any](g Grouped[K, V, R], store string, reduce func(V, V) V) *Table[R, V] {
	return aggregate(g, "reduce", store, g.stream.value, fold[V, V]{
		add: func(old V, has bool, v V) V {
			if !has {
				return v
			}
			return reduce(old, v)
		},
		merge: reduce,
	})
}

// Aggregate adds each value to a result that begins as the zero of its type, and that add may change in place. serde says how the store has it, its Default unless given.
func Aggregate[K, V, R, A any](g Grouped[K, V, R], store string, add func(A, V) A, serde ...Serde[A]) *Table[R, A] {
	if g.windows.kind == sessionWindows {
		g.stream.b.fail("store %q aggregates sessions, which can merge: use AggregateSessions with a merge function", store)
	}
	return AggregateSessions(g, store, add, nil, serde...)
}

// AggregateSessions is Aggregate for session windows: a record between two sessions makes one of them, and merge one result of theirs.
func AggregateSessions[K, V, R, A any](g Grouped[K, V, R], store string, add func(A, V) A, merge func(A, A) A, serde ...Serde[A]) *Table[R, A] {
	return aggregate(g, "aggregate", store, givenOrDefault(serde), fold[V, A]{add: func(a A, _ bool, v V) A { return add(a, v) }, merge: merge})
}

// fold is how a result comes about. Without a result so far add has false.
type fold[V, A any] struct {
	add   func(result A, has bool, value V) A
	merge func(A, A) A
}

func aggregate[K, V, R, A any](g Grouped[K, V, R], does, store string, value Serde[A], f fold[V, A]) *Table[R, A] {
	s, spec := g.stream.gathered(store), state.Spec{Name: store}
	switch g.windows.kind {
	case timeWindows, slidingWindows:
		spec.Kind, spec.Retention = state.Window, g.windows.retention()
	case sessionWindows:
		spec.Kind, spec.Retention = state.Session, g.windows.retention()
	}
	var at *node
	at = step(s.b, does+" "+store, func(t *Task, next receiver[R, change[A]]) receiver[K, V] {
		a := &aggregator[K, V, R, A]{rows: openRows(t, store, s.key, value), Grouped: g, fold: f, next: next}
		a.tellsOld = at.tellsOld()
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
			if r.NoKey || r.NoValue {
				t.drop()
				return
			}
			now = r
			into(&now, a.encode(r.Key))
		}
	}, s.at)
	s.b.store(at, spec)
	return &Table[R, A]{b: s.b, at: at, key: g.key, value: value, windows: g.windows, view: look(g, store, value)}
}

// aggregator is a step that aggregates, in a task.
type aggregator[K, V, R, A any] struct {
	*rows[K, A]
	Grouped[K, V, R]
	fold[V, A]
	next receiver[R, change[A]]
}

// look finds results in the store of an aggregation.
func look[K, V, R, A any](g Grouped[K, V, R], store string, value Serde[A]) func(*Task) getter[R, A] {
	return func(t *Task) getter[R, A] {
		rows := openRows(t, store, g.stream.key, value)
		return func(r R) (A, int64, bool) {
			key, start, end := g.parts(r)
			switch g.windows.kind {
			case noWindows:
				return rows.get(rows.encode(key))
			case sessionWindows:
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
	c := change[A]{new: a.add(a.lend(old, had), had, r.Value), old: old, has: true, had: had}
	a.set(key, c.new, timestamp)
	a.give(r, 0, 0, timestamp, c)
}

// intoWindows adds a record to all windows it is in that have not ended for good. Source: KStreamWindowAggregate, TimeWindows.windowsFor.
func (a *aggregator[K, V, R, A]) intoWindows(r *Record[K, V], key []byte) {
	w, closed := a.windows, max(a.Latest(), r.Timestamp)-a.windows.grace
	for start := max(0, r.Timestamp-w.size+w.advance) / w.advance * w.advance; start <= r.Timestamp; start += w.advance {
		if w.end(start) <= closed && !mutation.Is(mutation.ClosedWindowTakes) {
			a.t.drop()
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
	a.put(r, key, start, max(w.timestamp, r.Timestamp), change[A]{new: a.add(a.lend(w.value, w.has), w.has, r.Value), old: w.value, has: true, had: w.has && !w.copied})
}

func (a *aggregator[K, V, R, A]) put(r *Record[K, V], key []byte, start, timestamp int64, c change[A]) {
	a.SetAt(key, state.At{Time: start}, a.bytes(c.new), timestamp)
	a.give(r, start, a.windows.end(start), timestamp, c)
}
