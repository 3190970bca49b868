package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// bounds are a partition's log start offset, last stable offset and high watermark.
type bounds struct {
	start, stable, end int64
	err                error
}

// bounds lists the offsets of all partitions of the topics. An offline partition has an error.
func (c *cluster) bounds(ctx context.Context, topics []*topic) map[Partition]bounds {
	out := map[Partition]bounds{}
	for _, t := range topics {
		for p, at := range t.leaders {
			var b bounds
			if at.broker < 0 {
				b.err = c.wrap("listing offsets", kerr.LeaderNotAvailable)
			}
			out[Partition{t.name, int32(p)}] = b
		}
	}
	const earliest, latest, uncommitted, committed = -2, -1, 0, 1
	c.listOffsets(ctx, out, earliest, uncommitted, func(b *bounds, offset int64) { b.start = offset })
	c.listOffsets(ctx, out, latest, uncommitted, func(b *bounds, offset int64) { b.end = offset })
	c.listOffsets(ctx, out, latest, committed, func(b *bounds, offset int64) { b.stable = min(offset, b.end) })
	return out
}

func (c *cluster) listOffsets(ctx context.Context, all map[Partition]bounds, timestamp int64, isolation int8,
	set func(*bounds, int64),
) {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	rows, left := map[string][]kmsg.ListOffsetsRequestTopicPartition{}, map[Partition]bool{}
	for p, b := range all {
		if b.err == nil {
			row := kmsg.NewListOffsetsRequestTopicPartition()
			row.Partition, row.Timestamp = p.Partition, timestamp
			rows[p.Topic], left[p] = append(rows[p.Topic], row), true
		}
	}
	if len(left) == 0 {
		return
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = isolation
	for name, list := range rows {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: list})
	}
	var failure error = kerr.LeaderNotAvailable
	for _, shard := range c.RequestSharded(ctx, req) {
		resp, _ := shard.Resp.(*kmsg.ListOffsetsResponse)
		failure = cmp.Or(shard.Err, failure)
		if resp == nil {
			continue
		}
		for _, t := range resp.Topics {
			for _, row := range t.Partitions {
				p := Partition{t.Topic, row.Partition}
				b := all[p]
				set(&b, row.Offset)
				b.err = c.wrap("listing offsets", kerr.ErrorForCode(row.ErrorCode))
				all[p] = b
				delete(left, p)
			}
		}
	}
	for p := range left {
		all[p] = bounds{err: c.wrap("listing offsets", failure)}
	}
}

// log is a partition of one cluster. It follows the leader, but never to a recreated topic.
type log struct {
	cluster   *cluster
	topic     *topic
	partition int32
}

func (l *log) key() Partition { return Partition{l.topic.name, l.partition} }
func (l *log) leader() leader { return l.topic.leaders[l.partition] }

var errRecreated = errors.New("the topic was recreated")

// onLeader retries a request to the leader, with new metadata for each retry.
func (l *log) onLeader(ctx context.Context, request func(broker int32) error) error {
	stale := false
	return retry(ctx, func() error {
		if stale {
			switch t, err := l.cluster.topic(ctx, l.topic.name); {
			case err != nil:
				return err
			case t.id != l.topic.id:
				return errRecreated
			case len(t.leaders) > int(l.partition):
				t.settings, l.topic = l.topic.settings, t
			}
		}
		stale = true
		if l.leader().broker < 0 {
			return kerr.LeaderNotAvailable
		}
		return request(l.leader().broker)
	})
}

// fetchRequest builds a Fetch request without a session.
type fetchRequest struct {
	*kmsg.FetchRequest
	index map[string]int
}

func newFetch(wait time.Duration, bytesMax int32) fetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = int32(wait.Milliseconds()), 1, bytesMax, -1
	return fetchRequest{req, map[string]int{}}
}

// add names the leader epoch, so that a leader with another log than the one that was checked refuses.
func (f fetchRequest) add(l *log, offset int64, bytesMax int32) {
	i, ok := f.index[l.topic.name]
	if !ok {
		i = len(f.Topics)
		f.index[l.topic.name] = i
		f.Topics = append(f.Topics, kmsg.FetchRequestTopic{Topic: l.topic.name, TopicID: l.topic.id})
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch = l.partition, l.leader().epoch
	p.FetchOffset, p.PartitionMaxBytes = offset, bytesMax
	f.Topics[i].Partitions = append(f.Topics[i].Partitions, p)
}

// send returns no partitions if a quota withheld them.
func (f fetchRequest) send(ctx context.Context, c *cluster, broker int32,
) (map[Partition]*kmsg.FetchResponseTopicPartition, error) {
	resp, err := f.RequestWith(ctx, c.Broker(int(broker)))
	if err != nil {
		return nil, err
	}
	names := map[[16]byte]string{}
	for _, t := range f.Topics {
		names[t.TopicID] = t.Topic
	}
	out := map[Partition]*kmsg.FetchResponseTopicPartition{}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			out[Partition{cmp.Or(t.Topic, names[t.TopicID]), t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	return out, kerr.ErrorForCode(resp.ErrorCode)
}

// append writes one batch and returns its offset. A retry repeats the batch unless it has a producer ID.
func (l *log) append(ctx context.Context, batch []byte) (offset int64, _ error) {
	err := l.onLeader(ctx, func(broker int32) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, int32(requestTimeout.Milliseconds())
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: l.topic.name, TopicID: l.topic.id,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: l.partition, Records: batch}}}}
		resp, err := req.RequestWith(ctx, l.cluster.Broker(int(broker)))
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errUnacknowledged
		}
		p := resp.Topics[0].Partitions[0]
		offset = p.BaseOffset
		return responseError(p.ErrorCode, p.ErrorMessage)
	})
	return offset, l.cluster.wrap(fmt.Sprintf("writing to topic %s", l.topic.name), err)
}

var errUnacknowledged = errors.New("the broker did not acknowledge the write; the client needs acks=all")
