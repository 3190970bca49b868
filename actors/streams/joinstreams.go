package streams

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// JoinWindow says how far apart records of two streams may be to belong together.
type JoinWindow struct{ before, after, grace int64 }

// Within joins records that are no further apart, whichever is first.
func Within(d time.Duration) JoinWindow {
	return JoinWindow{before: d.Milliseconds(), after: d.Milliseconds()}
}

// Grace is for how long afterwards records are still joined that come late.
func (w JoinWindow) Grace(d time.Duration) JoinWindow { w.grace = d.Milliseconds(); return w }

// Between has the record of the second stream be no more than before earlier than that of the first, and no more than after later.
func (w JoinWindow) Between(before, after time.Duration) JoinWindow {
	w.before, w.after = before.Milliseconds(), after.Milliseconds()
	return w
}

func (w JoinWindow) spec(name string) state.Spec {
	return state.Spec{Name: name, Kind: state.Window, Retention: max(1, w.before+w.after+w.grace)}
}

// Join makes a record of each pair, one of either stream, that has the same key and is within the window.
func Join[K, A, B, R any](a *Stream[K, A], b *Stream[K, B], w JoinWindow, name string, join func(A, B) R) *Stream[K, R] {
	return joinStreams(a, b, w, name, false, false, func(x *A, y *B) R { return join(*x, *y) })
}

// LeftJoin is Join, and has a record of the first stream with nil when its window is over and nothing came to go with it.
func LeftJoin[K, A, B, R any](a *Stream[K, A], b *Stream[K, B], w JoinWindow, name string, join func(A, *B) R) *Stream[K, R] {
	return joinStreams(a, b, w, name, true, false, func(x *A, y *B) R { return join(*x, y) })
}

// OuterJoin is LeftJoin for both streams.
func OuterJoin[K, A, B, R any](a *Stream[K, A], b *Stream[K, B], w JoinWindow, name string, join func(*A, *B) R) *Stream[K, R] {
	return joinStreams(a, b, w, name, true, true, join)
}

func joinStreams[K, A, B, R any](a *Stream[K, A], b *Stream[K, B], w JoinWindow, name string, allA, allB bool, join func(*A, *B) R) *Stream[K, R] {
	if w.before+w.after < 0 || w.grace < 0 {
		a.b.fail("join %q needs a non-negative window size and grace period", name)
	}
	by := commonPartitioning(a, b)
	a, b = a.gatheredFor(name+"-left", allA, by), b.gatheredFor(name+"-right", allB, by)
	by = copartition(a.b, "join "+name, a.keyed(), b.keyed())
	b = With(b, a.key, b.value) // each side looks its keys up in the other's store
	l := lonely[K, A, B, R]{key: a.key, a: a.value, b: b.value, window: w, join: join}
	mine, theirs := name+"-this-join-store", name+"-other-join-store"
	if allB {
		mine = name + "-outer-this-join-store"
	}
	if allA {
		theirs, l.store = name+"-outer-other-join-store", name+"-alone" // which Kafka Streams has, too, in another format and under another name
	}
	left := joinOne(a, b.value, pairing{mine, theirs, w.before, w.after, allA, 0}, l, join)
	right := joinOne(b, a.value, pairing{theirs, mine, w.after, w.before, allB, 1}, l, func(y *B, x *A) R { return join(x, y) })
	specs := []state.Spec{w.spec(mine), w.spec(theirs)}
	if l.store != "" {
		specs = append(specs, state.Spec{Name: l.store})
	}
	for _, spec := range specs {
		a.b.store(left, spec)
		a.b.share(right, spec)
	}
	checkStored(a.b, mine, a.key, a.value)
	checkStored(a.b, theirs, b.key, b.value)
	a.b.together(left, right)
	at := step(a.b, "join "+name, func(_ *Task, next receiver[K, R]) receiver[K, R] { return next }, left, right)
	at.keepsNull = allA
	return &Stream[K, R]{b: a.b, at: at, key: a.key, value: Default[R](), by: by}
}

// pairing is how records of one stream find those of the other.
type pairing struct {
	mine, theirs  string // stores with the records of the two
	before, after int64
	all           bool // also those that find nothing
	side          byte
}

// joinOne takes the records of one stream. Source: KStreamJoinWindow, KStreamKStreamJoin.
func joinOne[K, V, W, A, B, R any](s *Stream[K, V], other Serde[W], p pairing, l lonely[K, A, B, R], join func(*V, *W) R) *node {
	return step(s.b, "join side", func(t *Task, next receiver[K, R]) receiver[K, V] {
		mine, theirs := openRows(t, p.mine, s.key, s.value), openRows(t, p.theirs, s.key, other)
		alone := l.in(t)
		return func(r Record[K, V]) {
			if r.NoKey || r.NoValue {
				alone.advance(r.Timestamp)
				if !r.NoKey && r.Timestamp > mine.Latest() { // no row has this place yet; the tombstone moves the clock
					mine.DeleteAt(mine.encode(r.Key), state.At{Time: r.Timestamp}, r.Timestamp)
				}
			}
			switch {
			case r.NoValue || r.NoKey && !p.all:
				t.dropNull(r.NoValue)
				return
			case r.NoKey:
				next(with(r, r.Key, join(&r.Value, nil)))
				return
			}
			key := mine.encode(r.Key)
			at := mine.Free(key, r.Timestamp)
			mine.SetAt(key, at, mine.bytes(r.Value), r.Timestamp)
			now := max(mine.Latest(), theirs.Latest(), alone.latest())
			if r.Timestamp == now {
				var latest [2]int64
				latest[p.side], latest[1-p.side] = mine.Latest(), theirs.Latest()
				alone.expire(now, latest, next)
			}
			var found []place[W]
			for at, row := range theirs.Between(key, r.Timestamp-p.before, r.Timestamp+p.after) {
				if v, _, _ := theirs.parse(row, true); alone.meets(key, at, 1-p.side) {
					found = append(found, place[W]{at, v})
				}
			}
			for _, f := range found {
				out := with(r, r.Key, join(&r.Value, &f.value))
				out.Timestamp = max(r.Timestamp, f.at.Time)
				next(out)
			}
			switch {
			case len(found) > 0 || !p.all:
			case r.Timestamp+p.after+l.window.grace < now:
				alone.put(lonelyTold, key, at, p.side, nil)
				next(with(r, r.Key, join(&r.Value, nil)))
			default:
				alone.put(lonelyWaits, key, at, p.side, mine.bytes(r.Value))
			}
		}
	}, s.at)
}

type place[V any] struct {
	at    state.At
	value V
}

// lonely are the records of both streams that have found nothing so far, while something may come.
type lonely[K, A, B, R any] struct {
	store  string // "": nobody wants to know
	key    Serde[K]
	a      Serde[A]
	b      Serde[B]
	window JoinWindow
	join   func(*A, *B) R
}

// waiting is lonely in a task, shared by both sides.
type waiting[K, A, B, R any] struct {
	lonely[K, A, B, R]
	t     *Task
	rows  *state.Store
	first [2][2]int64 // by fate and side: no row is from before; 0 while nobody has looked
}

func (l lonely[K, A, B, R]) in(t *Task) *waiting[K, A, B, R] {
	if has, ok := t.shared[l.store].(*waiting[K, A, B, R]); ok {
		return has
	}
	w := &waiting[K, A, B, R]{lonely: l, t: t, rows: t.stores[l.store]}
	t.shared[l.store] = w
	return w
}

// Rows begin with what became of the record, its time, its side and its number; the key comes after them.
const (
	lonelyWaits = 0 // for somebody to come
	lonelyTold  = 1 // alone: whoever comes is too late
	lonelyClock = 2 // the whole key of a tombstone that only moves stream time
	lonelyHead  = 1 + 8 + 1 + 8
)

func lonelyKey(fate byte, key []byte, at state.At, side byte) []byte {
	b := binary.BigEndian.AppendUint64(append(make([]byte, 0, lonelyHead+len(key)), fate), uint64(at.Time))
	return append(binary.BigEndian.AppendUint64(append(b, side), uint64(at.Extra)), key...)
}

func (w *waiting[K, A, B, R]) put(fate byte, key []byte, at state.At, side byte, value []byte) {
	w.first[fate][side] = min(w.first[fate][side], at.Time)
	w.rows.Set(lonelyKey(fate, key, at, side), value, at.Time)
}

// advance moves the stream time of the join for a record that is not stored.
func (w *waiting[K, A, B, R]) advance(timestamp int64) {
	if w.rows != nil && timestamp > w.rows.Latest() {
		w.rows.Delete([]byte{lonelyClock}, timestamp)
	}
}

func (w *waiting[K, A, B, R]) latest() int64 {
	if w.rows == nil {
		return state.None
	}
	return w.rows.Latest()
}

// meets reports whether a record can be in a pair, which is no more if it was told alone, and has it not be told so.
func (w *waiting[K, A, B, R]) meets(key []byte, at state.At, side byte) bool {
	if w.rows == nil {
		return true
	}
	if _, told := w.rows.Get(lonelyKey(lonelyTold, key, at, side)); told {
		return false
	}
	k := lonelyKey(lonelyWaits, key, at, side)
	if _, waits := w.rows.Get(k); waits {
		w.rows.Delete(k, at.Time)
	}
	return true
}

// expire gives the records that nothing can come for any more, and forgets those that nobody finds any more. latest is that of the store of each side.
// Source: KStreamKStreamJoin.emitNonJoinedOuterRecords.
func (w *waiting[K, A, B, R]) expire(now int64, latest [2]int64, next receiver[K, R]) {
	if w.rows == nil {
		return
	}
	for side, time := range latest {
		for _, told := range w.before(lonelyTold, byte(side), time-w.window.spec("").Retention) {
			w.rows.Delete(told.Key, told.Timestamp)
		}
	}
	over := append(w.before(lonelyWaits, 0, now-w.window.after-w.window.grace), w.before(lonelyWaits, 1, now-w.window.before-w.window.grace)...)
	slices.SortStableFunc(over, func(x, y state.Change) int { // Source: TimestampedKeyAndJoinSideSerializer
		return cmp.Or(cmp.Compare(x.Timestamp, y.Timestamp), cmp.Compare(y.Key[9], x.Key[9]),
			bytes.Compare(x.Key[lonelyHead:], y.Key[lonelyHead:]))
	})
	for _, row := range over {
		side := row.Key[9]
		w.rows.Delete(row.Key, row.Timestamp)
		row.Key[0], w.first[lonelyTold][side] = lonelyTold, min(w.first[lonelyTold][side], row.Timestamp)
		w.rows.Set(row.Key, nil, row.Timestamp)
		key := row.Key[lonelyHead:]
		w.t.release(w.store, func() Input { return Input{Key: key, Value: row.Value, Timestamp: row.Timestamp} },
			func() { next(w.record(key, row.Value, row.Timestamp, side)) })
	}
}

// before returns copies of the rows of one fate and side from before a time, which the caller deletes. Each side goes by itself: the other may be silent for ever.
func (w *waiting[K, A, B, R]) before(fate, side byte, until int64) (out []state.Change) {
	from := w.first[fate][side]
	if from >= until {
		return nil
	}
	w.first[fate][side] = until
	for k, row := range w.rows.Scan(binary.BigEndian.AppendUint64([]byte{fate}, uint64(from)), binary.BigEndian.AppendUint64([]byte{fate}, uint64(until))) {
		if w.t.check(w.rows, len(k) >= lonelyHead && k[9] <= 1); k[9] == side {
			out = append(out, state.Change{Key: bytes.Clone(k), Value: bytes.Clone(row.Value), Timestamp: int64(binary.BigEndian.Uint64(k[1:]))})
		}
	}
	return out
}

func (w *waiting[K, A, B, R]) record(k, value []byte, at int64, side byte) Record[K, R] {
	key, err := w.key.Parse(k)
	w.t.fail(err)
	r := Record[K, R]{Key: key, Timestamp: at}
	if side == 0 {
		v, err := w.a.Parse(value)
		w.t.fail(err)
		r.Value = w.join(&v, nil)
	} else {
		v, err := w.b.Parse(value)
		w.t.fail(err)
		r.Value = w.join(nil, &v)
	}
	return r
}
