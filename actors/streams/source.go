package streams

import (
	"fmt"
	"regexp"
	"strings"
)

// From reads a topic.
func From[K, V any](b *Builder, topic Topic[K, V]) *Stream[K, V] {
	if topic.Name == "" || isPattern(topic.Name) {
		b.fail("an input topic needs a valid name, not %q; FromPattern takes a regular expression", topic.Name)
	}
	return from(b, topic)
}

// FromPattern reads all topics whose whole name matches the regular expression in topic.Name, including those that are
// created later. Internal topics of the broker and of the application never match. Context.Source names the topic of a
// record.
func FromPattern[K, V any](b *Builder, topic Topic[K, V]) *Stream[K, V] {
	pattern, err := regexp.Compile("^(?:" + topic.Name + ")$")
	if _, alone := regexp.Compile(topic.Name); alone != nil || err != nil || topic.Name == "" {
		b.fail("invalid topic pattern %q: %v", topic.Name, alone)
		return from(b, topic)
	}
	topic.Name = "/" + topic.Name + "/"
	b.patterns[topic.Name] = pattern
	return from(b, topic)
}

// isPattern reports whether a name among the Sources of a Part stands for a pattern. No topic name has a slash.
func isPattern(name string) bool { return strings.HasPrefix(name, "/") }

func from[K, V any](b *Builder, topic Topic[K, V]) *Stream[K, V] {
	topic = topic.filled()
	checkTopic(b, topic)
	b.extractors = b.extractors || topic.Timestamp != nil
	return &Stream[K, V]{
		b: b, at: source(b, topic, false), key: topic.Key.parsed(), value: topic.Value.parsed(),
		by: partitioningOf(topic, false), topic: &topic,
	}
}

// reader is a source node in a task.
type reader struct {
	// read parses a record and, with pass, processes it. It returns an error if the record is unreadable.
	read      func(in *Input, pass bool) error
	extracted bool // its topic has a timestamp extractor
}

func source[K, V any](b *Builder, topic Topic[K, V], internal bool) *node {
	n := b.add("read " + topic.Name)
	n.source, n.internal = topic.Name, internal
	n.start = func(t *Task) {
		next := markingNulls(children[K, V](t, n))
		t.sources[topic.Name] = append(t.sources[topic.Name], reader{func(in *Input, pass bool) error {
			var r Record[K, V]
			if err := parse(&topic, in, &r, !internal); err != nil {
				return err
			}
			t.timestamp = r.Timestamp
			if pass {
				next(r)
			}
			return nil
		}, topic.Timestamp != nil})
	}
	return n
}

// timestampMax leaves room for any duration that is added to a timestamp. Without it, enumerating the windows of a
// record near the largest timestamp would never end.
const timestampMax = 1 << 62

// parse reads an input into an empty record. external says that the topic is not an internal one.
func parse[K, V any](topic *Topic[K, V], in *Input, r *Record[K, V], external bool) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	r.Timestamp, r.Headers, r.NoKey, r.NoValue = in.Timestamp, in.Headers, in.Key == nil, in.Value == nil
	if !r.NoKey {
		r.Key, r.Headers, err = topic.Key.parseRecord(in.Key, r.Headers, true, external)
		if err != nil {
			return parseError(err, "the key is not a valid %T", r.Key)
		}
	}
	if !r.NoValue {
		r.Value, r.Headers, err = topic.Value.parseRecord(in.Value, r.Headers, false, external)
		if err != nil {
			return parseError(err, "the value is not a valid %T", r.Value)
		}
	}
	if topic.Timestamp != nil {
		at, err := topic.Timestamp(*r)
		if err != nil {
			return parseError(err, "extracting the timestamp")
		}
		if !at.IsZero() || !r.NoValue {
			r.Timestamp = at.UnixMilli()
		}
	}
	if r.Timestamp < 0 {
		return fmt.Errorf("missing timestamp")
	} else if r.Timestamp > timestampMax {
		return fmt.Errorf("invalid timestamp %d", r.Timestamp)
	}
	return nil
}

// readers returns the source nodes that read a topic.
func (t *Task) readers(topic string) []reader {
	readers, known := t.sources[topic]
	if known {
		return readers
	}
	for _, name := range t.Part.Sources {
		if isPattern(name) && t.Part.options.patterns[name].MatchString(topic) {
			readers = t.sources[name]
		}
	}
	t.sources[topic] = readers
	return readers
}

// eventTime is the timestamp by which a waiting record is ordered among those of other partitions. An unreadable record
// is first, so that it does not hold up the others.
func (t *Task) eventTime(in *Input) int64 {
	if t == nil || !t.Part.options.extractors {
		return in.Timestamp
	}
	if !in.ordered {
		in.order, in.ordered = in.Timestamp, true
		if readers := t.readers(in.Topic); len(readers) > 0 && readers[0].extracted {
			in.order = 0
			if readers[0].read(in, false) == nil {
				in.order = t.timestamp
			}
		}
	}
	return in.order
}
