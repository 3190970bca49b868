package streams

// Stream is a stream of records.
type Stream[K, V any] struct {
	b     *Builder
	at    *node
	key   Serde[K]
	value Serde[V]
	// moved says that keys are not those by which the partitions were chosen.
	moved bool
}

// From reads a topic.
func From[K, V any](b *Builder, topic Topic[K, V]) *Stream[K, V] {
	topic = topic.filled()
	if topic.Name == "" {
		b.fail("an input topic needs a name")
	}
	return &Stream[K, V]{b: b, at: source(b, topic, false), key: topic.Key, value: topic.Value}
}

func source[K, V any](b *Builder, topic Topic[K, V], internal bool) *node {
	n := b.add("read " + topic.Name)
	n.source, n.internal = topic.Name, internal
	n.start = func(t *Task) {
		next := children[K, V](t, n)
		t.sources[topic.Name] = append(t.sources[topic.Name], func(in *Input, pass bool) error {
			var r Record[K, V]
			err := parse(&topic, in, &r)
			if err == nil && pass {
				next(r)
			}
			return err
		})
	}
	return n
}

// To writes a stream to a topic, which must exist. Records go to the partition of their key, as with Kafka's own producers.
func To[K, V any](s *Stream[K, V], topic Topic[K, V]) {
	if topic.Name == "" {
		s.b.fail("an output topic needs a name")
	}
	sink(s, topic.filled(), false, true)
}

func sink[K, V any](s *Stream[K, V], topic Topic[K, V], internal, keyless bool) {
	n := s.b.add("write "+topic.Name, s.at)
	n.sink, n.internal = topic.Name, internal
	n.start = func(t *Task) {
		t.receivers[n.id] = receiver[K, V](func(r Record[K, V]) {
			if r.NoKey && !keyless {
				t.drop()
				return
			}
			t.out = append(t.out, Output{})
			t.fail(render(t, &topic, &r, &t.out[len(t.out)-1]))
		})
	}
}

// Repartition sends a stream through a topic of the application's own, APPLICATION-NAME-repartition, so that records of one key are in one task
// again. Grouping and joins do that by themselves where keys have changed. Records without a key end there.
func Repartition[K, V any](s *Stream[K, V], name string) *Stream[K, V] {
	return repartition(s, name, false)
}

// repartition with keyless takes records without a key along.
func repartition[K, V any](s *Stream[K, V], name string, keyless bool) *Stream[K, V] {
	topic := Topic[K, V]{Name: s.b.name + "-" + name + "-repartition", Key: s.key, Value: s.value}
	for _, n := range s.b.nodes {
		if n.source == topic.Name {
			s.b.fail("duplicate repartition name %q: names must be unique", name)
		}
	}
	sink(s, topic, true, keyless)
	return &Stream[K, V]{b: s.b, at: source(s.b, topic, true), key: s.key, value: s.value}
}

// gathered has the records of one key in one task.
func (s *Stream[K, V]) gathered(name string) *Stream[K, V] { return s.gatheredFor(name, false) }

// gatheredFor is gathered for a join, which with all takes records without a key, too. Source: KIP-962; InternalStreamsBuilder.rewriteRepartitionNodes.
func (s *Stream[K, V]) gatheredFor(name string, all bool) *Stream[K, V] {
	if !s.moved {
		return s
	}
	return repartition(s, name, all)
}

// With says how keys and values are written in internal topics and stores from here on, where that is not to be their Default.
func With[K, V any](s *Stream[K, V], key Serde[K], value Serde[V]) *Stream[K, V] {
	out := *s
	out.key, out.value = key.or(s.key), value.or(s.value)
	return &out
}

// Filter keeps the records for which keep is true. Those without a value stay: what they delete in a table may be there or not.
func Filter[K, V any](s *Stream[K, V], keep func(K, V) bool) *Stream[K, V] {
	out := *s
	out.at = step(s.b, "filter", func(t *Task, next receiver[K, V]) receiver[K, V] {
		return func(r Record[K, V]) {
			if r.NoValue || keep(r.Key, r.Value) {
				next(r)
			}
		}
	}, s.at)
	return &out
}

// MapValues makes another value of each. A record without one stays as it is.
func MapValues[K, V, V2 any](s *Stream[K, V], to func(V) V2) *Stream[K, V2] {
	at := step(s.b, "map values", func(t *Task, next receiver[K, V2]) receiver[K, V] {
		return func(r Record[K, V]) {
			var v V2
			if !r.NoValue {
				v = to(r.Value)
			}
			next(with(r, r.Key, v))
		}
	}, s.at)
	return &Stream[K, V2]{b: s.b, at: at, key: s.key, value: Default[V2](), moved: s.moved}
}

// Map makes another key and value of each record. Records without a value end there, as they do in all that make a key of it.
func Map[K, V, K2, V2 any](s *Stream[K, V], to func(K, V) (K2, V2)) *Stream[K2, V2] {
	return FlatMap(s, func(key K, value V, emit func(K2, V2)) { emit(to(key, value)) })
}

// FlatMap makes any number of records of each: those that to emits.
func FlatMap[K, V, K2, V2 any](s *Stream[K, V], to func(key K, value V, emit func(K2, V2))) *Stream[K2, V2] {
	at := step(s.b, "map", func(t *Task, next receiver[K2, V2]) receiver[K, V] {
		var from Record[K, V]
		emit := func(key K2, value V2) {
			next(Record[K2, V2]{Key: key, Value: value, Timestamp: from.Timestamp, Headers: from.Headers})
		}
		return func(r Record[K, V]) {
			if !r.NoValue {
				from = r
				to(r.Key, r.Value, emit)
			}
		}
	}, s.at)
	return &Stream[K2, V2]{b: s.b, at: at, key: Default[K2](), value: Default[V2](), moved: true}
}

// SelectKey gives each record another key.
func SelectKey[K, V, K2 any](s *Stream[K, V], by func(K, V) K2) *Stream[K2, V] {
	out := FlatMap(s, func(key K, value V, emit func(K2, V)) { emit(by(key, value), value) })
	out.value = s.value
	return out
}

// Peek shows each record to see, and passes it on.
func Peek[K, V any](s *Stream[K, V], see func(Record[K, V])) *Stream[K, V] {
	out := *s
	out.at = step(s.b, "peek", func(t *Task, next receiver[K, V]) receiver[K, V] {
		return func(r Record[K, V]) { see(r); next(r) }
	}, s.at)
	return &out
}

// Branch splits a stream: each record goes to the first branch that is for it, and to the last, which is one more than there are conditions, if none is. A
// record without a value goes to all.
func Branch[K, V any](s *Stream[K, V], conditions ...func(K, V) bool) []*Stream[K, V] {
	out := make([]*Stream[K, V], len(conditions)+1)
	for i := range out {
		branch := *s
		branch.at = step(s.b, "branch", func(t *Task, next receiver[K, V]) receiver[K, V] {
			return func(r Record[K, V]) {
				if r.NoValue || first(conditions, r.Key, r.Value) == i {
					next(r)
				}
			}
		}, s.at)
		out[i] = &branch
	}
	return out
}

func first[K, V any](conditions []func(K, V) bool, key K, value V) int {
	for i, is := range conditions {
		if is(key, value) {
			return i
		}
	}
	return len(conditions)
}

// Merge has the records of all streams, in no order between them.
func Merge[K, V any](s *Stream[K, V], more ...*Stream[K, V]) *Stream[K, V] {
	out, from := *s, []*node{s.at}
	for _, other := range more {
		from = append(from, other.at)
		out.moved = out.moved || other.moved
	}
	out.at = step(s.b, "merge", func(t *Task, next receiver[K, V]) receiver[K, V] { return next }, from...)
	return &out
}
