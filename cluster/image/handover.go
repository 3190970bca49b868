package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Handover is a planned leader change that waits until the successor has the leader's whole log. The leader keeps its
// role and its epoch meanwhile.
type Handover struct {
	Successor protocol.NodeID
	// Since is the partition epoch that named the successor.
	Since protocol.PartitionEpoch
	// Cancels says that the partition's reassignment is cancelled when the handover ends.
	Cancels bool
}

// ForcedHandover is a planned leader change that ended without the leader's confirmation. The successor may lack
// records that were acknowledged with acks=1.
type ForcedHandover struct {
	From protocol.NodeID
	// Epoch is the first leader epoch after that of From.
	Epoch protocol.LeaderEpoch
}

// Handover returns the pending handover, or nil. The result must not be changed.
func (p *Partition) Handover() *Handover { return p.less().handover }

// ForcedHandovers lists the last forced handover of each former leader.
func (p *Partition) ForcedHandovers() []ForcedHandover { return p.less().forced }

// ForcedEpoch returns the Epoch of the last forced handover from a node, or 0.
func (p *Partition) ForcedEpoch(from protocol.NodeID) protocol.LeaderEpoch {
	for _, f := range p.ForcedHandovers() {
		if f.From == from {
			return f.Epoch
		}
	}
	return 0
}

// ServingNodes returns the brokers that clients are told of: the live ones, and those in controlled shutdown that are
// still handing a partition over.
func (m *Image) ServingNodes() []*Node {
	return slices.DeleteFunc(m.Nodes(), func(n *Node) bool {
		return n.Fenced || n.InControlledShutdown && !m.HandsOver(n.ID)
	})
}

// HandsOver reports whether a node leads a partition with a pending handover. It visits all partitions.
func (m *Image) HandsOver(node protocol.NodeID) bool {
	for t := range m.EachTopic {
		for _, p := range t.EachPartition {
			if p.Leader == node && p.Handover() != nil {
				return true
			}
		}
	}
	return false
}

// Equal compares two handovers, of which either may be nil.
func (h *Handover) Equal(o *Handover) bool {
	return h == o || h != nil && o != nil && *h == *o
}
