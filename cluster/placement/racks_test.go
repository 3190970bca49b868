package placement

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestRacksDifferByAtMostOneReplicaWhereBrokersAllow(t *testing.T) {
	for _, c := range []struct{ brokers, want string }{ // the partition starts on the first brokers
		{"aaabb", "aabb"}, {"aaaabb", "aabb"}, {"aaaba", "aaab"}, {"aabab", "aab"}, {"aaabcb", "aabbc"},
	} {
		w := smallWorld(len(c.brokers), 1, len(c.want))
		for i := range w.Brokers {
			w.Brokers[i].Rack = c.brokers[i : i+1]
		}
		p := &w.Partitions[0]
		for i := range p.Replicas {
			p.Replicas[i] = protocol.NodeID(i)
		}
		w.settle(t)
		var racks []byte
		for _, id := range p.Replicas {
			racks = append(racks, c.brokers[id])
		}
		slices.Sort(racks)
		if string(racks) != c.want {
			t.Errorf("brokers in %s: replicas in %s, want %s", c.brokers, racks, c.want)
		}
	}
}
