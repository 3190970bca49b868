package streams

// JoinTable gives each record what the table has under its key at that moment, or had at its timestamp if it is versioned. Records for which it has nothing end there.
func JoinTable[K, V, T, R any](s *Stream[K, V], t *Table[K, T], name string, join func(V, T) R) *Stream[K, R] {
	return joinTable(s, t, name, false, func(v V, row *T) R { return join(v, *row) })
}

// LeftJoinTable is JoinTable for all records: the row is nil if the table has none.
func LeftJoinTable[K, V, T, R any](s *Stream[K, V], t *Table[K, T], name string, join func(V, *T) R) *Stream[K, R] {
	return joinTable(s, t, name, true, join)
}

// Source: KStreamKTableJoinProcessor.
func joinTable[K, V, T, R any](s *Stream[K, V], table *Table[K, T], name string, all bool, join func(V, *T) R) *Stream[K, R] {
	s = s.gatheredFor(name, all)
	at := step(s.b, "join "+name, func(t *Task, next receiver[K, R]) receiver[K, V] {
		get := table.asOf(t)
		return func(r Record[K, V]) {
			if r.NoValue || r.NoKey && !all {
				t.drop()
				return
			}
			var row *T
			if !r.NoKey {
				if v, ok := get(r.Key, r.Timestamp); ok {
					row = &v
				}
			}
			if row != nil || all {
				next(with(r, r.Key, join(r.Value, row)))
			}
		}
	}, s.at)
	s.b.together(at, table.at)
	return &Stream[K, R]{b: s.b, at: at, key: s.key, value: Default[R]()}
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
	both := func(x *A, y *B) (r R, ok bool) {
		if (x != nil || allB) && (y != nil || allA) && (x != nil || y != nil) {
			return join(x, y), true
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
	return &Table[K, R]{b: a.b, at: at, key: a.key, value: Default[R](), windows: windows, view: func(t *Task) getter[K, R] {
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
	return at
}

func pointer[T any](v T, ok bool) *T {
	if !ok {
		return nil
	}
	return &v
}
