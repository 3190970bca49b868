package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// electedUncleanly has replaced node 1, the only member of the ISR, by node 3 with two records.
func electedUncleanly(t *testing.T) *election {
	e := newLineage(1)
	e.now.Static = append(e.now.Static, protocol.ConfigEntry{Key: "unclean.leader.election.enable", Value: "true"})
	e.fence(1)
	e.report(2, "1|")
	e.report(3, "11|")
	e.expect(t, "after the election", 3)
	if got := e.partition().UncleanElection(); got == nil || got.Offset != 2 || got.Witness != 1 {
		t.Fatalf("report %+v", got)
	}
	return e
}

// rejoin has the leader add node 1 to the ISR.
func (e *election) rejoin(t *testing.T) {
	p := e.partition()
	n, _ := e.img.Node(1)
	m := &protocol.AlterPartitions{Node: p.Leader, Incarnation: [16]byte{1}, Partitions: []protocol.InSyncChange{{
		Partition: electionPartition, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		ISR: []protocol.InSyncReplica{
			{Node: p.Leader, Incarnation: [16]byte{1}}, {Node: 1, Incarnation: n.Incarnation},
		},
	}}}
	e.apply(Decide(e.img, e.now, m).Records...)
	if len(e.partition().ISR) != 2 {
		t.Fatalf("ISR %v", e.partition().ISR)
	}
}

func TestAutomaticUncleanElectionIsReportedUntilProofOrAcceptance(t *testing.T) {
	unfence := func(e *election) {
		n, _ := e.img.Node(1)
		e.apply(&image.BrokerChanged{Node: 1, Epoch: n.Epoch})
	}
	for name, c := range map[string]struct {
		returns  func(*election)
		reported bool
	}{
		"after a network partition": {unfence, false},
		"after a clean shutdown":    {func(e *election) { e.restart(1, 1) }, false},
		"after a crash":             {func(e *election) { e.restart(1, 0) }, true},
		"from an older snapshot":    {func(e *election) { e.restart(1, 7) }, true},
		"with a corrupt log":        {func(e *election) { unfence(e); e.alter(1, protocol.InSyncChange{}) }, true},
		"after a second election":   {func(e *election) { e.fence(3); e.restart(1, 1) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			e := electedUncleanly(t)
			c.returns(e)
			e.img, _ = image.Empty().Apply(e.img.MetadataOffset, slices.Collect(e.img.Records))
			if e.partition().UncleanElection() == nil {
				t.Fatal("the report ends before the replica has compared its log")
			}
			e.rejoin(t)
			if (e.partition().UncleanElection() != nil) != c.reported {
				t.Fatalf("report %+v", e.partition().UncleanElection())
			}
			before := e.partition()
			accept := &protocol.ElectLeaders{AcceptLoss: true, Partitions: []protocol.NamedPartition{{Topic: "t"}}}
			e.apply(Decide(e.img, e.now, accept).Records...)
			if p := e.partition(); p.UncleanElection() != nil || p.LeaderEpoch != before.LeaderEpoch {
				t.Errorf("after the loss is accepted: %+v, report %+v", p, p.UncleanElection())
			}
		})
	}
}
