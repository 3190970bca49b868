package tagged

import "github.com/troupe-broker/troupe/partition/status"

// The fields for the set-aside records of the broker that gets the request.
const (
	SetAsideRequest  Field[SetAsideQuery]  = 10_020
	SetAsideResponse Field[SetAsideResult] = 10_020
)

// AcceptLossRequest is a field of ElectLeaders: see protocol.ElectLeaders.AcceptLoss.
const AcceptLossRequest Field[struct{}] = 10_021

// UncleanElection is the image.UncleanElection of a partition.
type UncleanElection struct {
	Topic        string
	Partition    int32
	Offset, Time int64
}

// SetAsideQuery is a partition.SetAsideRequest.
type SetAsideQuery struct {
	Action    status.SetAsideAction
	Dir, Name string
	At        status.SetAsideCursor
}

// SetAsideResult is the list or the chunk.
type SetAsideResult struct {
	Copies    []status.SetAside
	Elections []UncleanElection
	// Rollback is the value of metadata.rollback.detected.
	Rollback string
	// OutOfTouch says that the broker has no controller, so it may have records that the cluster does not know of.
	OutOfTouch bool
	Chunk      status.SetAsideChunk
}
