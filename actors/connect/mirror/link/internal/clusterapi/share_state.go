package clusterapi

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// Finished is the offsets after a share-partition's start that its group is done with.
type Finished struct {
	Log
	Start, count int64
	Ranges       []record.OffsetRange // as far as the cluster reveals them
}

// Records counts those that would be delivered again. Brokers also finish transaction markers, compaction gaps and,
// with read_committed, aborted records. Offsets in no known range count as records.
func (f Finished) Records(ctx context.Context, committed bool) (int64, error) {
	out := f.count
	for _, r := range f.Ranges {
		out = max(0, out-max(0, r.Last+1-max(r.First, f.Start)))
	}
	for _, r := range f.Ranges {
		c := f.Read(max(r.First, f.Start), r.Last+1)
		c.committed = committed
		if err := c.Each(ctx, func(record.Record) error { out++; return nil }); err != nil {
			return 0, err
		}
	}
	return out, nil
}

// ReadsCommitted reports whether a share group is known to skip aborted records.
func (c *Cluster) ReadsCommitted(ctx context.Context, group string) (is bool) {
	const key = "share.isolation.level"
	_ = DescribeConfigs(ctx, c, kmsg.ConfigResourceTypeGroupConfig, []string{group}, []string{key},
		func(_ string, all Settings, _ error) { is = all.Value(key) == "read_committed" })
	return is
}

// finishedRanges returns what a share group has acknowledged or archived in a partition, in order.
func (l *Log) finishedRanges(ctx context.Context, group string, row shareOffset) (out []record.OffsetRange) {
	row.UnknownTags.Each(func(key uint32, value []byte) {
		if key == record.FinishedTag && json.Unmarshal(value, &out) != nil {
			out = nil
		}
	})
	const acknowledged, archived = 2, 4
	for _, r := range l.Cluster.shareState(ctx, group, l.Topic.ID, l.Partition) {
		if r.DeliveryState == acknowledged || r.DeliveryState == archived {
			out = append(out, record.OffsetRange{First: r.FirstOffset, Last: r.LastOffset})
		}
	}
	slices.SortFunc(out, func(a, b record.OffsetRange) int { return cmp.Compare(a.First, b.First) })
	return out
}

// firstOpen returns the first offset from start on that is not finished.
func firstOpen(start int64, finished []record.OffsetRange) int64 {
	for _, r := range finished {
		if r.First <= start {
			start = max(start, r.Last+1)
		}
	}
	return start
}

type shareRange = kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch

// shareState reads the delivery states after the start offset from Kafka's share coordinator, whose start offset can
// trail the acknowledgements. That needs CLUSTER_ACTION. After any error it returns nothing, and the group's lag still
// shows that records would be delivered again.
func (c *Cluster) shareState(ctx context.Context, name string, id [16]byte, partition int32) (out []shareRange) {
	if ok, _ := c.supports(ctx, kmsg.ReadShareGroupState, 0); !ok {
		return nil
	}
	key := fmt.Sprintf("%s:%s:%d", name, base64.RawURLEncoding.EncodeToString(id[:]), partition)
	coordinator := c.Admin.FindShareCoordinators(ctx, key)[key]
	if coordinator.Err != nil {
		return nil
	}
	broker := c.Broker(int(coordinator.NodeID))
	summary, err := (&kmsg.ReadShareGroupStateSummaryRequest{GroupID: name,
		Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{{TopicID: id,
			Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{Partition: partition}}}},
	}).RequestWith(ctx, broker)
	if err != nil || len(summary.Topics) != 1 || len(summary.Topics[0].Partitions) != 1 {
		return nil
	}
	stored := summary.Topics[0].Partitions[0]
	if stored.ErrorCode != 0 || stored.LeaderEpoch < 0 {
		return nil
	}
	req := kmsg.NewPtrReadShareGroupStateRequest()
	req.GroupID, req.Topics = name, []kmsg.ReadShareGroupStateRequestTopic{{TopicID: id,
		// With the stored leader epoch the coordinator writes nothing. Source: ShareCoordinatorShard.
		Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{
			{Partition: partition, LeaderEpoch: stored.LeaderEpoch}}}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out = append(out, p.StateBatches...)
		}
	}
	return out
}
