package archiver

import (
	"encoding/json"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/status"
)

// request is the body of a protocol.BackupStep, as JSON.
type request struct {
	Attempt uint64
	// Mark is the one to take, or -1. Settle then waits for the markers of the commits so far.
	Mark   int
	Settle bool
	// Extended is always set. Without it, an agent of 0.5.0 would fail instead of returning response.Stuck.
	Extended bool `json:",omitempty"`
	// Flush has the records up to the last mark uploaded, for an entry whose metadata has Offset.
	Flush  bool
	Offset int64
	// Redo has the partitions that lack an object, and Began of the log that does.
	Redo map[string]int64 `json:",omitempty"`
	// ListKeys only asks for response.Keys.
	ListKeys bool `json:",omitempty"`
	// Report alone, without any of the above, ends the attempt.
	Report report
	// Discard, at the end of an attempt, has the agents drop their drafts: the store lacks an object of one.
	Discard bool `json:",omitempty"`
}

func (r *request) ends() bool { return r.Mark < 0 && !r.Settle && !r.Flush }

// report is what the coordinator knows.
type report struct {
	Coordinator protocol.NodeID
	base
	// Key is the ID of the key that encrypts.
	Key            string
	Latest, Oldest points.Ref
	Bytes          int64
	Pins           []points.Pin `json:",omitempty"`
	// Failure is that of the last attempt. Problem needs an operator whatever the age of the last point.
	Failure, Problem string
	Warning          string `json:",omitempty"`
	// Exclude is the coordinator's backup.exclude.topics, which all agents apply.
	Exclude []string           `json:",omitempty"`
	Omitted status.Omissions   `json:",omitzero"`
	Damaged status.PointRanges `json:",omitempty"`
}

// base is the last entry. It is zero if that is not known.
type base struct {
	Series   string
	Sequence int64
	ID       string
}

// response is the body of a protocol.BackupStepDone.
type response struct {
	// Offset is that of the node's metadata.
	Offset int64
	// Floor is the lowest ticket of an upload that Logs do not have.
	Floor int64
	Logs  []offer `json:",omitempty"`
	// Stuck are the producers of the commits that a barrier has stopped waiting for.
	Stuck []int64 `json:",omitempty"`
	// Keys are the IDs of the node's keys.
	Keys []string `json:",omitempty"`
}

// offer is a partition that the node leads.
type offer struct {
	Partition   string
	LeaderEpoch protocol.LeaderEpoch
	// Change is nil if the catalog has the log already.
	Change *points.Change `json:",omitempty"`
	// Floor is the lowest ticket that Change introduces.
	Floor int64 `json:",omitempty"`
	// Failure says why the window is not complete, and StoreFailed that the store is the cause.
	Failure     string `json:",omitempty"`
	StoreFailed bool   `json:",omitempty"`
	// Behind says that the uploads only need more time.
	Behind bool `json:",omitempty"`
	Window points.Window
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	invariant.Check(err == nil, "encoding %T: %v", v, err)
	return data
}
