package admin

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// probeBytes is asked for by one probe for the end of a partition; a broker always answers with at least one batch.
const probeBytes = 1 << 16

// FetchFrom asks the leader that about names for the batches from offset on. It waits for no new records, but
// does wait for those that the leader has to download from an object store.
func (c *Client) FetchFrom(ctx context.Context, about kadm.TopicDetail, partition int32, offset int64, committed bool) (*kmsg.FetchResponseTopicPartition, error) {
	return c.FetchUpTo(ctx, about, partition, offset, committed, probeBytes)
}

// FetchUpTo is like FetchFrom, with a size limit that only the first batch may exceed.
func (c *Client) FetchUpTo(ctx context.Context, about kadm.TopicDetail, partition int32, offset int64, committed bool,
	maxBytes int32,
) (*kmsg.FetchResponseTopicPartition, error) {
	return c.fetchBothTiers(ctx, partitionFetch{about, partition, offset, committed, maxBytes})
}

// partitionFetch is a Fetch request for one partition.
type partitionFetch struct {
	about     kadm.TopicDetail
	partition int32
	offset    int64
	committed bool
	maxBytes  int32
}

// fetch sends the request, which the leader may hold for up to wait while it has no batch.
func (c *Client) fetch(ctx context.Context, f partitionFetch, wait time.Duration,
) (*kmsg.FetchResponseTopicPartition, error) {
	about := f.about
	leader, known := about.Partitions[f.partition]
	switch {
	case about.Err != nil:
		return nil, about.Err
	case !known:
		return nil, kerr.UnknownTopicOrPartition
	case leader.Err != nil:
		return nil, leader.Err
	}
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.MinBytes, req.SessionEpoch = f.maxBytes, 0, -1
	if wait > 0 {
		req.MinBytes, req.MaxWaitMillis = 1, int32(wait.Milliseconds())
	}
	if f.committed {
		req.IsolationLevel = 1
	}
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.CurrentLeaderEpoch, part.FetchOffset = f.partition, leader.LeaderEpoch, f.offset
	part.PartitionMaxBytes = f.maxBytes
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID, topic.Partitions = about.Topic, about.ID, []kmsg.FetchRequestTopicPartition{part}
	req.Topics = append(req.Topics, topic)
	resp, err := c.Broker(int(leader.Leader)).RetriableRequest(ctx, req)
	if err != nil {
		return nil, err
	}
	got := resp.(*kmsg.FetchResponse)
	if len(got.Topics) == 0 && got.ThrottleMillis > 0 { // a quota withheld the records
		sleep.For(ctx, time.Duration(got.ThrottleMillis)*time.Millisecond)
		return c.fetch(ctx, f, wait)
	}
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1 {
		return nil, errors.Join(problem.ErrNotKafka, kerr.ErrorForCode(got.ErrorCode))
	}
	rp := &got.Topics[0].Partitions[0]
	return rp, kerr.ErrorForCode(rp.ErrorCode)
}

// ReadRecords reads up to want records from offset on, and waits only as FetchFrom does. It skips control records.
func (c *Client) ReadRecords(ctx context.Context, about kadm.TopicDetail, partition int32, offset int64, want int, committed bool) (out []*kgo.Record, err error) {
	return c.readRecords(ctx, partitionFetch{about, partition, offset, committed, probeBytes}, want, c.fetchBothTiers)
}

// fetchAtOnce is a fetch that does not wait for downloads: it returns no batch for records that need one.
func (c *Client) fetchAtOnce(ctx context.Context, f partitionFetch) (*kmsg.FetchResponseTopicPartition, error) {
	return c.fetch(ctx, f, 0)
}

func (c *Client) readRecords(ctx context.Context, f partitionFetch, want int,
	fetch func(context.Context, partitionFetch) (*kmsg.FetchResponseTopicPartition, error),
) (out []*kgo.Record, err error) {
	span := batches.Span{Topic: f.about.Topic, Partition: f.partition, From: f.offset, To: math.MaxInt64}
	scan := batches.Scan{Span: span, Committed: f.committed}
	scan.Fetch = func(offset int64) (*kmsg.FetchResponseTopicPartition, error) {
		f.offset = offset
		return fetch(ctx, f)
	}
	for len(out) < want {
		records, next, err := scan.Read()
		if len(records) == 0 {
			return out, err
		}
		out = append(out, records[:min(len(records), want-len(out))]...)
		scan.From = next
	}
	return out, nil
}
