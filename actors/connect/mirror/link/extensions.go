package link

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// ErrUnsupported means that a cluster lacks troupe's extensions for migrations. Nothing was changed there.
var ErrUnsupported = errors.New("the cluster does not run troupe, or its feature level is below 4")

var (
	errExtPending     = errors.New("the change is not in force yet")
	errExtUnreachable = errors.New("no response")
)

const (
	// extPatience is how long an operation is retried, unless its context ends sooner.
	extPatience               = 2 * time.Minute
	extBackoff, extBackoffMax = 5 * time.Millisecond, time.Second
)

// Supported reports whether the cluster has ReserveProducerIDs, ImportCredential and TruncateMirror. It changes
// nothing and needs no ACL.
func Supported(ctx context.Context, c *kgo.Client) (bool, error) {
	return extSupported(ctx, c)
}

// extSupported implements link.Supported.
func extSupported(ctx context.Context, c *kgo.Client) (bool, error) {
	err := extRequire(ctx, c)
	if errors.Is(err, ErrUnsupported) {
		return false, nil
	}
	return err == nil, err
}

func extRequire(ctx context.Context, c *kgo.Client) error {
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
			_, _, err := extRequest(ctx, c, record.MigrationRequest{})
			return err
		}
	}
	return ErrUnsupported
}

// ReserveProducerIDs makes every broker of the target issue only producer IDs far above sourceID, the highest one seen
// on the source, or 0. record.MirroredProducer in it is ignored. It needs CLUSTER_ACTION, and can be repeated.
func ReserveProducerIDs(ctx context.Context, target *kgo.Client, sourceID int64) error {
	return extReserve(ctx, target, sourceID)
}

// extReserve implements link.ReserveProducerIDs.
func extReserve(ctx context.Context, target *kgo.Client, sourceID int64) error {
	request := record.MigrationRequest{ReserveAbove: new(max(0, sourceID) &^ record.MirroredProducer)}
	return extRun(ctx, target, "reserving producer IDs", func() error {
		reserved, live, err := extRequest(ctx, target, request)
		if err != nil {
			return err
		}
		for _, b := range live { // a broker that is down or isolated has lost its block of IDs
			state, _, err := extRequest(ctx, target.Broker(int(b.NodeID)), record.MigrationRequest{})
			if err == nil && state.ProducerIDFloor < reserved.ProducerIDFloor {
				err = errExtPending
			}
			if err != nil {
				return fmt.Errorf("broker %d: %w", b.NodeID, err)
			}
		}
		return nil
	})
}

// Credential is a SCRAM credential as Kafka's metadata has it. Mechanism is SCRAM-SHA-256 or SCRAM-SHA-512.
type Credential struct {
	User, Mechanism            string
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}

// ImportCredential stores a credential, so that its password works on the target. It replaces the user's credential of
// that mechanism. It needs ALTER on the cluster, and can be repeated.
func ImportCredential(ctx context.Context, target *kgo.Client, c Credential) error {
	return extImport(ctx, target, record.StoredCredential(c))
}

// extImport implements link.ImportCredential.
func extImport(ctx context.Context, target *kgo.Client, c record.StoredCredential) error {
	return extRun(ctx, target, fmt.Sprintf("importing the %s credential of %q", c.Mechanism, c.User), func() error {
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
		return extError(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	})
}

// TruncateMirror makes every replica of the named partitions of a mirror topic end at the given offsets, and set the
// rest aside. An offset must not be inside a batch or above the log end offset; all are checked before any takes
// effect. In a compaction gap, the log gets an empty batch before the offset. Compaction is not undone: records that
// the removed ones had replaced stay lost. It needs CLUSTER_ACTION and DELETE on the topic, and can be repeated.
func TruncateMirror(ctx context.Context, c *kgo.Client, topic string, ends map[int32]int64) error {
	return extTruncate(ctx, c, topic, ends)
}

// extTruncate implements link.TruncateMirror.
func extTruncate(ctx context.Context, c *kgo.Client, topic string, ends map[int32]int64) error {
	t := extTruncation{client: c, topic: topic, ends: maps.Clone(ends), epochs: map[int32]*int32{}}
	return extRun(ctx, c, "truncating topic "+topic, func() error { return t.round(ctx) })
}

// truncationStage keeps one invalid offset from leaving a topic partly truncated.
type truncationStage uint8

const (
	validating truncationStage = iota // requests name no leader epoch, so brokers change nothing
	truncating
)

type extTruncation struct {
	client *kgo.Client
	topic  string
	ends   map[int32]int64 // of the partitions that are not done
	// Invariant: while truncating, it has the leader epoch under which each of ends was validated.
	epochs map[int32]*int32
	stage  truncationStage
}

// round sends one request to each leader. The first complete round only validates.
func (t *extTruncation) round(ctx context.Context) error {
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
		return fmt.Errorf("%d partitions: %w", len(t.ends), errExtPending)
	}
	return nil
}

func (t *extTruncation) byLeader(ctx context.Context) (map[int32][]record.TruncationRequest, error) {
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

func (t *extTruncation) send(ctx context.Context, leader int32, partitions []record.TruncationRequest) error {
	request := record.MigrationRequest{Topic: t.topic, Truncate: partitions}
	state, _, err := extRequest(ctx, t.client.Broker(int(leader)), request)
	if err != nil {
		return err
	}
	if len(state.Truncations) != len(partitions) {
		return fmt.Errorf("broker %d reported %d of %d partitions", leader, len(state.Truncations), len(partitions))
	}
	for i, row := range state.Truncations {
		switch p := partitions[i].Partition; {
		case row.ErrorCode != 0:
			return fmt.Errorf("partition %d: %w", p, extError(row.ErrorCode, &row.ErrorMessage))
		case row.Done:
			delete(t.ends, p)
		case t.stage == validating:
			t.epochs[p] = &row.LeaderEpoch
		}
	}
	return nil
}

// extRequest returns the state of one broker, and the live brokers that it knows.
func extRequest(ctx context.Context, to kmsg.Requestor, request record.MigrationRequest) (
	state record.MigrationResponse, live []kmsg.DescribeClusterResponseBroker, err error,
) {
	req := kmsg.NewPtrDescribeClusterRequest()
	value, _ := json.Marshal(request) // this type cannot fail
	req.UnknownTags.Set(record.MigrationTag, value)
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return state, nil, fmt.Errorf("%w: %w", errExtUnreachable, err)
	}
	if err := extError(resp.ErrorCode, resp.ErrorMessage); err != nil {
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

func extError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil && *message != "" {
		return fmt.Errorf("%s (%w)", *message, err)
	}
	return err
}

// extRun checks that the cluster is supported, and then calls try until it succeeds or fails permanently.
func extRun(ctx context.Context, c *kgo.Client, what string, try func() error) error {
	if err := extRequire(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	for began, backoff := time.Now(), extBackoff; ; backoff = min(2*backoff, extBackoffMax) {
		err := try()
		if err == nil {
			return nil
		}
		if !extRetriable(err) || time.Since(began) > extPatience {
			return fmt.Errorf("%s: %w", what, err)
		}
		if !sleep.For(ctx, backoff) {
			return fmt.Errorf("%s: %w: %w", what, ctx.Err(), err)
		}
	}
}

func extRetriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable && code.Code != kerr.UnknownTopicOrPartition.Code
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, errExtPending) ||
		errors.Is(err, errExtUnreachable) && !errors.Is(err, kgo.ErrClientClosed)
}
