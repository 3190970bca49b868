package streams

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// JoinForeign gives each row of a table the row of another one that it refers to: an order its customer. by is the foreign key of a row, false if it has none.
// The result has the keys of the first table, without those that refer to nothing, and follows the changes of both. Their topics may have different numbers
// of partitions.
//
// name is that of the result's store, and begins those of another store and of two repartition topics. serde says how the store has the result, its Default unless
// given; rows of b travel as b has them. Tables of windows forget their rows while these are asked about, and are refused: ToTable(Updates(t), ...) keeps them.
func JoinForeign[K, A, F, B, R any](a *Table[K, A], b *Table[F, B], name string, by func(K, A) (F, bool), join func(A, B) R, serde ...Serde[R]) *Table[K, R] {
	return foreignJoin[K, A, F, B, R]{a, b, name, by, func(x A, y *B) (r R, ok bool) {
		if y == nil {
			return r, false
		}
		return join(x, *y), true
	}}.build(serde)
}

// LeftJoinForeign is JoinForeign for all rows of the first table: the other row is nil where they refer to nothing.
func LeftJoinForeign[K, A, F, B, R any](a *Table[K, A], b *Table[F, B], name string, by func(K, A) (F, bool), join func(A, *B) R, serde ...Serde[R]) *Table[K, R] {
	return foreignJoin[K, A, F, B, R]{a, b, name, by, func(x A, y *B) (R, bool) { return join(x, y), true }}.build(serde)
}

// foreignJoin joins rows that are in different tasks. Source: KIP-213.
//
//	a changes --subscription, by foreign key--> b's task notes who refers to the row
//	the result <--answer, by a's key----------- at once, and whenever that row changes
//
// Answers of different tasks overtake each other. One counts if the row of a still has the foreign key that it is about; since a row subscribes with every change, and one
// task answers in order, the last that counts has b's latest row. Kafka Streams compares a hash of a's value instead, and loses results where a serde does not give the
// same bytes twice.
type foreignJoin[K, A, F, B, R any] struct {
	a    *Table[K, A]
	b    *Table[F, B]
	name string
	by   func(K, A) (F, bool)
	join func(A, *B) (R, bool)
}

// reference is what goes between the tasks. In a subscription key is that of a's row, and has says whether it refers to the foreign key still; in an answer key is the
// foreign key, and value is b's row if it has one.
type reference[V any] struct {
	key   []byte
	value V
	has   bool
}

type subscription = reference[struct{}]

func (j foreignJoin[K, A, F, B, R]) build(serde []Serde[R]) *Table[K, R] {
	j.a, j.b = j.a.newest(), j.b.newest()
	b, value := j.a.b, givenOrDefault(serde)
	if j.a.windows.kind != noWindows || j.b.windows.kind != noWindows {
		b.fail("foreign-key join %q uses a windowed table, whose rows expire: join ToTable(Updates(table), ...) instead", j.name)
	}
	nothing := Serde[struct{}]{
		Append: func(b []byte, _ struct{}) ([]byte, error) { return b, nil },
		Parse:  func([]byte) (struct{}, error) { return struct{}{}, nil },
	}
	subscribing := step(b, "subscribe "+j.name, j.subscribe, j.a.at)
	subscribed := &Stream[F, subscription]{b: b, at: subscribing, key: j.b.key, value: references(nothing)}
	subscriptions := repartition(subscribed, j.name+"-subscriptions", false, j.b.by)
	copartition(b, "join "+j.name, subscriptions.keyed(), j.b.keyed())

	noting, telling := step(b, "note subscriptions", j.note, subscriptions.at), step(b, "tell subscribers", j.tell, j.b.at)
	b.store(noting, state.Spec{Name: j.subscribers()})
	b.share(telling, state.Spec{Name: j.subscribers()})
	b.together(noting, j.b.at)
	answering := func(at *node) *Stream[K, reference[B]] {
		return &Stream[K, reference[B]]{b: b, at: at, key: j.a.key, value: references(j.b.value), moved: true}
	}
	answers := repartition(Merge(answering(noting), answering(telling)), j.name+"-answers", false, j.a.by)
	by := copartition(b, "join "+j.name, answers.keyed(), j.a.keyed())

	answered, alone := step(b, "join "+j.name, j.answered, answers.at), step(b, "join "+j.name+" without a key", j.alone, j.a.at)
	b.together(answered, j.a.at)
	result := func(at *node) *Stream[K, R] {
		return &Stream[K, R]{b: b, at: at, key: j.a.key, value: value, by: by}
	}
	rows := ToTable(Merge(result(answered), result(alone)), j.name)
	return FilterTable(rows, func(K, R) bool { return true }) // which does not tell that what was not there is gone
}

// subscribers is the store of who refers to what. Its keys are the length of the foreign key as a varint, that key, and the key of a's row.
func (j foreignJoin[K, A, F, B, R]) subscribers() string { return j.name + "-subscribers" }

// foreign is the key that a row refers to, and its bytes: nil if there is no row, or it refers to nothing.
func (j foreignJoin[K, A, F, B, R]) foreign(t *Task, key K, row A, exists bool) (foreign F, encoded []byte) {
	if exists {
		foreign, exists = j.by(key, row)
	}
	if !exists || isNull[F]()(foreign) {
		return foreign, nil
	}
	return foreign, bytesOf(t, j.b.key, foreign)
}

func (j foreignJoin[K, A, F, B, R]) subscribe(t *Task, next receiver[F, subscription]) receiver[K, change[A]] {
	return func(r Record[K, change[A]]) {
		old, was := j.foreign(t, r.Key, r.Value.old, r.Value.had)
		foreign, is := j.foreign(t, r.Key, r.Value.new, r.Value.has)
		key := bytesOf(t, j.a.key, r.Key)
		if was != nil && (is == nil || !bytes.Equal(was, is)) {
			next(with(r, old, subscription{key: key}))
		}
		if is != nil {
			next(with(r, foreign, subscription{key: key, has: true}))
		}
	}
}

// note keeps or forgets a subscription, and answers it.
func (j foreignJoin[K, A, F, B, R]) note(t *Task, next receiver[K, reference[B]]) receiver[F, subscription] {
	store, get := t.stores[j.subscribers()], j.b.view(t)
	return func(r Record[F, subscription]) {
		answer := reference[B]{key: bytesOf(t, j.b.key, r.Key)}
		place := append(appendSized(nil, answer.key), r.Value.key...)
		if !r.Value.has {
			store.Delete(place, r.Timestamp)
			return
		}
		store.Set(place, []byte{1}, r.Timestamp)
		var timestamp int64
		answer.value, timestamp, answer.has = get(r.Key)
		key, err := j.a.key.Parse(r.Value.key)
		t.fail(err)
		out := with(r, key, answer)
		out.Timestamp = max(r.Timestamp, timestamp)
		next(out)
	}
}

// tell gives a row that has changed to all that refer to it.
func (j foreignJoin[K, A, F, B, R]) tell(t *Task, next receiver[K, reference[B]]) receiver[F, change[B]] {
	store := t.stores[j.subscribers()]
	return func(r Record[F, change[B]]) {
		answer := reference[B]{key: bytesOf(t, j.b.key, r.Key), value: r.Value.new, has: r.Value.has}
		prefix := appendSized(nil, answer.key)
		for place := range store.Scan(prefix, nil) {
			subscriber, ok := bytes.CutPrefix(place, prefix)
			if !ok {
				break
			}
			key, err := j.a.key.Parse(subscriber)
			t.fail(err)
			next(with(r, key, answer))
		}
	}
}

// answered joins a row with the answer, unless that is about what the row referred to before.
func (j foreignJoin[K, A, F, B, R]) answered(t *Task, next receiver[K, R]) receiver[K, reference[B]] {
	get := j.a.view(t)
	return func(r Record[K, reference[B]]) {
		row, _, exists := get(r.Key)
		if _, is := j.foreign(t, r.Key, row, exists); is == nil || !bytes.Equal(is, r.Value.key) {
			return
		}
		joined, ok := j.join(row, pointer(r.Value.value, r.Value.has))
		out := with(r, r.Key, joined)
		out.NoValue = !ok
		next(out)
	}
}

// alone makes the result of rows that get no answer: they are gone, or refer to nothing.
func (j foreignJoin[K, A, F, B, R]) alone(t *Task, next receiver[K, R]) receiver[K, change[A]] {
	return func(r Record[K, change[A]]) {
		if _, is := j.foreign(t, r.Key, r.Value.new, r.Value.has); is != nil {
			return
		}
		var joined R
		ok := false
		if r.Value.has {
			joined, ok = j.join(r.Value.new, nil)
		}
		out := with(r, r.Key, joined)
		out.NoValue = !ok
		next(out)
	}
}

// bytesOf is never nil.
func bytesOf[T any](t *Task, s Serde[T], v T) []byte {
	b, err := s.Append([]byte{}, v)
	t.reject(err)
	return b
}

func appendSized(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// references writes the length of the key as a varint, the key, and if it has a value a 1 and that.
func references[V any](value Serde[V]) Serde[reference[V]] {
	return Serde[reference[V]]{
		Loses: value.Loses,
		Append: func(b []byte, r reference[V]) ([]byte, error) {
			if b = appendSized(b, r.key); !r.has {
				return b, nil
			}
			return value.Append(append(b, 1), r.value)
		},
		Parse: func(b []byte) (r reference[V], err error) {
			n, size := binary.Uvarint(b)
			if size <= 0 || n > uint64(len(b)-size) {
				return r, fmt.Errorf("a reference of %d bytes declares a key length of %d", len(b), n)
			}
			r.key, b = bytes.Clone(b[size:size+int(n)]), b[size+int(n):]
			if r.has = len(b) > 0; r.has {
				r.value, err = value.Parse(b[1:])
			}
			return r, err
		},
	}
}
