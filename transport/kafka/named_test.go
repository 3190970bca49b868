package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// wantTwice has the codes of rows that name one thing four times, and then another.
func wantTwice[R any](t *testing.T, rows []R, code func(R) int16) {
	t.Helper()
	var refused []bool
	for _, row := range rows {
		refused = append(refused, code(row) == int16(protocol.InvalidRequest))
	}
	if !slices.Equal(refused, []bool{false, false, true, true, false}) {
		t.Errorf("%T, refused: %v", rows, refused)
	}
}

func TestAnAnswerDoesNotGrowByNamingAThingOften(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 2)
	w.shards(1).answers(func(msg any) any {
		return msg.(interface{ Failed(protocol.Code) any }).Failed(protocol.None)
	})
	c, names := w.connect(), []string{"a", "a", "a", "a", "b"}
	offsets, shares := &kmsg.OffsetFetchRequest{}, &kmsg.DescribeShareGroupOffsetsRequest{}
	for _, name := range names {
		offsets.Groups = append(offsets.Groups, kmsg.OffsetFetchRequestGroup{Group: name})
		shares.Groups = append(shares.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
	}
	producers := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "events", Partitions: []int32{0, 0, 0, 0, 1}}}}

	wantTwice(t, ask[*kmsg.OffsetFetchResponse](c, 8, offsets).Groups, func(g kmsg.OffsetFetchResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.DescribeGroupsResponse](c, 5, &kmsg.DescribeGroupsRequest{Groups: names}).Groups,
		func(g kmsg.DescribeGroupsResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.ConsumerGroupDescribeResponse](c, 0, &kmsg.ConsumerGroupDescribeRequest{Groups: names}).Groups,
		func(g kmsg.ConsumerGroupDescribeResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.ShareGroupDescribeResponse](c, 1, &kmsg.ShareGroupDescribeRequest{GroupIDs: names}).Groups,
		func(g kmsg.ShareGroupDescribeResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.StreamsGroupDescribeResponse](c, 0, &kmsg.StreamsGroupDescribeRequest{Groups: names}).Groups,
		func(g kmsg.StreamsGroupDescribeResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.DescribeShareGroupOffsetsResponse](c, 0, shares).Groups, func(g kmsg.DescribeShareGroupOffsetsResponseGroup) int16 { return g.ErrorCode })
	wantTwice(t, ask[*kmsg.DescribeTransactionsResponse](c, 0, &kmsg.DescribeTransactionsRequest{TransactionalIDs: names}).TransactionStates,
		func(s kmsg.DescribeTransactionsResponseTransactionState) int16 { return s.ErrorCode })
	wantTwice(t, ask[*kmsg.DescribeProducersResponse](c, 0, producers).Topics[0].Partitions,
		func(p kmsg.DescribeProducersResponseTopicPartition) int16 { return p.ErrorCode })
}
