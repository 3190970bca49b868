package activity

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Sink is where a broker records the traffic of native clients, together with that of Kafka clients. It is safe for
// concurrent use.
type Sink struct {
	*Log
	// Produced counts a batch that a partition has accepted, and Fetched the bytes of batches sent to a consumer.
	Produced func(records, bytes int64)
	Fetched  func(bytes int64)
	// Notable reports whether `troupe why` shows an error, as opposed to a routine one such as a leader change.
	Notable func(protocol.Code) bool
	// GroupMax is the longest group ID whose commits are recorded.
	GroupMax int
	// Churning counts a new producer of a client, and returns protocol.Produce.Churning. last is the connection's.
	Churning func(client string, last **int64, batch record.Batch) bool
	// FetchMax returns fetch.max.bytes.
	FetchMax func() int
}
