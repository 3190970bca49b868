package status

import "github.com/troupe-broker/troupe/actors/protocol"

// SetAside is a copy of records that have left a replica, and that the partition is not known to have.
type SetAside struct {
	Name      string // of its directory in the set-aside folder; empty while the log is still being moved there
	Dir       string // the log directory
	Partition protocol.TopicPartition
	TopicName string // the topic ID if the name is lost
	From, End int64  // offsets; End is exclusive
	Bytes     int64
	// Missing says that the partition lacks the records. Otherwise the comparison with its leader is not done yet.
	Missing bool
}

// SetAsideAction is what a request about set-aside copies does.
type SetAsideAction uint8

const (
	// ListSetAside lists the copies.
	ListSetAside SetAsideAction = iota
	// ReadSetAside reads a part of a copy.
	ReadSetAside
	// ReleaseSetAside ends the report of an exported copy. From then on log.set.aside.bytes applies to it.
	ReleaseSetAside
	// DiscardSetAside deletes a copy.
	DiscardSetAside
)

// SetAsideCursor is a position in a copy. The zero value is its start.
type SetAsideCursor struct{ Segment, Byte int64 }

// SetAsideChunk is a part of a copy.
type SetAsideChunk struct {
	Batches      []byte
	CorruptBytes int64           // that were skipped
	Next         *SetAsideCursor // nil at the end
}

// Stray is the directory of a partition whose topic is not in the metadata.
type Stray struct {
	Partition protocol.TopicPartition
	TopicName string // by partition.metadata; empty if that does not say
	Dir       string // the log directory
	Bytes     int64  // of all its files
}
