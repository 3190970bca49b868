package streams

import "errors"

// ErrDeleteRow is returned by the functions of an Aggregator to delete the row, as null does in Kafka Streams.
var ErrDeleteRow = errors.New("delete the row")

// Aggregator is the general form of an aggregation. Its functions may modify the aggregate in place. They delete the
// row by returning ErrDeleteRow or a nil pointer. Any other error is a processing error.
type Aggregator[K, V, A any] struct {
	// Init returns the aggregate of a key that has no row. By default that is the zero value.
	Init func() A
	// Add adds a value.
	Add func(key K, value V, aggregate A) (A, error)
	// Subtract removes the old value of a row. It is only for AggregateTableWith.
	Subtract func(key K, value V, aggregate A) (A, error)
	// Merge combines two sessions. It is only for session windows, and is first called with the result of Init.
	Merge func(key K, a, b A) A
	// Serde is how the store has the aggregate; its Default unless set.
	Serde Serde[A]
}

// AggregateWith is Aggregate with an Aggregator.
func AggregateWith[K, V, R, A any](g Grouped[K, V, R], store string, a Aggregator[K, V, A]) *Table[R, A] {
	if a.Add == nil || a.Subtract != nil {
		g.stream.b.fail("the Aggregator of store %q needs Add, and no Subtract", store)
	}
	return aggregate(g, "aggregate", store, a.Serde.or(Default[A]()), a.fold())
}

func (a Aggregator[K, V, A]) initial() (aggregate A) {
	if a.Init != nil {
		return a.Init()
	}
	return aggregate
}

// apply wraps Add or Subtract. The result gets has == false if there is no row, and returns false to delete it.
func (a Aggregator[K, V, A]) apply(f func(K, V, A) (A, error)) func(*Task, A, bool, K, V) (A, bool) {
	null := isNull[A]()
	return func(t *Task, aggregate A, has bool, key K, value V) (deleted A, _ bool) {
		if !has {
			aggregate = a.initial()
		}
		aggregate, err := f(key, value, aggregate)
		if err != nil && !errors.Is(err, ErrDeleteRow) {
			t.reject(err)
		}
		if err != nil || null(aggregate) {
			return deleted, false
		}
		return aggregate, true
	}
}

func (a Aggregator[K, V, A]) fold() fold[K, V, A] {
	add := a.apply(a.Add)
	return fold[K, V, A]{
		merge: a.Merge, init: a.initial,
		add: func(t *Task, old A, has bool, r *Record[K, V]) (A, bool) { return add(t, old, has, r.Key, r.Value) },
	}
}
