package streams

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-broker/troupe/actors/streams/internal/lossy"
)

// Decode parses a record of the topic outside a topology.
func (t Topic[K, V]) Decode(in *Input) (r Record[K, V], err error) {
	t.fill()
	err = parse(&t, in, &r, true)
	return r, err
}

// Encode serializes a record for the topic outside a topology. A nil pointer is null. The caller applies Partitioner
// to PartitionBy.
func (t Topic[K, V]) Encode(r Record[K, V]) (o Output, err error) {
	t.fill()
	o = Output{Topic: t.Name, Timestamp: r.Timestamp, Headers: r.Headers}
	if !r.NoKey {
		o.Key, err = encodeAlone(&t.Key, r.Key, &o, true)
		o.PartitionBy = o.Key
	}
	if err == nil && o.Key != nil && t.Key.partition != nil {
		o.PartitionBy = t.Key.partition(o.Key)
	}
	if err == nil && !r.NoValue {
		o.Value, err = encodeAlone(&t.Value, r.Value, &o, false)
	}
	return o, err
}

// fill is filled without its cost for a topic that has both serdes.
func (t *Topic[K, V]) fill() {
	if t.Key.Parse == nil || t.Key.Append == nil {
		t.Key = Default[K]()
	}
	if t.Value.Parse == nil || t.Value.Append == nil {
		t.Value = Default[V]()
	}
}

func encodeAlone[T any](s *Serde[T], v T, o *Output, key bool) (b []byte, err error) {
	if isNull[T]()(v) {
		return nil, nil
	}
	b, o.Headers, err = s.appendRecord([]byte{}, v, o.Headers, key, true)
	if err == nil && s.format.isJSON() && string(b) == "{}" && lossy.JSON.Empty(reflect.TypeFor[T]()) {
		err = errors.New("its JSON is empty: export its fields, or set a serde in the Topic")
	}
	if err != nil {
		return nil, fmt.Errorf("serializing a %T: %w", v, err)
	}
	return b, nil
}
