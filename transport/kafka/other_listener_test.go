package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Source: KRaftMetadataCache.getAliveBrokerNodes and partitionMetadata, ReplicaManager.findPreferredReadReplica.
func TestANodeWithoutTheListenerOfTheClientIsNotShown(t *testing.T) {
	w := newWorld(t)
	w.settings.RackAware = true
	w.topic("events", 1)
	w.produce("events", 0, 3)
	both := []protocol.NodeID{self, 2}
	w.apply(&image.BrokerRegistered{Node: 2, Rack: "far", Listeners: []protocol.Listener{{Name: "INTERNAL", Host: "inside.example", Port: 9093}}},
		&image.PartitionChanged{Topic: topicID("events"), Leader: self, LeaderEpoch: 3, PartitionEpoch: 1, Replicas: both, ISR: both})
	c := w.connect()
	fetch := fetchRequest("events", 0)
	fetch.Rack = "far"
	if got := only(t, ask[*kmsg.FetchResponse](c, 11, fetch)); got.PreferredReadReplica != -1 {
		t.Errorf("a consumer is sent to node %d", got.PreferredReadReplica)
	}

	w.apply(&image.PartitionChanged{Topic: topicID("events"), Leader: 2, LeaderEpoch: 4, PartitionEpoch: 2, Replicas: both, ISR: both})
	w.img = w.img.WithController(2)
	meta := ask[*kmsg.MetadataResponse](c, 12, kmsg.NewPtrMetadataRequest())
	if p := meta.Topics[0].Partitions[0]; len(meta.Brokers) != 1 || meta.ControllerID != int32(self) || p.Leader != -1 || p.ErrorCode == 0 || len(p.OfflineReplicas) != 1 {
		t.Errorf("Metadata: %+v, controller %d, %+v", meta.Brokers, meta.ControllerID, p)
	}
	if got := ask[*kmsg.DescribeClusterResponse](c, 2, kmsg.NewPtrDescribeClusterRequest()); len(got.Brokers) != 1 || got.ControllerID != int32(self) {
		t.Errorf("DescribeCluster: %+v", got)
	}
}
