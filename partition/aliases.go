package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// Types of package internal/view, which documents their fields and methods.
type (
	// View is an immutable snapshot of what one partition replica shows to readers.
	View = view.View
	// Position is an offset with its timestamp and leader epoch, as in a ListOffsets response.
	Position = view.Position
	// Handle is one incarnation of a partition replica on this node. Look it up in the Table for every request.
	Handle = view.Handle
	// Traffic counts what went into a replica and out of it since the node started.
	Traffic = view.Traffic
	// Future is the copy of a replica in the log directory that it moves to.
	Future = view.Future
	// Backlog counts the batches that Kafka connections have sent to a partition and that it has not released.
	Backlog = view.Backlog
	// Table finds the handle of a partition hosted on this node. Readers take no lock.
	Table = view.Table
	// Stray is the directory of a partition whose topic is not in the metadata.
	Stray = view.Stray
	// SetAside is a copy of records that have left a replica, and that the partition is not known to have.
	SetAside = view.SetAside
	// Ranked is the traffic or size of one partition.
	Ranked = view.Ranked
)

// NewHandle builds a handle that serves v. The partition host builds the real ones; others build them for tests.
func NewHandle(tp protocol.TopicPartition, topicName string, pid actors.PID, v *View) *Handle {
	return view.NewHandle(tp, topicName, pid, v)
}

// NewTable is a table without partitions.
func NewTable() *Table { return view.NewTable() }

// Types of package internal/replication, which documents their fields.
type (
	// PullerConfig configures NewPuller.
	PullerConfig = replication.PullerConfig
	// FeederConfig configures NewFeeder.
	FeederConfig = replication.FeederConfig
)

// NewPuller is the actor that fetches from the leaders on other nodes, for all followers on this node.
func NewPuller(c PullerConfig) actors.Spec { return replication.NewPuller(c) }

// NewFeeder is the actor that serves the fetches of followers on other nodes (protocol.ReplicasRouter).
func NewFeeder(c FeederConfig) actors.Spec { return replication.NewFeeder(c) }

// Types of package internal/cleaner, which documents their fields.
type (
	// CleanerConfig are the settings of compaction in force. The zero value means Kafka's defaults.
	CleanerConfig = cleaner.CleanerConfig
	// Cleaned is one round of compaction that ended, for metrics.
	Cleaned = cleaner.Cleaned
)
