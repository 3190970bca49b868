package status

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Tiering is the state of a node's tiered storage.
type Tiering struct {
	Configured bool
	Store      string
	// Owned says that the catalog is this cluster's, and Writable that the node can commit to it.
	Owned, Writable bool
	// Sequence is that of the last catalog entry that the node has read. Partitions and Bytes are of the whole store.
	Sequence   int64
	Partitions int
	Bytes      int64
	// PendingBytes wait for their upload from this node. UploadLag is how long ago its uploads had last caught up.
	PendingBytes int64
	UploadLag    time.Duration
	// Requests and Errors count by operation: put, get, list and delete.
	Requests, Errors     map[string]int64
	Uploaded, Downloaded int64 // bytes
	// CacheHits counts the chunks that were read ahead before a reader needed them, and CacheMisses the others.
	CacheBytes, CacheHits, CacheMisses int64
	Problems                           []TieringProblem
	// Repaired counts the bytes of lost records that the node has taken from the backup.
	Repaired int64 `json:",omitempty"`
	// Move is nil unless the store is being moved, or the node still names the previous one.
	Move *StoreMove `json:",omitempty"`
}

// StoreMove is the move of tiered storage to another object store.
type StoreMove struct {
	State    MoveState
	From, To string
	// RemainingBytes is about the size of the records that are not verified in the new store yet.
	RemainingBytes int64
	// WaitsFor are the nodes that have not been restarted with both stores.
	WaitsFor []protocol.NodeID
}

// MoveState is the phase of a StoreMove. The values are part of JSON output.
type MoveState string

// The phases, in order.
const (
	MoveWaiting MoveState = "waiting" // the previous store is the active one
	MoveCopying MoveState = "copying" // the new one is, but lacks earlier objects
	MoveDone    MoveState = "done"
)

// TieringProblem is something that an operator must know.
type TieringProblem struct {
	Kind TieringProblemKind
	// Task is what it affects, such as "upload" or "download".
	Task string
	// Partition is zero, and Topic empty, for a problem of the whole store.
	Partition protocol.TopicPartition
	Topic     string
	Reason    string
	Since     time.Time
}

// TieringProblemKind classifies a problem. The values are part of JSON output and of metrics.
type TieringProblemKind string
