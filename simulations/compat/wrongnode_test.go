package compat

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestTheWrongNodeSendsClientsOn: whoever asks a node that does not lead the partition, or does not coordinate the group or the transactional id, is
// told so by the error that has clients look for the right one.
func TestTheWrongNodeSendsClientsOn(t *testing.T) {
	c, err := process.StartCluster(binary, t.TempDir(), 3, testkit.Ports(t, 9),
		map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	made, err := admin.CreateTopic(ctx, 1, 1, nil, "t")
	if err != nil {
		t.Fatal(err)
	}
	for kind := range int8(2) { // makes the internal topics
		if _, err := (&kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKeys: []string{"x"}}).RequestWith(ctx, cl); err != nil {
			t.Fatal(err)
		}
	}
	var topics kadm.TopicDetails
	for led := false; !led; { // a node may not have heard of them yet
		if topics, err = admin.ListTopicsWithInternal(ctx); err != nil {
			t.Fatal(err)
		}
		led = true
		for _, name := range []string{"t", "__consumer_offsets", "__transaction_state"} {
			led = led && topics[name].Partitions[0].Leader > 0
		}
	}
	for _, about := range []struct {
		topic     string
		want      *kerr.Error
		questions []kmsg.Request
	}{
		{"t", kerr.NotLeaderForPartition, aboutPartition(made.ID)},
		{"__consumer_offsets", kerr.NotCoordinator, aboutGroup(made.ID)},
		{"__transaction_state", kerr.NotCoordinator, aboutTransaction()},
	} {
		for _, q := range about.questions {
			for node := int32(1); node <= 3; node++ {
				resp, err := cl.Broker(int(node)).Request(ctx, q)
				if err != nil {
					t.Errorf("%s: %v", kmsg.NameForKey(q.Key()), err)
					continue
				}
				told := slices.Contains(errorCodes(reflect.ValueOf(resp)), about.want.Code)
				if right := topics[about.topic].Partitions[0].Leader; told != (node != right) {
					t.Errorf("%s, asked of node %d, where %d is right: %+v", kmsg.NameForKey(q.Key()), node, right, resp)
				}
			}
		}
	}
}

// errorCodes are all that an answer has.
func errorCodes(v reflect.Value) (out []int16) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			out = errorCodes(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			out = append(out, errorCodes(v.Index(i))...)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name == "ErrorCode" {
				out = append(out, int16(value.Int()))
			} else if field.IsExported() {
				out = append(out, errorCodes(value)...)
			}
		}
	}
	return out
}

func aboutPartition(id [16]byte) []kmsg.Request {
	return []kmsg.Request{
		&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: "t", TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 61)}},
		}}},
		&kmsg.FetchRequest{ReplicaID: -1, ReplicaState: kmsg.FetchRequestReplicaState{ID: -1, Epoch: -1}, MaxBytes: 1000, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{
			Topic: "t", TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1000}},
		}}},
		&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}},
		}}},
		&kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
			Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}},
		}}},
		&kmsg.DeleteRecordsRequest{TimeoutMillis: 1000, Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 0}},
		}}},
		&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}},
		&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: 1, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}},
		}}},
	}
}

func aboutGroup(id [16]byte) []kmsg.Request {
	return []kmsg.Request{
		&kmsg.OffsetCommitRequest{Group: "x", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: "t", TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}},
		}}},
		&kmsg.TxnOffsetCommitRequest{TransactionalID: "x", Group: "x", ProducerID: 1, Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: "t", TopicID: id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}},
		}}},
		&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "x", MemberEpoch: -1}}},
		&kmsg.OffsetDeleteRequest{Group: "x", Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}}}},
		&kmsg.JoinGroupRequest{Group: "x", ProtocolType: "consumer", SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 10_000, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}},
		&kmsg.SyncGroupRequest{Group: "x", MemberID: "m", ProtocolType: kmsg.StringPtr("consumer"), Protocol: kmsg.StringPtr("range")},
		&kmsg.HeartbeatRequest{Group: "x", MemberID: "m"},
		&kmsg.LeaveGroupRequest{Group: "x", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}},
		&kmsg.ConsumerGroupHeartbeatRequest{Group: "x", MemberID: "m", MemberEpoch: 1, RebalanceTimeoutMillis: -1},
		&kmsg.DescribeGroupsRequest{Groups: []string{"x"}},
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"x"}},
		&kmsg.DeleteGroupsRequest{Groups: []string{"x"}},
	}
}

func aboutTransaction() []kmsg.Request {
	return []kmsg.Request{
		&kmsg.AddPartitionsToTxnRequest{Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
			TransactionalID: "x", ProducerID: 1, Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "t", Partitions: []int32{0}}},
		}}},
		&kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", ProducerID: 1, Group: "x"},
		&kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: 1},
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}},
		&kmsg.InitProducerIDRequest{TransactionalID: kmsg.StringPtr("x"), TransactionTimeoutMillis: 10_000, ProducerID: -1, ProducerEpoch: -1},
	}
}
