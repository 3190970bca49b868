package protocol

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/codec"
)

// NewTable returns the table of messages.
//
// Deprecated: Use Table.
func NewTable() *codec.Table { return Table() }

// LeadPartition makes the local replica the leader. Its fields mean the same as those of HostedPartition.
//
// Deprecated: Use HostedPartition, with Leader set.
type LeadPartition struct {
	Partition      TopicPartition
	TopicName      string
	LeaderEpoch    LeaderEpoch
	PartitionEpoch PartitionEpoch
	Replicas, ISR  []NodeID
	Config         LogConfig
	New            bool
}

// Hosted returns Host followed by the entries of Lead, with self as their leader. It does not change m.
func (m *HostPartitions) Hosted(self NodeID) []HostedPartition {
	out := slices.Clip(m.Host)
	for _, l := range m.Lead {
		out = append(out, HostedPartition{
			Partition: l.Partition, TopicName: l.TopicName, LeaderEpoch: l.LeaderEpoch, Leader: self,
			PartitionEpoch: l.PartitionEpoch, Replicas: l.Replicas, ISR: l.ISR, Config: l.Config, New: l.New,
		})
	}
	return out
}
