package streams

import (
	"bytes"
	"fmt"
	"slices"
)

// GlobalTable is a table of which every instance has all rows, whatever partition they are in. It has no time: a record meets what is there when it is processed.
type GlobalTable[K, V any] struct{ topic Topic[K, V] }

// GlobalTableFrom reads all partitions of a topic as a table: a record replaces what its key had, one without a value deletes it. Records without a key end there.
// The table is in memory and has no changelog: the topic is read again at each start, and so should be compacted.
func GlobalTableFrom[K, V any](b *Builder, topic Topic[K, V]) *GlobalTable[K, V] {
	if topic.Name == "" {
		b.fail("the topic of a global table needs a name")
	}
	if !slices.Contains(b.globals, topic.Name) {
		b.globals = append(b.globals, topic.Name)
	}
	topic = topic.filled()
	checkTopic(b, topic)
	return &GlobalTable[K, V]{topic}
}

// JoinGlobal gives each record the row of a global table that it refers to, in the task where it is: nothing is repartitioned. by is the key of that row, false if
// there is none; it is also asked about records without a key, with the zero of their type. Records that find no row end there.
func JoinGlobal[K, V, G, T, R any](s *Stream[K, V], t *GlobalTable[G, T], by func(K, V) (G, bool), join func(V, T) R) *Stream[K, R] {
	return joinGlobal(s, t, by, false, func(v V, row *T) R { return join(v, *row) })
}

// LeftJoinGlobal is JoinGlobal for all records that have a value: the row is nil where they refer to nothing.
func LeftJoinGlobal[K, V, G, T, R any](s *Stream[K, V], t *GlobalTable[G, T], by func(K, V) (G, bool), join func(V, *T) R) *Stream[K, R] {
	return joinGlobal(s, t, by, true, join)
}

// Source: KStreamGlobalKTableJoinProcessor; KIP-99, KIP-962.
func joinGlobal[K, V, G, T, R any](s *Stream[K, V], table *GlobalTable[G, T], by func(K, V) (G, bool), all bool, join func(V, *T) R) *Stream[K, R] {
	if !slices.Contains(s.b.globals, table.topic.Name) {
		s.b.fail("global table %s does not belong to application %s", table.topic.Name, s.b.name)
	}
	null := isNull[G]()
	at := step(s.b, "join global", func(t *Task, next receiver[K, R]) receiver[K, V] {
		return func(r Record[K, V]) {
			if r.NoValue {
				t.drop(NullValue)
				return
			}
			var row *T
			if key, refers := by(r.Key, r.Value); refers && !null(key) {
				v, ok, err := table.get(t.env.Globals, key)
				t.fail(err)
				row = pointer(v, ok)
			} else if !all {
				t.drop(NullKey)
			}
			if row != nil || all {
				next(with(r, r.Key, join(r.Value, row)))
			}
		}
	}, s.at)
	at.global, at.keepsNull = table.topic.Name, all
	return withValues[R](s, at)
}

func (g *GlobalTable[K, V]) get(from Globals, key K) (value V, ok bool, err error) {
	encoded, _, err := g.topic.Key.appendRecord(nil, key, nil, true, true)
	if err != nil {
		return value, false, fmt.Errorf("serializing a key of global table %s: %w", g.topic.Name, err)
	}
	row, ok := from.Row(g.topic.Name, encoded)
	if !ok {
		return value, false, nil
	}
	if value, err = g.topic.Value.Parse(row); err != nil {
		return value, false, parseError(err, "global table %s: the value for key %v is not a valid %T",
			g.topic.Name, key, value)
	}
	return value, true, nil
}

// Globals is where tasks find the rows of global tables.
type Globals interface {
	// Row returns the value that a topic had last under a key. Nobody changes its bytes.
	Row(topic string, key []byte) (value []byte, ok bool)
}

// GlobalRows are Globals in memory, by topic and key. Values are not parsed before somebody asks for them, so that one which cannot be read ends the tasks that need it
// and no others, and a later record mends it.
type GlobalRows map[string]map[string][]byte

// Row implements Globals.
func (g GlobalRows) Row(topic string, key []byte) ([]byte, bool) {
	value, ok := g[topic][string(key)]
	return value, ok
}

// Take changes a row by a record, whose bytes it copies. It reports whether the record had the key which that takes.
func (g GlobalRows) Take(in *Input) bool {
	if g[in.Topic] == nil {
		g[in.Topic] = map[string][]byte{}
	}
	switch {
	case in.Key == nil:
		return false
	case in.Value == nil:
		delete(g[in.Topic], string(in.Key))
	default:
		g[in.Topic][string(in.Key)] = bytes.Clone(in.Value)
	}
	return true
}
