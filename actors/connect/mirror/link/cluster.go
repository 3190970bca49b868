package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	// requestTimeout bounds a write on a broker, and the retries of one request.
	requestTimeout = 30 * time.Second
	// leaderWait bounds the wait for a leader that may be down.
	leaderWait = 10 * time.Second
	// resourcesPerRequest bounds the topics, groups or ACLs in one admin request.
	resourcesPerRequest = 500
	// workers is how many partitions or groups are processed at once.
	workers = 8
)

// Partition is a partition of a topic.
type Partition struct {
	Topic     string
	Partition int32
}

// cluster is a client of one side.
type cluster struct {
	*kgo.Client
	admin *kadm.Client
	name  string // source or target, for errors
	cache brokerCache
}

func newCluster(name string, cl *kgo.Client) *cluster {
	return &cluster{Client: cl, admin: kadm.NewClient(cl), name: name}
}

// wrap says which cluster failed to do what. It returns nil if err is nil.
func (c *cluster) wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s on the %s: %w", what, c.name, err)
}

// metadata is a cluster's brokers and topics.
type metadata struct {
	id        string
	brokers   []int32
	addresses []string // sorted
	topics    map[string]*topic
}

// topic is a topic of one cluster.
type topic struct {
	name       string
	id         kadm.TopicID
	leaders    []leader // by partition
	replicas   int
	operations int32    // the client's authorized operations; negative if unknown
	settings   settings // nil until they are described
	err        error

	// vacant means that it is no copy, but can become one. Invariant: occupied is then empty.
	vacant   bool
	occupied string // why not, if that was examined
}

// leader has the broker -1 if the partition is offline.
type leader struct{ broker, epoch int32 }

func (t *topic) denies(op kmsg.ACLOperation) bool {
	return t.operations > 0 && t.operations&(1<<op) == 0
}

// ClusterID returns the ID of a client's cluster.
func ClusterID(ctx context.Context, cl *kgo.Client) (string, error) {
	m, err := newCluster("cluster", cl).metadata(ctx, []string{})
	if err != nil {
		return "", err
	}
	return m.id, nil
}

// metadata describes these topics, or all if names is nil. It bypasses the client's cache, and omits unknown topics.
func (c *cluster) metadata(ctx context.Context, names []string) (*metadata, error) {
	return c.metadataFrom(ctx, c, names)
}

func (c *cluster) metadataFrom(ctx context.Context, broker kmsg.Requestor, names []string) (*metadata, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, len(names) > 0
	if names != nil {
		req.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, c.wrap("listing topics", err)
	}
	out := &metadata{id: text(resp.ClusterID), topics: map[string]*topic{}}
	for _, b := range resp.Brokers {
		out.brokers = append(out.brokers, b.NodeID)
		out.addresses = append(out.addresses, fmt.Sprint(b.Host, ":", b.Port))
	}
	slices.Sort(out.addresses)
	for _, row := range resp.Topics {
		t := &topic{name: text(row.Topic), id: row.TopicID, operations: row.AuthorizedOperations}
		t.err = c.wrap("describing the topic", kerr.ErrorForCode(row.ErrorCode))
		slices.SortFunc(row.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return cmp.Compare(a.Partition, b.Partition)
		})
		for _, p := range row.Partitions {
			t.leaders = append(t.leaders, leader{p.Leader, p.LeaderEpoch})
			t.replicas = min(cmp.Or(t.replicas, len(p.Replicas)), len(p.Replicas)) // a reassignment adds some
		}
		if !errors.Is(t.err, kerr.UnknownTopicOrPartition) {
			out.topics[t.name] = t
		}
	}
	return out, nil
}

// topic describes one topic.
func (c *cluster) topic(ctx context.Context, name string) (*topic, error) {
	m, err := c.metadata(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	if t := m.topics[name]; t != nil {
		return t, t.err
	}
	return nil, c.wrap("describing topic "+name, kerr.UnknownTopicOrPartition)
}

// supports reports whether a broker of the cluster has a version of an API.
func (c *cluster) supports(ctx context.Context, key kmsg.Key, version int16) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", "1"
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = responseError(resp.ErrorCode, nil)
	}
	if err != nil {
		return false, c.wrap("requesting API versions", err)
	}
	return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == key.Int16() && k.MaxVersion >= version
	}), nil
}

// brokerError is an error code with the broker's message, which replaces the generic description.
type brokerError struct {
	code    *kerr.Error
	message string
}

func (e brokerError) Error() string { return e.code.Message + ": " + e.message }
func (e brokerError) Unwrap() error { return e.code }

func responseError(code int16, message *string) error {
	if code != 0 && text(message) != "" {
		return brokerError{kerr.TypedErrorForCode(code), *message}
	}
	return kerr.ErrorForCode(code)
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// transient reports whether new metadata or a new connection may resolve an error.
func transient(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage) || errors.Is(err, kerr.FencedLeaderEpoch) ||
		kgo.IsRetryableBrokerErr(err) || errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) || brokerLeft(err)
}

// brokerLeft reports whether a request went to a broker that is no longer in the metadata. franz-go does not export
// that error.
func brokerLeft(err error) bool {
	return err != nil && (err.Error() == "unknown broker" || brokerLeft(errors.Unwrap(err)))
}

// retry repeats a request for up to requestTimeout while its error is transient.
func retry(ctx context.Context, request func() error) error {
	deadline := time.Now().Add(requestTimeout)
	for backoff := 10 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		if err := request(); err == nil || !transient(err) || time.Now().After(deadline) || !sleep.For(ctx, backoff) {
			return err
		}
	}
}

// parallel maps inputs to results, a few at a time.
func parallel[I, O any](inputs []I, f func(I) O) []O {
	out, slots := make([]O, len(inputs)), make(chan struct{}, workers)
	var wg sync.WaitGroup
	for i, input := range inputs {
		slots <- struct{}{}
		wg.Go(func() {
			out[i] = f(input)
			<-slots
		})
	}
	wg.Wait()
	return out
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// union returns the distinct elements of the lists, sorted.
func union[K cmp.Ordered](lists ...[]K) []K {
	out := slices.Concat(lists...)
	slices.Sort(out)
	return slices.Compact(out)
}
