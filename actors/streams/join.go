package streams

import (
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// JoinTable gives each record what the table has under its key at that moment, or had at its timestamp if it is versioned. Records for which it has nothing end there.
func JoinTable[K, V, T, R any](s *Stream[K, V], t *Table[K, T], name string, join func(V, T) R) *Stream[K, R] {
	return JoinTableWith(s, t, name, TableJoin{}, func(_ K, v V, row *T) (R, error) { return join(v, *row), nil })
}

// LeftJoinTable is JoinTable for all records: the row is nil if the table has none.
func LeftJoinTable[K, V, T, R any](s *Stream[K, V], t *Table[K, T], name string, join func(V, *T) R) *Stream[K, R] {
	left := TableJoin{Left: true}
	return JoinTableWith(s, t, name, left, func(_ K, v V, row *T) (R, error) { return join(v, row), nil })
}

// TableJoin configures the join of a stream with a table.
type TableJoin struct {
	// Left also joins records for which the table has no row.
	Left bool
	// Grace delays each record until the stream has one that is newer by that much, so that updates of the table that
	// arrive late are seen. The table must be versioned, with a history of at least Grace. Records wait in the store
	// NAME-buffer, and are joined in timestamp order. Source: KIP-923.
	Grace time.Duration
}

// JoinTableWith is JoinTable with a configuration, for a function that gets the key and can fail. The row is nil only
// in a left join. An error is a processing error. Source: KStreamKTableJoinProcessor.
func JoinTableWith[K, V, T, R any](s *Stream[K, V], table *Table[K, T], name string, c TableJoin,
	join func(key K, value V, row *T) (R, error),
) *Stream[K, R] {
	s = s.gatheredFor(name, c.Left, table.by)
	grace := c.Grace.Milliseconds()
	at := step(s.b, "join "+name, func(t *Task, next receiver[K, R]) receiver[K, V] {
		get := table.asOf(t)
		lookup := func(r Record[K, V]) {
			var row *T
			if !r.NoKey {
				if v, ok := get(r.Key, r.Timestamp); ok {
					row = &v
				}
			}
			if row != nil || c.Left {
				joined, err := join(r.Key, r.Value, row)
				t.reject(err)
				next(with(r, r.Key, joined))
			}
		}
		var buffer *joinBuffer[K, V]
		if grace > 0 {
			buffer = newJoinBuffer(openRows(t, name+bufferSuffix, s.key, s.value), grace, lookup)
		}
		return func(r Record[K, V]) {
			switch {
			case r.NoValue || r.NoKey && !c.Left:
				t.dropNull(r.NoValue)
			case buffer != nil:
				buffer.put(r)
			default:
				lookup(r)
			}
		}
	}, s.at)
	if c.Grace != 0 {
		if grace < 1 || table.past == nil || table.history < grace {
			s.b.fail("join %q has a grace period of %v: it must be at least 1 ms, and the table must be versioned, "+
				"with at least that much history", name, c.Grace)
		}
		s.b.store(at, state.Spec{Name: name + bufferSuffix})
		checkStored(s.b, name+bufferSuffix, s.key, s.value)
	}
	s.b.together(at, table.at)
	at.keepsNull = c.Left
	out := withValues[R](s, at)
	out.by = copartition(s.b, "join "+name, table.keyed(), s.keyed())
	return out
}

// JoinTables has the keys that both tables have.
func JoinTables[K, A, B, R any](a *Table[K, A], b *Table[K, B], join func(A, B) R) *Table[K, R] {
	return joinTables(a, b, false, false, func(x *A, y *B) R { return join(*x, *y) })
}

// LeftJoinTables has the keys of the first table. Where the second has nothing its value is nil.
func LeftJoinTables[K, A, B, R any](a *Table[K, A], b *Table[K, B], join func(A, *B) R) *Table[K, R] {
	return joinTables(a, b, true, false, func(x *A, y *B) R { return join(*x, y) })
}

// OuterJoinTables has the keys of either table. The value of the other may be nil.
func OuterJoinTables[K, A, B, R any](a *Table[K, A], b *Table[K, B], join func(*A, *B) R) *Table[K, R] {
	return joinTables(a, b, true, true, join)
}

// joinTables joins by key; allA and allB keep rows that the other table has nothing for.
func joinTables[K, A, B, R any](a *Table[K, A], b *Table[K, B], allA, allB bool, join func(*A, *B) R) *Table[K, R] {
	null, by := isNull[R](), copartition(a.b, "a join of tables", a.keyed(), b.keyed())
	both := func(x *A, y *B) (r R, ok bool) {
		if (x != nil || allB) && (y != nil || allA) && (x != nil || y != nil) {
			r = join(x, y)
			return r, !null(r)
		}
		return r, false
	}
	left := joinSide(a, b, !allA, both)
	right := joinSide(b, a, !allB, func(y *B, x *A) (R, bool) { return both(x, y) })
	at := step(a.b, "join tables", func(_ *Task, next receiver[K, change[R]]) receiver[K, change[R]] { return next }, left, right)
	windows := a.windows
	if windows.kind != noWindows && b.windows.wait() > windows.wait() { // Source: GraphGraceSearchUtil
		windows = b.windows
	}
	return &Table[K, R]{b: a.b, at: at, key: a.key, value: Default[R](), windows: windows, by: by, view: func(t *Task) getter[K, R] {
		getA, getB := a.view(t), b.view(t)
		return func(key K) (R, int64, bool) {
			x, atA, okA := getA(key)
			y, atB, okB := getB(key)
			r, ok := both(pointer(x, okA), pointer(y, okB))
			return r, timeIf(ok, max(atA, atB)), ok
		}
	}}
}

// joinSide takes the changes of one table, and looks into the other. needed says that nothing changes without a row there.
// Source: KTableKTableInnerJoin, KTableKTableLeftJoin, KTableKTableRightJoin, KTableKTableOuterJoin.
func joinSide[K, A, B, R any](a *Table[K, A], b *Table[K, B], needed bool, join func(*A, *B) (R, bool)) *node {
	at := step(a.b, "join side", func(t *Task, next receiver[K, change[R]]) receiver[K, change[A]] {
		get := b.view(t)
		return func(r Record[K, change[A]]) {
			v, timestamp, ok := get(r.Key)
			if !ok && (needed || !r.Value.has && !r.Value.had) {
				return
			}
			other, c := pointer(v, ok), change[R]{}
			c.new, c.has = join(pointer(r.Value.new, r.Value.has), other)
			c.old, c.had = join(pointer(r.Value.old, r.Value.had), other)
			out := with(r, r.Key, c)
			out.Timestamp = max(r.Timestamp, timestamp)
			next(out)
		}
	}, a.newest().at)
	a.b.together(at, b.at)
	at.joinsTables = true
	return at
}

func pointer[T any](v T, ok bool) *T {
	if !ok {
		return nil
	}
	return &v
}
