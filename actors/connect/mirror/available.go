package mirror

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
)

// leaderWait bounds the wait for a leader that may be down.
const leaderWait = 5 * time.Second

// availableLogs returns the wanted partitions that exist, are online and can be described. It fails if all are offline.
func availableLogs(ctx context.Context, c cluster, wanted map[connect.Partition]position,
) (map[connect.Partition]log, error) {
	topics, err := c.ListTopicsWithInternal(uncached(ctx)) // by name, one denied topic would fail all
	if err != nil {
		return nil, err
	}
	var offline error
	online := map[connect.Partition]int64{}
	for p := range wanted {
		if about, ok := topics[p.Topic].Partitions[p.Partition]; ok && about.Leader >= 0 {
			online[p] = 0
		} else if ok {
			offline = kerr.LeaderNotAvailable
		}
	}
	const earliest, latest = -2, -1
	starts, startErr := listOffsets(ctx, c, online, earliest)
	ends, endErr := listOffsets(ctx, c, starts, latest)
	if len(ends) == 0 {
		return nil, cmp.Or(startErr, endErr, offline)
	}
	out := map[connect.Partition]log{}
	for p, end := range ends {
		one := log{start: starts[p], end: end}
		if id := topics[p.Topic].ID; id != (kadm.TopicID{}) {
			one.topic = id.String()
		}
		out[p] = one
	}
	return out, nil
}

// uncached makes kadm bypass the client's metadata cache.
func uncached(ctx context.Context) context.Context { return kadm.WithAuthorizedOps(ctx) }

// listOffsets returns the offsets of those partitions whose leaders respond, and an error of the others.
func listOffsets(ctx context.Context, c cluster, partitions map[connect.Partition]int64, timestamp int64,
) (out map[connect.Partition]int64, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	rows := map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for p := range partitions {
		row := kmsg.NewListOffsetsRequestTopicPartition()
		row.Partition, row.Timestamp = p.Partition, timestamp
		rows[p.Topic] = append(rows[p.Topic], row)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	for topic, list := range rows {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: list})
	}
	out = map[connect.Partition]int64{}
	for _, shard := range c.raw.RequestSharded(ctx, req) {
		resp, _ := shard.Resp.(*kmsg.ListOffsetsResponse)
		err = cmp.Or(err, shard.Err)
		if resp == nil {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					out[connect.Partition{Topic: t.Topic, Partition: p.Partition}] = p.Offset
				}
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return out, err
}
