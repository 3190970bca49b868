package protoclient

import (
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Header is a record header. Keys may repeat, and a nil Value is null.
type Header = protocol.RecordHeader

// Produce asks a producer to append one record. The response is *Produced or *Failure. The message and its bytes must
// not change until then.
type Produce struct {
	Topic      string
	Key, Value []byte // nil is null, which differs from empty
	Headers    []Header
	Timestamp  time.Time // stored in milliseconds; the zero Time means now
	// Partition overrides Kafka's partitioner, which hashes the key and spreads batches of records without one.
	Partition *int32
}

// Produced reports that all in-sync replicas have the record.
type Produced struct {
	Request   *Produce
	Partition int32
	Offset    int64
}

// Transaction asks a producer with a TransactionalID to write records and acknowledge their input atomically. The
// response is *Committed or *Failure. If the transaction aborts, the input is delivered again. A transaction waits
// until all earlier batches of its input's partitions are acknowledged or in transactions.
type Transaction struct {
	Produce []*Produce
	Ack     []*Batch // from the same Client
}

// Committed reports that a transaction is committed.
type Committed struct{ Request *Transaction }

// Record is a consumed record.
type Record struct {
	Offset     int64
	Key, Value []byte // nil is null
	Headers    []Header
	Timestamp  time.Time
}

// Assigned tells a subscriber that it reads a partition, starting at Offset.
type Assigned struct {
	Topic     string
	Partition int32
	Offset    int64
}

// DataLoss tells a subscriber that records were deleted before it read them, and which offsets it skips.
type DataLoss = client.DataLoss

// Revoked tells a subscriber that it no longer reads a partition. Acknowledging its earlier batches has no effect.
type Revoked struct {
	Topic     string
	Partition int32
	Lost      bool // acknowledged records may not have been committed
}
