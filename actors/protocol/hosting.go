package protocol

import "github.com/troupe-broker/troupe/actors"

// HostPartitions tells a node's partition host what it hosts from now on: the part of a metadata change that concerns this node.
// The host answers when every partition in Host accepts requests (or failed) and every one in Drop, Moved and of Gone is gone.
type HostPartitions struct {
	Head
	// MetadataOffset of the change; hosting never goes back.
	MetadataOffset int64
	Host           []HostedPartition
	Drop           []TopicPartition // deleted topics: stop the actor, remove the directory
	Gone           []TopicID        // topics deleted before: remove the directories that a crash, or a disk that was away, left behind
	Moved          []TopicPartition // like Drop, but the partition is on other nodes now, and may come back

	// Discontinuous says that metadata may have been lost, so a log of an unknown topic may have acknowledged records.
	Discontinuous bool

	actors.Unrefused `wire:"-"` // by a mailbox that the partitions of a large node have filled; the controller bounds those under way
}

// HostedPartition makes the local replica leader or follower, or gives an existing one a new configuration, ISR or epoch.
type HostedPartition struct {
	Partition      TopicPartition
	TopicName      string // for messages to people and partition.metadata only, never for a path
	LeaderEpoch    LeaderEpoch
	PartitionEpoch PartitionEpoch
	Replicas, ISR  []NodeID
	Config         LogConfig
	// New says that this very change gives the node its replica: an absent directory is then expected. Otherwise an absent directory of a
	// partition known to the checkpoints is a storage error, not an empty log.
	New bool
	// Leader is the node that leads, perhaps this one; NoNode if none does. The others follow it.
	Leader   NodeID
	Adding   []NodeID // those of Replicas that a reassignment is adding; see LogConfig.MinISR
	Removing []NodeID // those that go when it is done
	// UncleanEpoch is the leader epoch of the last unclean election, or 0.
	UncleanEpoch LeaderEpoch
	// PossibleLossEpoch is that of image.Partition.
	PossibleLossEpoch LeaderEpoch
	// Truncations are those of image.Partition. Each node takes them from its own metadata.
	Truncations []Truncation `wire:"-"`
	// Restoring says that the partition's first records come from a backup, so an empty replica must not lead.
	Restoring bool `wire:"-"`
	// Excluded are the demoted replicas that the leader does not ask to add to the ISR.
	Excluded []NodeID `wire:"-"`
	// Successor is the node that a pending handover names, or nil.
	Successor *NodeID `wire:"-"`
	// ForcedEpoch is image.Partition.ForcedEpoch of this node.
	ForcedEpoch LeaderEpoch `wire:"-"`
	// MemberAtLoss says that this node is in image.Partition.MembersAtLoss, and that no metadata rollback is known.
	MemberAtLoss bool `wire:"-"`
}

// QuorumLost tells a node's own partition host whether most of the metadata quorum seems to be down.
type QuorumLost struct {
	actors.Unrefused // there is one for each change
	Lost             bool
}

// Refused answers for a host that is gone.
func (m *HostPartitions) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &PartitionsHosted{Answer: Answer{m.ID}}
}

// PartitionsHosted answers HostPartitions. Failed lists partitions whose log is offline, with the reason.
type PartitionsHosted struct {
	Answer
	Failed []PartitionFault
}

// PartitionFault is one partition's failure.
type PartitionFault struct {
	Partition TopicPartition
	Fault     Fault
}
