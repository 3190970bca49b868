package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	debuggingReplicaID = -2 // makes a broker read its own replica, leader or not
	consumerReplicaID  = -1
	logEndTimestamp    = -1
	logStartTimestamp  = -2
)

// replicaReader reads individual replicas.
type replicaReader struct {
	client *Client
	layout Layout
	down   map[int32]error // an unreachable node costs one timeout, not one per partition
}

func newReplicaReader(c *Client, l Layout) *replicaReader {
	return &replicaReader{client: c, layout: l, down: map[int32]error{}}
}

func (r *replicaReader) request(ctx context.Context, node int32, req kmsg.Request) (kmsg.Response, error) {
	if err, ok := r.down[node]; ok {
		return nil, err
	}
	ctx, cancel := r.client.WithTimeout(ctx)
	defer cancel()
	broker := r.client.Broker(int(node))
	resp, err := broker.Request(ctx, req)
	if err != nil { // the broker may have closed an idle connection
		resp, err = broker.Request(ctx, req)
	}
	if err != nil {
		err = fmt.Errorf("node %d is unavailable: %w", node, err)
		r.down[node] = err
	}
	return resp, err
}

// offset returns the start or end of a replica's log, and the leader epoch of the record there.
func (r *replicaReader) offset(ctx context.Context, at TopicPartition, node int32, ts int64) (int64, int32, error) {
	return r.offsetAs(ctx, at, node, ts, debuggingReplicaID)
}

// offsetAs is offset with a replica ID. Only that of a consumer sees the remote tier.
func (r *replicaReader) offsetAs(ctx context.Context, at TopicPartition, node int32, ts int64, replicaID int32) (
	int64, int32, error,
) {
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	req.ReplicaID, p.Partition, p.Timestamp = replicaID, at.Partition, ts
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: at.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
	}
	resp, err := r.request(ctx, node, req)
	if err != nil {
		return -1, -1, err
	}
	topics := resp.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return -1, -1, errNoPartitionRow
	}
	got := topics[0].Partitions[0]
	return got.Offset, got.LeaderEpoch, replicaError(got.ErrorCode)
}

var errNoPartitionRow = errors.New("the response lacks the partition")

// replicaFetch is a Fetch request for one replica.
type replicaFetch struct {
	offset    int64
	lastEpoch int32 // of the record before offset, to detect divergence; -1 for none
	maxBytes  int32
	wait      time.Duration
	// asConsumer reads the remote tier too.
	asConsumer bool
}

func (r *replicaReader) fetch(ctx context.Context, at TopicPartition, node int32, f replicaFetch) (
	none kmsg.FetchResponseTopicPartition, _ error,
) {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.ReplicaID, req.ReplicaState.ID, req.SessionEpoch = debuggingReplicaID, debuggingReplicaID, -1
	if f.asConsumer {
		req.ReplicaID, req.ReplicaState.ID = consumerReplicaID, consumerReplicaID
	}
	req.MinBytes, req.MaxWaitMillis = 1, int32(f.wait.Milliseconds())
	p.Partition, p.FetchOffset = at.Partition, f.offset
	p.LastFetchedEpoch, p.PartitionMaxBytes = f.lastEpoch, f.maxBytes
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: at.Topic, TopicID: r.layout.topics[at.Topic], Partitions: []kmsg.FetchRequestTopicPartition{p}},
	}
	for {
		resp, err := r.request(ctx, node, req)
		if err != nil {
			return none, err
		}
		got := resp.(*kmsg.FetchResponse)
		if len(got.Topics) == 1 && len(got.Topics[0].Partitions) == 1 {
			return got.Topics[0].Partitions[0], replicaError(got.Topics[0].Partitions[0].ErrorCode)
		}
		if got.ThrottleMillis <= 0 {
			return none, errNoPartitionRow
		}
		sleep.For(ctx, time.Duration(got.ThrottleMillis)*time.Millisecond) // a quota withheld the records
	}
}

func replicaError(code int16) error {
	err := kerr.ErrorForCode(code)
	if errors.Is(err, kerr.NotLeaderForPartition) {
		return &problem.Error{What: "the log is not open, or this broker version reads only from leaders", Cause: err}
	}
	return err
}
