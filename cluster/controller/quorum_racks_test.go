package controller

import (
	"slices"
	"testing"
	"unicode"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestVotersSpreadOverRacksAndThenStay(t *testing.T) {
	for _, c := range []struct {
		racks     string // of nodes 1, 2, ...; upper case is fenced
		size      int
		now, want []uint64
	}{
		{"aabbcc", 3, []uint64{1, 2, 3}, []uint64{1, 3, 5}},
		{"aabbcc", 3, []uint64{1, 4, 6}, []uint64{1, 4, 6}},
		{"aaabb", 3, []uint64{1, 2, 3}, []uint64{1, 2, 4}},
		{"aaBbcc", 3, []uint64{1, 2, 3}, []uint64{1, 2, 3}},
		{"aaabbcc", 5, []uint64{1, 2, 3}, []uint64{1, 2, 4, 5, 6}},
		{"aaaa", 5, []uint64{1}, []uint64{1, 2, 3}},
		{"aBCaa", 3, []uint64{1, 2, 3, 4, 5}, []uint64{1, 4, 5}},
	} {
		var records []image.Record
		for i, r := range c.racks {
			records = append(records, &image.BrokerRegistered{Node: protocol.NodeID(i + 1), Member: uint64(i + 1),
				Rack: string(unicode.ToLower(r)), Fenced: unicode.IsUpper(r)})
		}
		img, _ := image.Empty().Apply(2, records)
		lost, ready := func(protocol.NodeID) bool { return false }, func(uint64) bool { return true }
		voters := c.now
		for _, leader := range c.want {
			voters, _ = QuorumOf(c.size, img, protocol.NodeID(leader), voters, lost, ready)
			if !slices.Equal(voters, c.want) {
				t.Errorf("%s, led by %d: voters %v, want %v", c.racks, leader, voters, c.want)
			}
			if n, _ := img.Node(3); n.Fenced {
				break // a fenced node does not lead
			}
		}
	}
}
