package protocol

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
)

// ofRepair are the messages with which replicas compare and repair their logs.
func ofRepair() []codec.Entry {
	return []codec.Entry{
		{ID: 118, Message: &DescribeReplicaLogs{}},
		{ID: 119, Message: &ReplicaLogsDescribed{}},
		{ID: 120, Message: &FetchIntact{}},
		{ID: 121, Message: &IntactFetched{}},
	}
}

// FetchIntact requests the batches that a replica has from Offset on, committed or not, to repair another replica. It
// goes to PartitionsRouter.
type FetchIntact struct {
	Head
	Partition TopicPartition
	Offset    int64
	// Copy is 0 for the log, and n for its n-th newest set-aside copy.
	Copy int32
}

// Refused implements actors.Refusable.
func (m *FetchIntact) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &IntactFetched{Answer: Answer{m.ID}}
}

// IntactFetched is the response to FetchIntact.
type IntactFetched struct {
	Answer
	// Available is false if the replica could not be read now. The other fields then mean nothing.
	Available bool
	// Batches are consecutive, and empty if the one at the offset is corrupt or missing.
	Batches []byte
	// LogStartOffset is 0 unless the log is open.
	LogStartOffset int64
	// Copies is the number of set-aside copies.
	Copies int32
}
