package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/transport/admin"
)

const retryBackoff = 20 * time.Millisecond

// retry repeats a request after transient errors, within the client's timeout.
func retry(ctx context.Context, c *admin.Client, request func(context.Context) error) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	for {
		err := request(ctx)
		transient := kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions) ||
			errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, errUnstable) ||
			errors.Is(err, io.EOF) || errors.As(err, new(*net.OpError))
		if !transient || !sleep.For(ctx, retryBackoff) {
			return err
		}
	}
}

// transact sends a request of a transaction, and returns the error in its response.
func transact(ctx context.Context, c *admin.Client, request kmsg.Request) error {
	return retry(ctx, c, func(ctx context.Context) error {
		response, err := c.Request(ctx, request)
		if err != nil {
			return err
		}
		switch r := response.(type) {
		case *kmsg.AddOffsetsToTxnResponse:
			return kerr.ErrorForCode(r.ErrorCode)
		case *kmsg.EndTxnResponse:
			return kerr.ErrorForCode(r.ErrorCode)
		case *kmsg.TxnOffsetCommitResponse:
			if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
				return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
			}
		}
		return fmt.Errorf("unexpected response to %s", kmsg.NameForKey(request.Key()))
	})
}

// fetchProgress returns what a group has stored for these partitions of one topic. With stable, it waits for
// transactions that change them. The request names the partitions: a response for all of a group's offsets omits a
// partition whose first commit is still in a transaction.
func fetchProgress(ctx context.Context, c *admin.Client, group string, partitions []admin.PartitionRange, stable bool,
) (map[int32]*progress, error) {
	topic := kmsg.OffsetFetchRequestTopic{Topic: partitions[0].Topic}
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	request := &kmsg.OffsetFetchRequest{Group: group, RequireStable: stable}
	request.Topics = append(request.Topics, topic)
	stored := map[int32]*progress{}
	err := retry(ctx, c, func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		clear(stored)
		return readProgress(response, stored)
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("group %q: %w", group, err)
	}
	return stored, nil
}

func readProgress(response *kmsg.OffsetFetchResponse, into map[int32]*progress) error {
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
			if p.Offset >= 0 {
				into[p.Partition] = parseProgress(p.Offset, *cmp.Or(p.Metadata, new("")))
			}
		}
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
