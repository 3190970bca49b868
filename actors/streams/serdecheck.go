package streams

import (
	"reflect"

	"github.com/troupe-broker/troupe/actors/streams/internal/lossy"
)

// format says what is known about the bytes of a serde.
type format uint8

const (
	formatOther format = iota
	formatJSON
	formatDefaultJSON // JSON because nobody chose a serde
	formatWindowed    // the window format was chosen, or is that of the aggregate
	formatDefaultWindowed
)

func (f format) isJSON() bool { return f == formatJSON || f == formatDefaultJSON }

// checkRoundTrip fails the build if values are not read back as they were written to a store or a repartition topic.
func checkRoundTrip[T any](b *Builder, s Serde[T], what string) {
	err := s.loss()
	if err == nil && s.format == formatDefaultJSON && s.Loses != nil {
		strict := lossy.JSON
		strict.Untyped = true
		err = strict.Check(reflect.TypeFor[T]())
	}
	if err != nil {
		b.fail("the serde of %s would lose data: %w; or choose another serde", what, err)
	}
}

// checkStored is checkRoundTrip for the keys and values of a store.
func checkStored[K, V any](b *Builder, store string, key Serde[K], value Serde[V]) {
	checkRoundTrip(b, key, "the keys of store "+store)
	checkRoundTrip(b, value, "the values of store "+store)
}

// checkExternal fails the build if a serde cannot be right for a topic that others read or write. A struct may have
// unexported fields here, since it is not expected back.
func checkExternal[T any](b *Builder, s Serde[T], what string) {
	if t := reflect.TypeFor[T](); s.format.isJSON() && lossy.JSON.Empty(t) {
		b.fail("%s has type %s, whose JSON is empty: export its fields, or set a serde in the Topic", what, t)
	}
	if s.format == formatDefaultWindowed {
		b.fail("%s is windowed, and its format is not known: set it to TimeWindowed or SessionWindowed in the Topic",
			what)
	}
}

func checkTopic[K, V any](b *Builder, topic Topic[K, V]) {
	checkExternal(b, topic.Key, "the key of topic "+topic.Name)
	checkExternal(b, topic.Value, "the value of topic "+topic.Name)
}

// parsed is the serde for values that s itself has parsed. They have nothing that it could lose.
func (s Serde[T]) parsed() Serde[T] {
	s.loses, s.Loses = s.Loses, nil
	return s
}

// modified undoes parsed, for values that a function of the application has made.
func (s Serde[T]) modified() Serde[T] {
	if s.Loses == nil {
		s.Loses = s.loses
	}
	return s
}

// loss returns what the serde loses, or nil.
func (s Serde[T]) loss() error {
	if s.Loses == nil {
		return nil
	}
	return s.Loses()
}
