package streams

import (
	"iter"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Named is what a processor can use: a Store, a WindowStore, or a Table to read.
type Named interface {
	attach(b *Builder, processor *node)
}

// Store is a key-value store of processors. It belongs to the processors that name it.
type Store[K, V any] struct {
	name  string
	key   Serde[K]
	value Serde[V]
}

// KeyValue is a store of an application, with a changelog of its name. Keys and values have their Default serdes.
func KeyValue[K, V any](name string) Store[K, V] {
	return Store[K, V]{name: name, key: Default[K](), value: Default[V]()}
}

// With says how keys and values are written.
func (s Store[K, V]) With(key Serde[K], value Serde[V]) Store[K, V] {
	s.key, s.value = key.or(s.key), value.or(s.value)
	return s
}

func (s Store[K, V]) attach(b *Builder, processor *node) {
	b.share(processor, state.Spec{Name: s.name})
	checkStored(b, s.name, s.key, s.value)
}

// In is the store in the task of a processor.
func (s Store[K, V]) In(c *Context) *View[K, V] {
	return &View[K, V]{Store: s, task: c.task, rows: c.store(s.name), null: isNull[V]()}
}

func (c *Context) store(name string) *state.Store {
	s := c.task.stores[name]
	if s == nil {
		panic("store " + name + " is not among those that Process was given")
	}
	return s
}

// View is a store in a task. A key or value that cannot be serialized is a processing error; a row that cannot be read
// fails the task.
//
// Scans go in the order of the serialized keys. The store may be changed during a scan, which may or may not see that.
type View[K, V any] struct {
	Store[K, V]
	task *Task
	rows *state.Store
	null func(V) bool
}

func (v *View[K, V]) bytes(key K) []byte { return bytesOf(v.task, v.key, key) }

// Get returns what is under a key.
func (v *View[K, V]) Get(key K) (value V, ok bool) {
	row, ok := v.rows.Get(v.bytes(key))
	if !ok {
		return value, false
	}
	return recall(v.task, v.rows, &v.value, row.Value), true
}

// Set puts a value under a key. A nil pointer deletes the key.
func (v *View[K, V]) Set(key K, value V) {
	if v.null(value) {
		v.Delete(key)
		return
	}
	v.rows.Set(v.bytes(key), bytesOf(v.task, v.value, value), max(v.task.timestamp, 0))
}

// Delete removes a key.
func (v *View[K, V]) Delete(key K) { v.rows.Delete(v.bytes(key), max(v.task.timestamp, 0)) }

// All scans the whole store.
func (v *View[K, V]) All() iter.Seq2[K, V] { return v.Store.All().in(v.task) }

// Range scans the keys between two, inclusive. See Store.Range.
func (v *View[K, V]) Range(from, to K) iter.Seq2[K, V] { return v.Store.Range(from, to).in(v.task) }

// Prefix scans the keys that begin with a prefix. See Store.Prefix.
func (v *View[K, V]) Prefix(prefix K) iter.Seq2[K, V] { return v.Store.Prefix(prefix).in(v.task) }

func (t *Table[K, V]) attach(b *Builder, processor *node) { b.together(processor, t.at) }

// In returns a function that reads the table in the task of a processor, which must have been given the table. The
// task has only the rows of its own partition.
func (t *Table[K, V]) In(c *Context) func(key K) (value V, ok bool) {
	if !c.task.Part.has(t.at) {
		panic("the table is not among the stores that Process was given")
	}
	get := t.view(c.task)
	return func(key K) (V, bool) {
		value, _, ok := get(key)
		return value, ok
	}
}
