package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/storage"
)

// reassign asks a node to have partitions be elsewhere, and returns what became of that.
func (s *ship) reassign(to ...protocol.Reassignment) []protocol.PartitionResult {
	s.fleet.t.Helper()
	var rows []protocol.PartitionResult
	s.node.System().Ask(s.node.controller(), &protocol.ReassignPartitions{Partitions: to}, 0, func(reply any, err error) {
		if err == nil {
			rows = reply.(*protocol.PartitionsReassigned).Partitions
		}
	})
	s.fleet.until("an answer", func() bool { return rows != nil })
	return rows
}

func (s *ship) partition(topic string, number int32) (protocol.TopicPartition, *image.Partition) {
	t, ok := s.node.Images().Load().Topic(topic)
	if !ok {
		return protocol.TopicPartition{}, &image.Partition{}
	}
	p, _ := t.Partition(number)
	return protocol.TopicPartition{Topic: t.ID, Partition: number}, p
}

// has reports whether a node has the log of a partition: in the table, and on its disk.
func (s *ship) has(tp protocol.TopicPartition) (served, stored bool) {
	fs, err := s.Process().Env().OpenFS(s.dirs)
	if err != nil {
		s.fleet.t.Fatal(err)
	}
	entries, err := fs.ReadDir(".")
	if err != nil {
		s.fleet.t.Fatal(err)
	}
	for _, e := range entries {
		stored = stored || strings.HasPrefix(e.Name, storage.DirName(tp))
	}
	return s.node.Table().Get(tp) != nil, stored
}

// on waits until a partition is on exactly these nodes, in sync, and its log on no other.
func (f *fleet) on(topic string, number int32, nodes ...protocol.NodeID) {
	f.t.Helper()
	f.until(fmt.Sprintf("%s-%d on %v alone", topic, number, nodes), func() bool {
		for _, s := range f.ships {
			tp, p := s.partition(topic, number)
			if !slices.Equal(p.Replicas, nodes) || len(p.ISR) != len(nodes) || p.Moving() || !slices.Contains(nodes, p.Leader) {
				return false
			}
			if served, stored := s.has(tp); served != slices.Contains(nodes, protocol.NodeID(s.id)) || served != stored {
				return false
			}
		}
		return true
	})
}

// A partition that moves leaves nothing behind; one that comes back at once begins anew.
func TestPartitionsMoveFromNodeToNode(t *testing.T) {
	f := newFleet(t, 4)
	for _, s := range f.ships {
		s.boot(4)
	}
	f.ready(f.ships...)
	at := f.ships[0]
	if row := at.create("t", 1); row.Failed() {
		t.Fatal(row.Fault)
	}
	move := func(to ...protocol.NodeID) protocol.Reassignment {
		return protocol.Reassignment{NamedPartition: protocol.NamedPartition{Topic: "t"}, Replicas: to}
	}
	for _, to := range [][]protocol.NodeID{{2, 3}, {4}, {1, 2, 3}, {3, 2}, {2, 3, 4}} {
		if rows := at.reassign(move(to...)); rows[0].Failed() {
			t.Fatalf("to %v: %v", to, rows[0].Fault)
		}
		f.on("t", 0, to...)
	}
	for range 20 { // what is on its way there is overtaken
		at.reassign(move(1, 2))
		at.reassign(move(3, 2))
	}
	f.on("t", 0, 3, 2)
}

// What a node held of partitions that moved while it was away goes when it is back.
func TestANodeThatWasAwayGivesUpWhatMoved(t *testing.T) {
	f := newFleet(t, 3)
	for _, s := range f.ships {
		s.boot(3)
	}
	f.ready(f.ships...)
	if row := f.ships[1].create("t", 1); row.Failed() {
		t.Fatal(row.Fault)
	}
	to := protocol.Reassignment{NamedPartition: protocol.NamedPartition{Topic: "t"}, Replicas: []protocol.NodeID{3, 2, 1}}
	f.ships[1].reassign(to)
	f.on("t", 0, to.Replicas...)
	f.ships[2].Process().Kill()
	f.until("fenced", func() bool { n, _ := f.ships[0].node.Images().Load().Node(3); return n.Fenced })
	to.Replicas = []protocol.NodeID{2, 1}
	f.ships[1].reassign(to)
	f.ships[2].boot(3)
	f.ready(f.ships[2])
	f.on("t", 0, 2, 1)
}

// A cluster that one node founded keeps its groups when that node is lost: their topics get replicas when others join.
func TestTopicsOfOneNodeGetReplicasWhenOthersJoin(t *testing.T) {
	f := newFleet(t, 3)
	more := []protocol.ConfigEntry{{Key: "default.replication.factor", Value: "3"}, {Key: "leader.imbalance.check.interval.seconds", Value: "5"}, {Key: "leader.imbalance.per.broker.percentage", Value: "0"}}
	for _, s := range f.ships {
		s.more = more
	}
	f.ships[0].boot(1)
	f.ready(f.ships[0])
	if row := f.ships[0].create("t", 50); row.Failed() || row.ReplicationFactor != 1 {
		t.Fatalf("%+v", row)
	}
	f.ships[1].boot(0)
	f.ships[2].boot(0)
	f.ready(f.ships...)
	led := map[protocol.NodeID]int{}
	whole := func() bool {
		topic, ok := f.ships[2].node.Images().Load().Topic("t")
		clear(led)
		for _, p := range topic.EachPartition {
			if ok = ok && len(p.ISR) == 3 && !p.Moving() && p.Leader == p.Replicas[0]; !ok {
				return false
			}
			led[p.Leader]++
		}
		return ok
	}
	f.until("three replicas of each partition, led by the preferred ones", whole)
	if led[1] > 18 || led[2] > 18 || led[3] > 18 {
		t.Errorf("partitions are led by %v", led)
	}
	f.ships[0].Process().Kill()
	f.until("led by others", func() bool { n, _ := f.ships[2].node.Images().Load().Node(1); return n.Fenced })
	if f.ships[0].boot(1); whole() {
		t.Error("partitions are led by a node that is away")
	}
	f.until("led as before", whole)
}
