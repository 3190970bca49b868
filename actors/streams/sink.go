package streams

import (
	"errors"
	"fmt"
)

// To writes a stream to a topic, which must exist. Records go to the partition of their key, by topic.Partitioner.
// Without a key serde, windowed keys have the format of their windows: TimeWindowed or SessionWindowed.
func To[K, V any](s *Stream[K, V], topic Topic[K, V]) { ToRoute(s, topic, Route[K, V]{}) }

// Route chooses where each record is written. Both functions are optional. Their errors are production errors.
// Source: TopicNameExtractor, StreamPartitioner.
type Route[K, V any] struct {
	// Topic returns the name of a topic, which must exist.
	Topic func(r Record[K, V]) (string, error)
	// Partition returns a partition from 0 to partitions-1. It takes the place of Topic.Partitioner.
	Partition func(r Record[K, V], partitions int32) (int32, error)
}

// ToRoute is To with a topic or a partition per record. With route.Topic, topic gives only the serdes and the
// partitioner, and has no name.
func ToRoute[K, V any](s *Stream[K, V], topic Topic[K, V], route Route[K, V]) {
	if topic.Name == "" && route.Topic == nil {
		s.b.fail("an output topic needs a name")
	} else if topic.Name != "" && route.Topic != nil {
		s.b.fail("output topic %s would be ignored, because Route.Topic is set: remove its name", topic.Name)
	}
	if s.key.format == formatWindowed {
		topic.Key = topic.Key.or(s.key)
	}
	topic = topic.filled()
	checkTopic(s.b, topic)
	s.b.outputs[topic.Name] = topic
	d := destination[K, V]{Topic: topic, route: route}
	if topic.Partitioner != nil {
		d.by = new(partitioningOf(topic, false))
	}
	sink(s, d)
}

// destination is where a sink node writes.
type destination[K, V any] struct {
	Topic[K, V]
	route                 Route[K, V]
	by                    *partitioning[K] // nil: Murmur2 of the key as it is written
	internal, dropKeyless bool
}

func sink[K, V any](s *Stream[K, V], d destination[K, V]) {
	n := s.b.add("write "+d.Name, s.at)
	n.sink, n.internal = d.Name, d.internal
	if d.route.Topic != nil {
		n.does = "write to the topic of each record"
	}
	n.start = func(t *Task) {
		dropKeyless := d.dropKeyless && !s.b.reachesLeftJoin(n)
		t.receivers[n.id] = receiver[K, V](func(r Record[K, V]) {
			if r.NoKey && dropKeyless {
				t.drop(NullKey)
				return
			}
			t.out = append(t.out, Output{cause: t.cause})
			last := len(t.out) - 1
			if err := d.fill(t, &r, &t.out[last]); err != nil {
				failed := t.out[last]
				t.out = t.out[:last]
				t.productionFailed(err, &failed)
			}
		})
	}
}

// fill serializes a record into an empty output, and chooses its topic and partition.
func (d *destination[K, V]) fill(t *Task, r *Record[K, V], o *Output) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = errorOf(p)
		}
	}()
	if err := render(t, &d.Topic, r, o, !d.internal); err != nil {
		return err
	}
	if d.by != nil && !r.NoKey {
		o.PartitionBy, err = encode(t, d.by.hashed, r.Key)
		if err != nil {
			return err
		}
	}
	custom := d.by != nil && d.by.partitioner != nil && !r.NoKey
	if d.route.Topic == nil && d.route.Partition == nil && !custom {
		return nil
	}
	if d.route.Topic != nil {
		o.Topic, err = d.route.Topic(*r)
		if err != nil {
			return err
		} else if o.Topic == "" {
			return errors.New("Route.Topic returned an empty name")
		}
	}
	partitions := t.partitions(o.Topic)
	switch {
	case partitions == 0:
		return fmt.Errorf("output topic %q does not exist: create it", o.Topic)
	case d.route.Partition != nil:
		o.Partition, err = d.route.Partition(*r, partitions)
	case custom:
		o.Partition = d.by.partitioner(o.PartitionBy, partitions)
	default:
		return nil
	}
	o.Partitioned = true
	if err == nil && (o.Partition < 0 || o.Partition >= partitions) {
		err = fmt.Errorf("the partitioner chose partition %d, but topic %s has %d", o.Partition, o.Topic, partitions)
	}
	return err
}

// outputChunk is how much memory is taken at a time for the bytes of outputs.
const outputChunk = 64 << 10

// encode writes a value into memory that is never used again.
func encode[T any](t *Task, write func([]byte, T) ([]byte, error), v T) ([]byte, error) {
	if cap(t.memory)-len(t.memory) < 256 {
		t.memory = make([]byte, 0, outputChunk)
	}
	n := len(t.memory)
	b, err := write(t.memory, v)
	if err != nil {
		return nil, fmt.Errorf("serializing a %T: %w", v, err)
	}
	t.memory = b
	return b[n:len(b):len(b)], nil
}

// encodeField is encode for the key or the value of an output, whose headers the serde may change.
func encodeField[T any](t *Task, s *Serde[T], v T, o *Output, key, external bool) ([]byte, error) {
	if s.AppendRecord == nil || !external {
		return encode(t, s.Append, v)
	}
	return encode(t, func(b []byte, v T) (out []byte, err error) {
		out, o.Headers, err = s.AppendRecord(b, v, o.Headers, key)
		return out, err
	}, v)
}

// render writes a record to an empty output. Like parse it fills in what it is given, because copying records costs
// more than their serdes.
func render[K, V any](t *Task, topic *Topic[K, V], r *Record[K, V], o *Output, external bool) (err error) {
	o.Topic, o.Timestamp, o.Headers = topic.Name, r.Timestamp, r.Headers
	if !r.NoKey {
		o.Key, err = encodeField(t, &topic.Key, r.Key, o, true, external)
		if err != nil {
			return err
		}
		o.PartitionBy = o.Key
		if topic.Key.partition != nil {
			o.PartitionBy = topic.Key.partition(o.Key)
		}
	}
	if !r.NoValue {
		o.Value, err = encodeField(t, &topic.Value, r.Value, o, false, external)
	}
	return err
}
