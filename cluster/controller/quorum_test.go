package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestWhoVotes(t *testing.T) {
	for _, c := range []struct {
		name                     string
		nodes                    []uint64 // members by node, from node 1, which leads
		now                      []uint64
		fenced, lost             []protocol.NodeID
		unready                  []uint64
		wantVoters, wantLearners []uint64
	}{
		{name: "alone", nodes: []uint64{11}, now: []uint64{11}, wantVoters: []uint64{11}},
		{name: "of two one", nodes: []uint64{11, 12}, now: []uint64{11}, wantVoters: []uint64{11}, wantLearners: []uint64{12}},
		{name: "three at once", nodes: []uint64{11, 12, 13}, now: []uint64{11}, wantVoters: []uint64{11, 12, 13}},
		{name: "not before all can", nodes: []uint64{11, 12, 13}, now: []uint64{11}, unready: []uint64{13}, wantVoters: []uint64{11}, wantLearners: []uint64{12, 13}},
		{name: "nor with a fenced one", nodes: []uint64{11, 12, 13}, now: []uint64{11}, fenced: []protocol.NodeID{3}, wantVoters: []uint64{11}, wantLearners: []uint64{12, 13}},
		{name: "no more than three", nodes: []uint64{11, 12, 13, 14, 15}, now: []uint64{11, 14, 15}, wantVoters: []uint64{11, 14, 15}, wantLearners: []uint64{12, 13}},
		{name: "who is away keeps its vote", nodes: []uint64{11, 12, 13, 14}, now: []uint64{11, 12, 13}, fenced: []protocol.NodeID{3}, wantVoters: []uint64{11, 12, 13}, wantLearners: []uint64{14}},
		{name: "until it is lost", nodes: []uint64{11, 12, 13, 14}, now: []uint64{11, 12, 13}, fenced: []protocol.NodeID{3}, lost: []protocol.NodeID{3}, wantVoters: []uint64{11, 12, 14}, wantLearners: []uint64{13}},
		{name: "and nobody else is there", nodes: []uint64{11, 12, 13}, now: []uint64{11, 12, 13}, fenced: []protocol.NodeID{3}, lost: []protocol.NodeID{3}, wantVoters: []uint64{11, 12, 13}},
		{name: "back with another directory", nodes: []uint64{11, 12, 23}, now: []uint64{11, 12, 13}, wantVoters: []uint64{11, 12, 23}},
		{name: "which first has to learn", nodes: []uint64{11, 12, 23}, now: []uint64{11, 12, 13}, unready: []uint64{23}, wantVoters: []uint64{11, 12, 13}, wantLearners: []uint64{23}},
		{name: "one removed of three", nodes: []uint64{11, 12}, now: []uint64{11, 12, 13}, wantVoters: []uint64{11}, wantLearners: []uint64{12}},
	} {
		var records []image.Record
		for i, member := range c.nodes {
			id := protocol.NodeID(i + 1)
			records = append(records, &image.BrokerRegistered{Node: id, Member: member, Fenced: slices.Contains(c.fenced, id)})
		}
		img, _ := image.Empty().Apply(2, records)
		lost := func(n protocol.NodeID) bool { return slices.Contains(c.lost, n) }
		ready := func(m uint64) bool { return !slices.Contains(c.unready, m) }
		voters, learners := QuorumOf(VotersMax, img, 1, c.now, lost, ready)
		if !slices.Equal(voters, c.wantVoters) || !slices.Equal(learners, c.wantLearners) {
			t.Errorf("%s: voters %v, learners %v, want %v and %v", c.name, voters, learners, c.wantVoters, c.wantLearners)
		}
	}
}
