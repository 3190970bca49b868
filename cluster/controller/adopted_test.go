package controller

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// adoptedImage has a partition whose stale replica on node 1 is live, while node 2 has not started.
func adoptedImage(awaited int) *image.Image {
	img, _ := image.Empty().Apply(1, append(initial(image.Empty(), image.LevelOldest),
		&image.ClusterFounded{ClusterID: "c"},
		&image.BrokerRegistered{Node: 1, Member: 1, Incarnation: [16]byte{1}},
		&image.BrokerRegistered{Node: 2, Member: 2, Fenced: true},
		&image.TopicCreated{Name: "t", ID: protocol.TopicID{1}},
		&image.PartitionAdded{
			Topic: protocol.TopicID{1}, Leader: 2, Replicas: []protocol.NodeID{1, 2}, ISR: []protocol.NodeID{2},
		},
		&image.ConfigChanged{
			Resource: protocol.ResourceTopic, Name: "t", Key: "unclean.leader.election.enable", Value: "true",
		},
	))
	img, _ = img.Apply(2, AwaitAdopted(awaited))
	return img
}

func TestNoUncleanElectionBeforeAllAdoptedNodesHaveJoined(t *testing.T) {
	now := Now{Self: 1, Logs: func(protocol.TopicPartition, *image.Partition) Survey {
		return Survey{Logs: map[protocol.NodeID]*protocol.ReplicaLog{1: {}}, Expired: true}
	}}
	for awaited, want := range map[int]int{0: 1, 2: 0} {
		if changes, _ := Settle(adoptedImage(awaited), now, 10); len(changes) != want {
			t.Errorf("awaiting %d nodes: %d elections", awaited, len(changes))
		}
	}
}

func TestAnAdoptedNodeStartsOnItsPlannedDirectory(t *testing.T) {
	for _, c := range []struct {
		awaited int
		broker  protocol.Registration
		refused bool
	}{
		{2, protocol.Registration{Member: 2}, false},
		{2, protocol.Registration{Member: 9, Former: []uint64{2}}, false},
		{0, protocol.Registration{Member: 9}, true},
		{2, protocol.Registration{Member: 9, Empty: true}, true},
		{0, protocol.Registration{Member: 9, Empty: true}, false},
	} {
		c.broker.Node, c.broker.Incarnation, c.broker.Level = 2, [16]byte{2}, image.SupportedLevel(false)
		now := Now{Self: 1, Alive: func(protocol.NodeID) bool { return false }}
		d := Decide(adoptedImage(c.awaited), now, &protocol.RegisterBroker{Cluster: "c", Broker: c.broker})
		if answer := d.Answer.(*protocol.BrokerRegistered); answer.Failed() != c.refused {
			t.Errorf("%+v: %v", c, answer.Fault)
		}
	}
}
