package tables

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/node"
)

const (
	fetchBytes = 1 << 20
	// fetchWait is for a download from tiered storage. Only records that exist are fetched.
	fetchWait = time.Second
	// responseWait is how much longer a node may take.
	responseWait = 2 * time.Second
	lookupsMax   = 1024 // concurrent requests for offsets
)

// source reads a topic from its leaders. It implements connect.TopicReader.
type source struct {
	node     *node.Node
	clock    env.Clock
	id       protocol.TopicID
	settings connect.Config
}

func (s *source) partitions() int32 {
	t, _ := s.node.Client().TopicByID(s.id)
	return t.Partitions
}

// fetch returns a response with a failure if there is no other.
func (s *source) fetch(ctx context.Context, partition int32, m protocol.FetchRecords) *protocol.RecordsFetched {
	m.Partition = protocol.TopicPartition{Topic: s.id, Partition: partition}
	reader, code := s.node.Client().Reader(m.Partition, false)
	if code != protocol.None {
		return m.Failed(code)
	}
	timedOut := m.Failed(protocol.RequestTimedOut)
	ctx, cancel := context.WithTimeout(ctx, fetchWait+responseWait)
	defer cancel()
	m.Deadline = s.clock.Mono() + fetchWait
	response, _ := s.node.System().AskWait(ctx, reader, &m)
	if fetched, ok := response.(*protocol.RecordsFetched); ok {
		return fetched
	}
	return timedOut
}

// lookup returns the offset that protocol.OffsetEarliest or protocol.OffsetLatest stands for, or -1.
func (s *source) lookup(ctx context.Context, partition int32, which int64, committed bool) int64 {
	if m := s.fetch(ctx, partition, protocol.FetchRecords{Offset: which, Committed: committed}); !m.Failed() {
		return m.Offset
	}
	return -1
}

func eachPartition[T any](n int32, get func(partition int32) T) []T {
	all := make([]T, n)
	var group errgroup.Group
	group.SetLimit(lookupsMax)
	for partition := range n {
		group.Go(func() error {
			all[partition] = get(partition)
			return nil
		})
	}
	_ = group.Wait() // nothing fails
	return all
}

// stableOffsets returns the last stable offset of each partition, or -1.
func (s *source) stableOffsets(ctx context.Context) []int64 {
	return eachPartition(s.partitions(), func(p int32) int64 { return s.lookup(ctx, p, protocol.OffsetLatest, true) })
}

func (s *source) Offsets(ctx context.Context, _ string) ([]connect.OffsetRange, error) {
	return eachPartition(s.partitions(), func(p int32) connect.OffsetRange {
		r := connect.OffsetRange{Start: -1, End: s.lookup(ctx, p, protocol.OffsetLatest, false)}
		if r.End >= 0 {
			r.Start = s.lookup(ctx, p, protocol.OffsetEarliest, false)
		}
		if r.Start < 0 {
			r.End = -1
		}
		return r
	}), nil
}

// ID is constant, since every fetch names it.
func (s *source) ID(context.Context, string) (string, error) { return s.id.String(), nil }

func (s *source) Settings(context.Context, string) (connect.Config, error) { return s.settings, nil }

func fetchError(partition int32, f protocol.Fault) error {
	err := errors.New(f.Code.Name())
	if f.Reason != "" {
		err = fmt.Errorf("%w: %s", err, f.Reason)
	}
	return fmt.Errorf("cannot read partition %d: %w", partition, err)
}
