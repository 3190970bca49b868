package protoclient

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/streams"
)

// Topic is a topic with the serdes of its keys and values. By default strings, bytes and numbers have Kafka's formats,
// and other types are JSON. Package actors/streams/serde has Avro, Protobuf and the schema registry.
type Topic[K, V any] = streams.Topic[K, V]

// Encode returns the request that produces a typed record. A nil pointer is null.
func Encode[K, V any](topic Topic[K, V], key K, value V) (*Produce, error) {
	o, err := topic.Encode(streams.Record[K, V]{Key: key, Value: value})
	if err != nil {
		return nil, err
	}
	if topic.Partitioner != nil || len(o.PartitionBy) != len(o.Key) {
		return nil, invalid("Encode supports no Partitioner and no windowed keys: set Produce.Partition")
	}
	m := &Produce{Topic: o.Topic, Key: o.Key, Value: o.Value}
	for _, h := range o.Headers {
		m.Headers = append(m.Headers, Header(h))
	}
	return m, nil
}

// Decode parses a record. Null is the zero value. The error is meant for Nack: a malformed record is a permanent
// failure, and an unreachable schema registry does not count against the record.
func Decode[K, V any](topic Topic[K, V], r Record) (key K, value V, err error) {
	in := &streams.Input{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, streams.Header(h))
	}
	parsed, err := topic.Decode(in)
	if err != nil {
		return key, value, serdeError(err)
	}
	return parsed.Key, parsed.Value, nil
}

func serdeError(err error) error {
	if errors.Is(err, streams.ErrUnavailable) {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return fmt.Errorf("%w: %w", ErrPermanent, err)
}
