package activity

import (
	"github.com/troupe-broker/troupe/actors/protocol"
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
}
