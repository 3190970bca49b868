// Package extension is the client of troupe's extensions for migrations: it reserves producer IDs, imports SCRAM
// credentials and truncates mirror topics. Every operation can be repeated.
package extension

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/record"
)

// ErrUnsupported means that a cluster lacks troupe's extensions for migrations. Nothing was changed there.
var ErrUnsupported = errors.New("the cluster does not run troupe")

var (
	errPending     = errors.New("the change is not in force yet")
	errUnreachable = errors.New("no response")
)

const (
	// patience is how long an operation is retried, unless its context ends sooner.
	patience                 = 2 * time.Minute
	backoffFirst, backoffMax = 5 * time.Millisecond, time.Second
)

// Supported implements link.Supported.
func Supported(ctx context.Context, c *kgo.Client) (bool, error) {
	err := require(ctx, c)
	if errors.Is(err, ErrUnsupported) {
		return false, nil
	}
	return err == nil, err
}

func require(ctx context.Context, c *kgo.Client) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", "1"
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	for _, key := range resp.ApiKeys {
		if key.ApiKey == kmsg.DescribeCluster.Int16() {
			_, _, err := exchange(ctx, c, record.MigrationRequest{})
			return err
		}
	}
	return ErrUnsupported
}

// ReserveProducerIDs implements link.ReserveProducerIDs.
func ReserveProducerIDs(ctx context.Context, target *kgo.Client, sourceID int64) error {
	request := record.MigrationRequest{ReserveAbove: new(max(0, sourceID) &^ record.MirroredProducer)}
	return run(ctx, target, "reserving producer IDs", func() error {
		reserved, live, err := exchange(ctx, target, request)
		if err != nil {
			return err
		}
		for _, b := range live { // a broker that is down or isolated has lost its block of IDs
			state, _, err := exchange(ctx, target.Broker(int(b.NodeID)), record.MigrationRequest{})
			if err == nil && state.ProducerIDFloor < reserved.ProducerIDFloor {
				err = errPending
			}
			if err != nil {
				return fmt.Errorf("broker %d: %w", b.NodeID, err)
			}
		}
		return nil
	})
}

// ImportCredential implements link.ImportCredential.
func ImportCredential(ctx context.Context, target *kgo.Client, c record.StoredCredential) error {
	return run(ctx, target, fmt.Sprintf("importing the %s credential of %q", c.Mechanism, c.User), func() error {
		size, known := map[string]int{"SCRAM-SHA-256": sha256.Size, "SCRAM-SHA-512": sha512.Size}[c.Mechanism]
		if known && (len(c.StoredKey) != size || len(c.ServerKey) != size || len(c.Salt) == 0) {
			return fmt.Errorf("it needs a salt and two keys of %d bytes: %w", size, kerr.UnacceptableCredential)
		}
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		value, _ := json.Marshal(c) // this type cannot fail
		req.UnknownTags.Set(record.CredentialTag, value)
		resp, err := req.RequestWith(ctx, target)
		if err != nil {
			return err
		}
		if len(resp.Results) == 0 {
			return ErrUnsupported
		}
		return responseError(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	})
}

// exchange returns the state of one broker, and the live brokers that it knows.
func exchange(ctx context.Context, to kmsg.Requestor, request record.MigrationRequest) (
	state record.MigrationResponse, live []kmsg.DescribeClusterResponseBroker, err error,
) {
	req := kmsg.NewPtrDescribeClusterRequest()
	value, _ := json.Marshal(request) // this type cannot fail
	req.UnknownTags.Set(record.MigrationTag, value)
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return state, nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	if err := responseError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return state, nil, err
	}
	err = ErrUnsupported
	resp.UnknownTags.Each(func(key uint32, value []byte) {
		if key == record.MigrationTag {
			err = json.Unmarshal(value, &state)
		}
	})
	return state, resp.Brokers, err
}

func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil && *message != "" {
		return fmt.Errorf("%s (%w)", *message, err)
	}
	return err
}

// run checks that the cluster is supported, and then calls try until it succeeds or fails permanently.
func run(ctx context.Context, c *kgo.Client, what string, try func() error) error {
	if err := require(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	for began, backoff := time.Now(), backoffFirst; ; backoff = min(2*backoff, backoffMax) {
		err := try()
		if err == nil {
			return nil
		}
		if !retriable(err) || time.Since(began) > patience {
			return fmt.Errorf("%s: %w", what, err)
		}
		if !sleep.For(ctx, backoff) {
			return fmt.Errorf("%s: %w: %w", what, ctx.Err(), err)
		}
	}
}

func retriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable && code.Code != kerr.UnknownTopicOrPartition.Code
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, errPending) ||
		errors.Is(err, errUnreachable) && !errors.Is(err, kgo.ErrClientClosed)
}
