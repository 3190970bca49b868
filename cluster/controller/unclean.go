package controller

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// No operator has seen what an automatic unclean election gives up, so the partition reports it until one accepts the
// loss. It ends earlier only if a complete replica returns provably unchanged: that replica sets aside exactly what was
// lost. A broker that crashed has no such proof, because its disk may have been replaced or restored.

// electAutomatically holds the election of unclean.leader.election.enable.
func (b *ballot) electAutomatically(s Survey) {
	heard := len(s.online(b.whole)) > 0
	witnesses := where(without(b.whole, b.Unverified...), func(id protocol.NodeID) bool { return !b.live[id] })
	if !b.electLongest(s) || heard || mutation.Is(mutation.UncleanUnreported) {
		return
	}
	report := &image.UncleanElection{Offset: s.Logs[b.Leader].End, Time: b.wall.UnixMilli(), Witness: protocol.NoNode}
	if earlier := b.UncleanElection; earlier != nil { // no single replica has the records of both
		report.Offset = min(report.Offset, earlier.Offset)
	} else if len(witnesses) > 0 {
		report.Witness = witnesses[0]
	}
	b.UncleanElection = report
	invariant.Sometimes("controller: an automatic unclean election is reported", true)
}

// witness returns the broker whose return ends a report, or NoNode.
func witness(report *image.UncleanElection) protocol.NodeID {
	if report == nil {
		return protocol.NoNode
	}
	return report.Witness
}

// dismissWitness notes that a broker's log may have changed.
func (b *ballot) dismissWitness(node protocol.NodeID) {
	if witness(b.UncleanElection) == node {
		b.UncleanElection = new(*b.UncleanElection)
		b.UncleanElection.Witness = protocol.NoNode
	}
}

// hearWitness ends the report once the witness has set aside what the leader lacks: it is back in the ISR, or is
// running without the replica.
func (b *ballot) hearWitness() {
	id := witness(b.UncleanElection)
	if b.live[id] && (slices.Contains(b.ISR, id) || !slices.Contains(b.Replicas, id)) {
		b.UncleanElection = nil
	}
}

func (d *decider) acceptLoss(b *ballot) protocol.Fault {
	if b.UncleanElection == nil {
		return protocol.Fault{Code: protocol.ElectionNotNeeded}
	}
	b.UncleanElection = nil
	d.add(b.close())
	return protocol.Fault{}
}
