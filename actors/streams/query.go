package streams

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Query selects rows of a table or a store in all its partitions. instance.Scan runs it, and Scan does in a Driver.
// Rows come in the order of their serialized keys, and the windows of one key in time order. Other scans of windows,
// and scans of versioned tables, have no defined order.
//
// A table can be queried if it has a store, or is made of such a table by FilterTable and MapTable.
type Query[K, V any] struct {
	from      *scanner[K, V]
	selection state.Selection
	err       error
}

// scanner turns the entries of a store into the rows of a table.
type scanner[K, V any] struct {
	store    string
	key      Serde[K] // unless windowed
	windowed bool
	row      func(state.Entry) (r Record[K, V], ok bool, err error)
}

func keyScanner[K, V any](store string, key Serde[K], value Serde[V]) *scanner[K, V] {
	return &scanner[K, V]{store: store, key: key, row: func(e state.Entry) (r Record[K, V], _ bool, err error) {
		r.Timestamp = e.Row.Timestamp
		r.Key, err = key.Parse(e.Key)
		if err == nil {
			r.Value, err = value.Parse(e.Row.Value)
		}
		if err != nil {
			return r, false, parseError(err, "store %s holds a row that is not a valid %T and %T; if the topology "+
				"has changed, reset the application", store, r.Key, r.Value)
		}
		return r, true, nil
	}}
}

func windowScanner[K, R, V any](store string, w Windows, key Serde[K], value Serde[V],
	windowed func(key K, start, end int64) R,
) *scanner[R, V] {
	plain := keyScanner(store, key, value)
	return &scanner[R, V]{store: store, windowed: true, row: func(e state.Entry) (Record[R, V], bool, error) {
		r, ok, err := plain.row(e)
		start, end := e.At.Time, w.end(e.At.Time)
		if w.kind == sessionWindows {
			start, end = e.At.Extra, e.At.Time
		}
		return with(r, windowed(r.Key, start, end), r.Value), ok, err
	}}
}

func deriveScanner[K, V, V2 any](from *scanner[K, V], to func(K, V) (V2, bool)) *scanner[K, V2] {
	if from == nil {
		return nil
	}
	row := func(e state.Entry) (Record[K, V2], bool, error) {
		r, ok, err := from.row(e)
		var value V2
		if ok {
			value, ok = to(r.Key, r.Value)
		}
		return with(r, r.Key, value), ok, err
	}
	return &scanner[K, V2]{store: from.store, key: from.key, windowed: from.windowed, row: row}
}

// All is the query for all rows.
func (t *Table[K, V]) All() Query[K, V] { return t.scan.all() }

// Range is the query for the keys between two, inclusive, in the order of their bytes. Negative integers sort after
// positive ones. Keys in JSON are refused, unless they are strings.
func (t *Table[K, V]) Range(from, to K) Query[K, V] { return t.scan.keyRange(from, to) }

// Prefix is the query for the keys whose bytes begin with those of prefix.
func (t *Table[K, V]) Prefix(prefix K) Query[K, V] { return t.scan.prefix(prefix) }

// WindowsOf is the query for the windows of a key in a windowed aggregate. Query.Between limits their times.
func WindowsOf[K, V any](t *Table[Windowed[K], V], key K) Query[Windowed[K], V] {
	q := t.All()
	if q.err == nil && !q.from.windowed {
		q.err = fmt.Errorf("store %s is not that of a windowed aggregate", q.from.store)
	}
	if q.err != nil {
		return q
	}
	b, err := t.key.Append(nil, Windowed[K]{Key: key})
	if err == nil {
		b = t.key.partition(b)
	}
	return q.ofKey(b, err)
}

func (s Store[K, V]) scanner() *scanner[K, V] { return keyScanner(s.name, s.key, s.value) }

// All is the query for all rows.
func (s Store[K, V]) All() Query[K, V] { return s.scanner().all() }

// Key is the query for one key.
func (s Store[K, V]) Key(key K) Query[K, V] { return s.All().ofKey(s.key.Append([]byte{}, key)) }

// Range is like Table.Range.
func (s Store[K, V]) Range(from, to K) Query[K, V] { return s.scanner().keyRange(from, to) }

// Prefix is like Table.Prefix.
func (s Store[K, V]) Prefix(prefix K) Query[K, V] { return s.scanner().prefix(prefix) }

// Between keeps the windows that start between two times, and the sessions that overlap them, inclusive.
func (q Query[K, V]) Between(from, to time.Time) Query[K, V] {
	if q.err == nil && !q.from.windowed {
		q.err = fmt.Errorf("store %s has no windows", q.from.store)
	}
	q.selection.Earliest, q.selection.Latest = from.UnixMilli(), to.UnixMilli()
	return q
}

func (s *scanner[K, V]) all() Query[K, V] {
	if s == nil {
		return Query[K, V]{err: errNoStore}
	}
	return Query[K, V]{from: s, selection: state.Selection{Latest: math.MaxInt64}}
}

var errNoStore = errors.New("the table has no store to scan: query ToTable(Updates(table), store) instead")

func (q Query[K, V]) ofKey(key []byte, err error) Query[K, V] {
	q.selection.From, q.selection.To, q.err = key, append(bytes.Clone(key), 0), cmp.Or(q.err, err)
	return q
}

// ordered returns the bytes of a key for a comparison with others.
func (s *scanner[K, V]) ordered(key K) ([]byte, error) {
	switch {
	case s == nil:
		return nil, errNoStore
	case s.windowed:
		return nil, fmt.Errorf("store %s has windows: use WindowsOf or All, and Between", s.store)
	case s.key.format.isJSON() && reflect.TypeFor[K]().Kind() != reflect.String:
		return nil, fmt.Errorf("the keys of store %s are JSON, which does not sort by value: use All, or give "+
			"them a serde that does", s.store)
	}
	return s.key.Append([]byte{}, key)
}

func (s *scanner[K, V]) keyRange(from, to K) Query[K, V] {
	q := s.all()
	first, errFrom := s.ordered(from)
	last, errTo := s.ordered(to)
	q.err = cmp.Or(errFrom, errTo)
	if q.err == nil && bytes.Compare(first, last) > 0 {
		q.err = fmt.Errorf("the range from %v to %v is empty, because the first key is serialized after the second",
			from, to)
	}
	q.selection.From, q.selection.To = first, append(last, 0)
	return q
}

func (s *scanner[K, V]) prefix(prefix K) Query[K, V] {
	q := s.all()
	b, err := s.ordered(prefix)
	q.err = err
	if err == nil && s.key.format.isJSON() {
		b = bytes.TrimSuffix(b, []byte(`"`))
	}
	q.selection.From, q.selection.To = b, state.PrefixEnd(b)
	return q
}

// Plan is for runtimes. It returns the part whose tasks have the rows, their store, and what to select from it.
func (q Query[K, V]) Plan(t *Topology) (*Part, state.Spec, state.Selection, error) {
	if q.err != nil || q.from == nil {
		return nil, state.Spec{}, q.selection, cmp.Or(q.err, errNoStore)
	}
	for _, p := range t.Parts {
		if i := slices.IndexFunc(p.Stores, func(s state.Spec) bool { return s.Name == q.from.store }); i >= 0 {
			return p, p.Stores[i], q.selection, nil
		}
	}
	return nil, state.Spec{}, q.selection, fmt.Errorf("application %s has no store %s", t.Name, q.from.store)
}

// Rows is for runtimes. It merges the rows of several partitions, whose pages it gets from fetch. It ends with the
// first error.
func (q Query[K, V]) Rows(partitions int32, fetch func(partition int32, s state.Selection) (state.Page, error),
) iter.Seq2[Record[K, V], error] {
	return func(yield func(Record[K, V], error) bool) {
		pages := make([]state.Page, partitions)
		for first := true; ; first = false {
			var least *state.Page
			for i := range pages {
				p := &pages[i]
				for more := first; len(p.Entries) == 0 && (more || p.Next != nil); more = false {
					selection := q.selection
					selection.Cursor = p.Next
					var err error
					*p, err = fetch(int32(i), selection)
					if err != nil {
						yield(Record[K, V]{}, err)
						return
					}
				}
				if len(p.Entries) > 0 &&
					(least == nil || bytes.Compare(p.Entries[0].Position, least.Entries[0].Position) < 0) {
					least = p
				}
			}
			if least == nil {
				return
			}
			r, ok, err := q.from.row(least.Entries[0])
			least.Entries = least.Entries[1:]
			if (ok || err != nil) && (!yield(r, err) || err != nil) {
				return
			}
		}
	}
}

// in runs the query in the partition of a task.
func (q Query[K, V]) in(t *Task) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		t.reject(q.err)
		for e := range selected(t.stores[q.from.store], q.selection) {
			r, _, err := q.from.row(e)
			t.fail(err)
			if !yield(r.Key, r.Value) {
				return
			}
		}
	}
}

// selected goes through all pages of a selection. The store may change meanwhile.
func selected(s *state.Store, selection state.Selection) iter.Seq[state.Entry] {
	return func(yield func(state.Entry) bool) {
		for selection := selection; ; {
			page := s.Select(selection)
			for _, e := range page.Entries {
				if !yield(e) {
					return
				}
			}
			selection.Cursor = page.Next
			if page.Next == nil {
				return
			}
		}
	}
}
