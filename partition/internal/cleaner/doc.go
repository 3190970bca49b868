// Package cleaner holds the actor that compacts the logs of a broker, and its messages. It chooses the next log and
// paces the work. Package compaction rewrites the segments, and the replica actor swaps them in.
package cleaner

import "github.com/troupe-broker/troupe/actors"

// control is embedded in the messages that a full mailbox must not refuse.
type control = actors.Unrefused
