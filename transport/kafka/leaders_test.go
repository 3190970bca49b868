package kafka

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A partition whose log is offline is led by nobody, for whoever asks, until it is back.
func TestAnOfflineLogIsShown(t *testing.T) {
	w := newWorld(t)
	parts := w.topic("events", 3)
	c := w.connect()
	shown := func() (out []string) {
		row := ask[*kmsg.MetadataResponse](c, 12, metadataRequest("events")).Topics[0]
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: "events"})
		req.ResponsePartitionLimit = 10
		also := ask[*kmsg.DescribeTopicPartitionsResponse](c, 0, req).Topics[0]
		for i, p := range row.Partitions {
			out = append(out, fmt.Sprint(p.Leader, p.ErrorCode, p.OfflineReplicas))
			if q := also.Partitions[i]; fmt.Sprint(q.LeaderID, q.ErrorCode, q.OfflineReplicas) != out[i] {
				t.Errorf("partition %d is %s to some and %v to others", i, out[i], q)
			}
		}
		return out
	}
	if got := shown(); !slices.Equal(got, []string{"1 0 []", "1 0 []", "1 0 []"}) {
		t.Errorf("%q", got)
	}
	whole := *parts[1].handle.View()
	broken := whole
	broken.Err = protocol.KafkaStorageError
	parts[1].handle.Publish(&broken)
	if got := shown(); !slices.Equal(got, []string{"1 0 []", "-1 5 [1]", "1 0 []"}) {
		t.Errorf("%q", got)
	}
	parts[1].handle.Publish(&whole)
	if got := shown(); !slices.Equal(got, []string{"1 0 []", "1 0 []", "1 0 []"}) {
		t.Errorf("%q", got)
	}
}

// Nobody is sent to a broker that is fenced, whichever way they ask; its partitions are back with it.
func TestAFencedBrokerLeadsNobody(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 1)
	w.apply(&image.PartitionAdded{Topic: topicID("events"), Partition: 1, Leader: 2, LeaderEpoch: 3, Replicas: []protocol.NodeID{2}, ISR: []protocol.NodeID{2}})
	c := w.connect()
	shown := func() string {
		p := ask[*kmsg.MetadataResponse](c, 12, metadataRequest("events")).Topics[0].Partitions[1]
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.Topics, req.ResponsePartitionLimit = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "events"}}, 10
		q := ask[*kmsg.DescribeTopicPartitionsResponse](c, 0, req).Topics[0].Partitions[1]
		produced := ask[*kmsg.ProduceResponse](c, 10, produceRequest(1, "events", nil, batch(1, "a"))).Topics[0].Partitions[1]
		return fmt.Sprint(p.Leader, p.ErrorCode, p.OfflineReplicas, q.LeaderID, q.ErrorCode, q.OfflineReplicas, produced.ErrorCode, produced.CurrentLeader.LeaderID)
	}
	const serving, away = "2 0 [] 2 0 [] 6 2", "-1 5 [2] -1 5 [2] 6 -1"
	for _, fenced := range []bool{false, true, false} {
		n, _ := w.img.Node(2)
		w.apply(&image.BrokerChanged{Node: 2, Epoch: n.Epoch, Fenced: fenced})
		if got := shown(); fenced && got != away || !fenced && got != serving {
			t.Errorf("fenced %v: %s", fenced, got)
		}
	}
	counted := map[kmsg.Key]int64{}
	w.server.Metrics.EachError(func(key, code int16, times int64) {
		if code == int16(protocol.LeaderNotAvailable) {
			counted[kmsg.Key(key)] = times
		}
	})
	if counted[kmsg.Metadata] != 1 || counted[kmsg.DescribeTopicPartitions] != 1 {
		t.Errorf("LEADER_NOT_AVAILABLE was answered once by each, and is counted so: %v", counted)
	}
}

// A replica that ceased to lead sends clients to the next leader before the image in force names it.
func TestAFormerLeaderKnowsTheNext(t *testing.T) {
	w := newWorld(t)
	part := w.topic("events", 1)[0]
	w.apply(&image.PartitionAdded{Topic: topicID("events"), Partition: 1, Leader: 2, LeaderEpoch: 3, Replicas: []protocol.NodeID{2}, ISR: []protocol.NodeID{2}})
	former := *part.handle.View()
	former.Leader, former.LeaderID, former.LeaderEpoch = false, 2, former.LeaderEpoch+1
	part.handle.Publish(&former)
	c := w.connect()
	for _, of := range []func() (int16, int32, int32, int){
		func() (int16, int32, int32, int) {
			r := ask[*kmsg.ProduceResponse](c, 10, produceRequest(1, "events", nil, batch(1, "a")))
			p := r.Topics[0].Partitions[0]
			return p.ErrorCode, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch, len(r.Brokers)
		},
		func() (int16, int32, int32, int) {
			r := ask[*kmsg.FetchResponse](c, 16, fetchRequest("events", 0))
			p := r.Topics[0].Partitions[0]
			return p.ErrorCode, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch, len(r.Brokers)
		},
	} {
		if code, leader, epoch, brokers := of(); code != 6 || leader != 2 || epoch != int32(former.LeaderEpoch) || brokers != 1 {
			t.Errorf("code %d, leader %d in epoch %d, %d addresses", code, leader, epoch, brokers)
		}
	}
}

// Whoever asks who leads, or coordinates, in the moment in which that node is lost hears of the next.
func TestTheNextLeaderIsWaitedFor(t *testing.T) {
	w := newWorld(t)
	w.topic("here", 1)
	w.topic("events", 1)
	w.apply(&image.PartitionAdded{Topic: topicID("events"), Partition: 1, Leader: 2, LeaderEpoch: 3, Replicas: []protocol.NodeID{2, self}, ISR: []protocol.NodeID{2, self}})
	w.img = w.img.WithLost([]protocol.NodeID{2})
	waited := 0
	w.server.AwaitSuccessors = func(done func()) {
		waited++
		w.img = w.img.WithLost(nil)
		w.apply(&image.PartitionChanged{Topic: topicID("events"), Partition: 1, Leader: self, LeaderEpoch: 4, PartitionEpoch: 1, Replicas: []protocol.NodeID{2, self}, ISR: []protocol.NodeID{self}})
		done()
	}
	c := w.connect()
	if ask[*kmsg.MetadataResponse](c, 12, metadataRequest("here")); waited != 0 {
		t.Error("waited for others than those asked for")
	}
	if p := ask[*kmsg.MetadataResponse](c, 12, metadataRequest("events")).Topics[0].Partitions[1]; p.Leader != int32(self) || waited != 1 {
		t.Errorf("leader %d, waited %d times", p.Leader, waited)
	}
}
