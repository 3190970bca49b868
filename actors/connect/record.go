package connect

// Data is a value and the schema that it has; Schema is nil for a value without one.
type Data struct {
	Schema *Schema
	Value  any
}

// NoPartition in a record leaves the choice to the worker: by the key, as every Kafka producer does.
const NoPartition int32 = -1

// Record is a record between a system and a topic, in either direction. Whoever is given one may change its fields, but not what they refer to.
type Record struct {
	Topic      string
	Partition  int32
	Key, Value Data
	Headers    []Header
	Timestamp  int64 // milliseconds since 1970; 0 from a source: when it is written
	// Stamped says that Timestamp is that of a record in a topic: then 0 is a time too, and -1 is none.
	Stamped bool

	// Offset is where a sink's record stands in its partition, and Original that partition, whatever transforms have made of Topic: offsets are given back by it.
	// Source: KIP-793.
	Offset   int64
	Original Partition
	// Raw belongs to whoever runs a sink, who knows the record again by it: it stays as it is.
	Raw any

	// SourcePartition names the part of a system that a source's record comes from, a table or a file, and SourceOffset how to go on behind the record. Both
	// are kept as JSON, so numbers come back as json.Number. A record without them moves no offset.
	SourcePartition, SourceOffset Position
}

// Timed reports whether a record has a timestamp.
func (r *Record) Timed() bool {
	if r.Stamped {
		return r.Timestamp != -1
	}
	return r.Timestamp != 0
}

// Position is a map of JSON values, as Kafka Connect keeps partitions and offsets of sources.
type Position map[string]any

// Header is a header of a record.
type Header struct {
	Key   string
	Value Data
}

// UnavailableHeader names a field of a row whose value the source does not know, where what stands in its place could be taken for one.
const UnavailableHeader = "__troupe.unavailable"
