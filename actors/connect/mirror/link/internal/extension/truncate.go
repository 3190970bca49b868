package extension

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// TruncateMirror implements link.TruncateMirror.
func TruncateMirror(ctx context.Context, c *kgo.Client, topic string, ends map[int32]int64) error {
	t := truncation{client: c, topic: topic, ends: maps.Clone(ends), epochs: map[int32]*int32{}}
	return run(ctx, c, "truncating topic "+topic, func() error { return t.round(ctx) })
}

// truncationStage keeps one invalid offset from leaving a topic partly truncated.
type truncationStage uint8

const (
	validating truncationStage = iota // requests name no leader epoch, so brokers change nothing
	truncating
)

type truncation struct {
	client *kgo.Client
	topic  string
	ends   map[int32]int64 // of the partitions that are not done
	// Invariant: while truncating, it has the leader epoch under which each of ends was validated.
	epochs map[int32]*int32
	stage  truncationStage
}

// round sends one request to each leader. The first complete round only validates.
func (t *truncation) round(ctx context.Context) error {
	requests, err := t.byLeader(ctx)
	if err != nil {
		return err
	}
	for _, leader := range slices.Sorted(maps.Keys(requests)) {
		if err := t.send(ctx, leader, requests[leader]); err != nil {
			return err
		}
	}
	t.stage = truncating
	if len(t.ends) > 0 {
		return fmt.Errorf("%d partitions: %w", len(t.ends), errPending)
	}
	return nil
}

func (t *truncation) byLeader(ctx context.Context) (map[int32][]record.TruncationRequest, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.topic}}
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil {
		return nil, err
	}
	leaders := map[int32]int32{}
	for _, topic := range resp.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, err
		}
		for _, p := range topic.Partitions {
			leaders[p.Partition] = p.Leader
		}
	}
	requests := map[int32][]record.TruncationRequest{}
	for _, p := range slices.Sorted(maps.Keys(t.ends)) {
		leader, exists := leaders[p]
		if !exists {
			return nil, fmt.Errorf("partition %d: %w", p, kerr.UnknownTopicOrPartition)
		} else if leader < 0 {
			return nil, fmt.Errorf("partition %d: %w", p, kerr.LeaderNotAvailable)
		}
		one := record.TruncationRequest{Partition: p, End: t.ends[p]}
		if t.stage == truncating {
			invariant.Check(t.epochs[p] != nil, "truncating %s-%d, which was not validated", t.topic, p)
			one.LeaderEpoch = t.epochs[p]
		}
		requests[leader] = append(requests[leader], one)
	}
	return requests, nil
}

func (t *truncation) send(ctx context.Context, leader int32, partitions []record.TruncationRequest) error {
	request := record.MigrationRequest{Topic: t.topic, Truncate: partitions}
	state, _, err := exchange(ctx, t.client.Broker(int(leader)), request)
	if err != nil {
		return err
	}
	if len(state.Truncations) != len(partitions) {
		return fmt.Errorf("broker %d reported %d of %d partitions", leader, len(state.Truncations), len(partitions))
	}
	for i, row := range state.Truncations {
		switch p := partitions[i].Partition; {
		case row.ErrorCode != 0:
			return fmt.Errorf("partition %d: %w", p, responseError(row.ErrorCode, &row.ErrorMessage))
		case row.Done:
			delete(t.ends, p)
		case t.stage == validating:
			t.epochs[p] = &row.LeaderEpoch
		}
	}
	return nil
}
