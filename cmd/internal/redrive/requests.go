package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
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

// fetchOffsets returns a group's offsets. With stable, it waits for transactions that change them.
func fetchOffsets(ctx context.Context, c *admin.Client, group string, stable bool) (out kadm.OffsetResponses, _ error) {
	if stable {
		ctx = kadm.RequireStable(ctx)
	}
	err := retry(ctx, c, func(ctx context.Context) (err error) {
		out, err = c.Admin.FetchOffsets(ctx, group)
		return cmp.Or(err, out.Error())
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("group %q: %w", group, err)
	}
	return out, nil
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
