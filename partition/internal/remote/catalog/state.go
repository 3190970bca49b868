package catalog

import (
	"iter"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Metadata is what tiered storage needs of the cluster metadata at one moment.
type Metadata struct {
	// Ready says that the node has joined its cluster and has current metadata. The rest is empty until then.
	Ready bool
	// MayLag says that the node is cut off, or cannot store metadata, so that other nodes may be far ahead.
	MayLag bool
	Sync   tiering.Sync
	// HasTerm says that a controller has begun its term, so that Position identifies this cluster.
	HasTerm  bool
	Cluster  string
	Position protocol.MetadataPosition
	Includes func(protocol.MetadataPosition) bool
	Store    protocol.RemoteStore
	Active   protocol.ActiveStore
	// Stores are this node's, and Nodes returns those of all registered nodes.
	Stores protocol.StoreLocations
	Nodes  func() []tiering.NodeStores
	// MoveObstacle returns what else in the cluster keeps the store from moving, with the remedy, or "".
	MoveObstacle func() string
	// Restoring says that the cluster is being restored from a backup, so no original can use its part of the store.
	Restoring bool
	// Housekeeper is true on one live node, which does the work that belongs to no leader.
	Housekeeper bool
	Live        []protocol.NodeID
	Topic       func(protocol.TopicID) TopicState
	// Tiered yields the IDs and names of the tiered topics.
	Tiered iter.Seq2[protocol.TopicID, string]
}

// TopicState is what the metadata says about a topic that the catalog names.
type TopicState struct {
	// Deleted says that its deletion is recorded. That it does not exist proves nothing.
	Exists, Deleted bool
	Tiered          bool
	Generation      int32
	Partitions      int
}

// State is what a node knows of the catalog. It is immutable.
type State struct {
	// Catalog is nil until the one that the cluster uses has been read. It stays while the store is unavailable.
	Catalog *tiering.Catalog
	// Unused says that the cluster has never uploaded anything.
	Unused bool
	// Owned says that the catalog is this cluster's, and Writable that commits can be expected to succeed.
	// Invariant: Writable implies Owned, and Owned implies Catalog != nil.
	Owned, Writable bool
	// Ahead says that the catalog may only be ahead of this node, and not that of another cluster.
	Ahead bool
	// Read is the number of the read that Catalog is from. Attempted is that of the last one that has ended, or that
	// takes too long to wait for.
	Read, Attempted int64
	// Fork is the first leader epoch that the cluster may not share with another owner of the catalog, or 0.
	Fork protocol.LeaderEpoch
}

// Seen is the part of a State that concerns one partition. Unlike a State, it keeps no other heads in memory.
type Seen struct {
	Head  *tiering.Head
	Claim int32
	// Fork is the first leader epoch that may stand for other records in the head than in this cluster, or 0.
	Fork                             protocol.LeaderEpoch
	Loaded, Attempted, Unused, Owned bool
}

// For returns that of a partition.
func (s *State) For(tp protocol.TopicPartition) Seen {
	seen := Seen{Loaded: s.Catalog != nil, Attempted: s.Attempted > 0, Unused: s.Unused, Owned: s.Owned}
	if seen.Loaded {
		seen.Head = s.Catalog.Head(tp)
		seen.Claim = s.Catalog.Claim
	}
	if seen.Head != nil {
		seen.Fork = s.Catalog.ForkSince(seen.Head.Claim, s.Fork)
	}
	return seen
}

// Handle reaches the catalog of a node from any goroutine.
type Handle struct {
	PID      actors.PID
	Problems bucket.Problems

	state atomic.Pointer[State]
	begun atomic.Int64
}

// State returns the latest state.
func (h *Handle) State() *State {
	if s := h.state.Load(); s != nil {
		return s
	}
	return &State{}
}

// Refresh asks for a read that begins after this call, and returns its number.
func (h *Handle) Refresh(system *actors.System) int64 {
	read := h.begun.Load() + 1
	system.Send(h.PID, &refresh{read: read})
	return read
}

// The number of each message is bounded by the replicas, downloads and writers of the node.
type (
	refresh struct {
		actors.Unrefused
		read int64
	}
	// Commit has edits committed. Done is called in the catalog's turn, after the state is published, and may only
	// send messages. applied says that every edit is known to have taken effect.
	Commit struct {
		actors.Unrefused
		tiering.Commit
		Done func(applied bool, err error)
	}
	// RaiseEpoch is passed on to the controller.
	RaiseEpoch struct {
		actors.Unrefused
		protocol.UsedEpoch
	}
	// MoveProgress replaces the progress of a move in the metadata, unless that has changed. Done is as for Commit.
	MoveProgress struct {
		actors.Unrefused
		Moves    int32
		Was, Now protocol.StoreMove
		Done     func(error)
	}
	// Claim makes this cluster the owner of the catalog, or of what is left of it. Done is called as for Commit.
	Claim struct {
		actors.Unrefused
		Done func(error)
	}
)

// Config is what the actor needs of its node.
type Config struct {
	Handle *Handle
	// Bucket is the active store. Own and Previous are the two stores of a move, whichever is active.
	Bucket, Own, Previous *bucket.Bucket

	Metadata   func() Metadata
	Controller func() actors.PID
	// Interval is the time between reads, and between the entries of an idle cluster.
	Interval      time.Duration
	SnapshotEvery int64
	// CleanStart says that the node's last process has shut down cleanly, so this one is no copy of a running node.
	CleanStart bool
	// Published is called in the actor's turn after each new state.
	Published func()
}

// Tick is the time between looks for due work.
func Tick(interval time.Duration) time.Duration { return min(interval, time.Second) }
