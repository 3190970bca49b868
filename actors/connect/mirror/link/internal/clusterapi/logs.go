package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FetchWait is how long a fetch waits for records.
const FetchWait = 500 * time.Millisecond

// Bounds are a partition's log start offset, last stable offset and high watermark.
type Bounds struct {
	Start, Stable, End int64
	Err                error
}

// Bounds lists the offsets of all partitions of the topics. An offline partition has an error.
func (c *Cluster) Bounds(ctx context.Context, topics []*Topic) map[Partition]Bounds {
	out := map[Partition]Bounds{}
	for _, t := range topics {
		for p, at := range t.Leaders {
			var b Bounds
			if at.Broker < 0 {
				b.Err = c.Wrap("listing offsets", kerr.LeaderNotAvailable)
			}
			out[Partition{t.Name, int32(p)}] = b
		}
	}
	const earliest, latest, uncommitted, committed = -2, -1, 0, 1
	c.listOffsets(ctx, out, earliest, uncommitted, func(b *Bounds, offset int64) { b.Start = offset })
	c.listOffsets(ctx, out, latest, uncommitted, func(b *Bounds, offset int64) { b.End = offset })
	c.listOffsets(ctx, out, latest, committed, func(b *Bounds, offset int64) { b.Stable = min(offset, b.End) })
	return out
}

func (c *Cluster) listOffsets(ctx context.Context, all map[Partition]Bounds, timestamp int64, isolation int8,
	set func(*Bounds, int64),
) {
	ctx, cancel := context.WithTimeout(ctx, LeaderWait)
	defer cancel()
	rows, left := map[string][]kmsg.ListOffsetsRequestTopicPartition{}, map[Partition]bool{}
	for p, b := range all {
		if b.Err == nil {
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
				b.Err = c.Wrap("listing offsets", kerr.ErrorForCode(row.ErrorCode))
				all[p] = b
				delete(left, p)
			}
		}
	}
	for p := range left {
		all[p] = Bounds{Err: c.Wrap("listing offsets", failure)}
	}
}

// Log is a partition of one cluster. It follows the leader, but never to a recreated topic.
type Log struct {
	Cluster   *Cluster
	Topic     *Topic
	Partition int32
}

func (l *Log) Key() Partition { return Partition{l.Topic.Name, l.Partition} }

func (l *Log) Leader() Leader { return l.Topic.Leaders[l.Partition] }

var ErrRecreated = errors.New("the topic was recreated")

// OnLeader retries a request to the leader, with new metadata for each retry.
func (l *Log) OnLeader(ctx context.Context, request func(broker int32) error) error {
	stale := false
	return Retry(ctx, func() error {
		if stale {
			switch t, err := l.Cluster.Topic(ctx, l.Topic.Name); {
			case err != nil:
				return err
			case t.ID != l.Topic.ID:
				return ErrRecreated
			case len(t.Leaders) > int(l.Partition):
				t.Settings, l.Topic = l.Topic.Settings, t
			}
		}
		stale = true
		if l.Leader().Broker < 0 {
			return kerr.LeaderNotAvailable
		}
		return request(l.Leader().Broker)
	})
}

// fetchRequest builds a Fetch request without a session.
type fetchRequest struct {
	*kmsg.FetchRequest
	index map[string]int
}

func NewFetch(wait time.Duration, bytesMax int32) fetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = int32(wait.Milliseconds()), 1, bytesMax, -1
	return fetchRequest{req, map[string]int{}}
}

// Add names the leader epoch, so that a leader with another log than the one that was checked refuses.
func (f fetchRequest) Add(l *Log, offset int64, bytesMax int32) {
	i, ok := f.index[l.Topic.Name]
	if !ok {
		i = len(f.Topics)
		f.index[l.Topic.Name] = i
		f.Topics = append(f.Topics, kmsg.FetchRequestTopic{Topic: l.Topic.Name, TopicID: l.Topic.ID})
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch = l.Partition, l.Leader().epoch
	p.FetchOffset, p.PartitionMaxBytes = offset, bytesMax
	f.Topics[i].Partitions = append(f.Topics[i].Partitions, p)
}

// Send returns no partitions if a quota withheld them.
func (f fetchRequest) Send(ctx context.Context, c *Cluster, broker int32,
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

// Append writes one batch and returns its offset. A retry repeats the batch unless it has a producer ID.
func (l *Log) Append(ctx context.Context, batch []byte) (offset int64, _ error) {
	err := l.OnLeader(ctx, func(broker int32) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, int32(RequestTimeout.Milliseconds())
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: l.Topic.Name, TopicID: l.Topic.ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: l.Partition, Records: batch}}}}
		resp, err := req.RequestWith(ctx, l.Cluster.Broker(int(broker)))
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return ErrUnacknowledged
		}
		p := resp.Topics[0].Partitions[0]
		offset = p.BaseOffset
		return ResponseError(p.ErrorCode, p.ErrorMessage)
	})
	return offset, l.Cluster.Wrap(fmt.Sprintf("writing to topic %s", l.Topic.Name), err)
}

var ErrUnacknowledged = errors.New("the broker did not acknowledge the write; the client needs acks=all")

func OpenLog(ctx context.Context, cl *kgo.Client, p Partition) (Log, error) {
	c := New("cluster", cl)
	t, err := c.Topic(ctx, p.Topic)
	if err == nil && (p.Partition < 0 || int(p.Partition) >= len(t.Leaders)) {
		err = kerr.UnknownTopicOrPartition
	}
	return Log{c, t, p.Partition}, err
}
