package placement

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/space"
)

// budgetOf has brokers 0, 1, ... in the racks, and partitions of 100 bytes. Only the last broker's disks are known.
func budgetOf(racks string, disks ...space.Disk) (*Budget, []Node) {
	b := NewBudget(85, func(protocol.TopicPartition, protocol.NodeID) int64 { return 100 })
	var nodes []Node
	for i := range racks {
		nodes = append(nodes, Node{protocol.NodeID(i), racks[i : i+1]})
		b.AddBroker(nodes[i])
	}
	b.AddBroker(nodes[len(nodes)-1], disks...)
	return b, nodes
}

func TestBudgetCountsEachDisk(t *testing.T) {
	for name, plan := range map[string]func(*Budget, []Topic, []Node){
		"vacate": func(b *Budget, all []Topic, nodes []Node) { b.Vacate(all, []protocol.NodeID{0}, nodes[1:]) },
		"spread": func(b *Budget, all []Topic, nodes []Node) { b.Spread(all, nodes) },
		"resize": func(b *Budget, all []Topic, nodes []Node) { b.Resize(all, 2, nodes) },
	} {
		disk := space.Disk{Capacity: 200, Free: 200} // room for 1.68 partitions
		b, nodes := budgetOf("aa", disk, disk)
		topics := []Topic{{}}
		for range 10 {
			topics[0].Replicas = append(topics[0].Replicas, []protocol.NodeID{0})
		}
		plan(b, topics, nodes)
		moved := slices.DeleteFunc(topics[0].Replicas, func(ids []protocol.NodeID) bool {
			return !slices.Contains(ids, 1)
		})
		if len(moved) != 2 || !b.Refused {
			t.Errorf("%s: %v, refused %v", name, moved, b.Refused)
		}
	}
}

func TestVacateAvoidsTheRackOfAnOfflineReplica(t *testing.T) {
	for number := range byte(20) {
		b, nodes := budgetOf("abac")
		topics := []Topic{{protocol.TopicID{number}, [][]protocol.NodeID{{0, 1}}}}
		b.Vacate(topics, []protocol.NodeID{1}, nodes[2:])
		if topics[0].Replicas[0][1] != 3 {
			t.Fatalf("%v", topics)
		}
	}
}

func TestRepairNeedsRoomOnOneDiskNow(t *testing.T) {
	for name, prepare := range map[string]func(*world, *Report){
		"two small disks": func(_ *world, r *Report) {
			r.SetDisks(slices.Repeat([]space.Disk{{Capacity: mib, Free: mib}}, 2), 75)
		},
		"a replica that has yet to leave": func(w *world, r *Report) {
			p := &w.Partitions[1]
			p.Replicas, p.Adding, p.Removing = []protocol.NodeID{0}, []protocol.NodeID{0}, []protocol.NodeID{3}
			r.Capacity, r.Free = 2*mib, mib
		},
	} {
		w := smallWorld(4, 2, 1)
		w.Partitions[0].Replicas, w.Brokers[2].State = []protocol.NodeID{0, 1, 2}, Dead
		w.Partitions[1].Replicas = []protocol.NodeID{3}
		reports := w.reports()
		r := reports[3]
		prepare(w, &r)
		reports[3] = r
		if result := w.plan(reports); result.Unrepaired != 1 {
			t.Errorf("%s: %+v", name, result)
		}
	}
}
