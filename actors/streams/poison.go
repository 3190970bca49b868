package streams

import (
	"fmt"
	"strconv"
)

// Poison decides about a record that cannot be read: an error ends the task, a record is written in its place, and with neither it is left out.
type Poison func(*RecordError, *Input) (*Output, error)

// Skip leaves out what cannot be read, with a line in the log.
func Skip(*RecordError, *Input) (*Output, error) { return nil, nil }

// DeadLetter writes what cannot be read to a topic, as it is, with headers that say where it was and why. Source: KIP-1034.
func DeadLetter(topic string) Poison {
	return func(e *RecordError, in *Input) (*Output, error) {
		header := func(name, value string) Header {
			return Header{Key: "__streams.errors." + name, Value: []byte(value)}
		}
		return &Output{
			Topic: topic, Timestamp: in.Timestamp, Key: in.Key, Value: in.Value, PartitionBy: in.Key,
			Headers: append(in.Headers[:len(in.Headers):len(in.Headers)], header("exception", fmt.Sprintf("%T", e.Err)), header("message", e.Err.Error()),
				header("topic", in.Topic), header("partition", strconv.Itoa(int(in.Partition))), header("offset", strconv.FormatInt(in.Offset, 10))),
		}, nil
	}
}
