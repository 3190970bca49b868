package node

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Nodes that join get their share of the replicas and leaders of the others, also when the controller dies in the middle; a cordoned one gets nothing.
func TestNodesThatJoinGetTheirShare(t *testing.T) {
	f := newFleet(t, 6)
	more := []protocol.ConfigEntry{
		{Key: "default.replication.factor", Value: "2"}, {Key: "leader.imbalance.check.interval.seconds", Value: "5"}, {Key: "leader.imbalance.per.broker.percentage", Value: "0"},
	}
	for _, s := range f.ships {
		s.more = more
	}
	for _, s := range f.ships[:3] {
		s.boot(3)
	}
	f.ready(f.ships[:3]...)
	if row := f.ships[0].create("t", 60); row.Failed() || row.ReplicationFactor != 2 {
		t.Fatalf("%+v", row)
	}
	f.ships[5].boot(0)
	f.until("registered", func() bool { _, ok := f.ships[1].node.Images().Load().Node(6); return ok })
	f.ships[1].configure(protocol.ResourceBroker, "6", "cordoned.log.dirs", "*")
	f.ships[3].boot(0)
	f.ships[4].boot(0)
	f.ready(f.ships...)
	replicas, leads := map[protocol.NodeID]int{}, map[protocol.NodeID]int{}
	moving := 0
	count := func() {
		moving = 0
		clear(replicas)
		clear(leads)
		topic, _ := f.ships[3].node.Images().Load().Topic("t")
		for _, p := range topic.EachPartition {
			if leads[p.Leader]++; p.Moving() || len(p.ISR) < 2 {
				moving++
			}
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
	}
	f.until("something moves", func() bool { count(); return replicas[4] > 0 })
	if moving > 20 {
		t.Errorf("%d partitions move at a time", moving)
	}
	first := f.ships[f.ships[3].node.Images().Load().ControllerID-1]
	first.Process().Kill()
	first.boot(0)
	f.until("a fair share for each", func() bool {
		count()
		for id := range protocol.NodeID(5) {
			if replicas[id+1] != 24 || leads[id+1] < 11 {
				return false
			}
		}
		return moving == 0
	})
	if replicas[6] != 0 {
		t.Errorf("the cordoned node has %d replicas", replicas[6])
	}
	if row := f.ships[0].create("u", 6); row.Failed() {
		t.Fatalf("%+v", row)
	}
	topic, _ := f.ships[0].node.Images().Load().Topic("u")
	for i, p := range topic.EachPartition {
		if p.Replicas[0] == 6 || p.Replicas[1] == 6 {
			t.Errorf("the cordoned node gets partition %d of a new topic", i)
		}
	}
}
