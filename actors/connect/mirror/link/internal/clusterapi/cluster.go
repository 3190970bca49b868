// Package clusterapi reads and changes one cluster through the Kafka API: topics, logs, settings, groups, ACLs and
// quotas. It knows nothing of the other cluster, and does not decide what to change.
package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// RequestTimeout bounds a write on a broker, and the retries of one request.
	RequestTimeout = 30 * time.Second
	// LeaderWait bounds the wait for a leader that may be down.
	LeaderWait = 10 * time.Second
	// ResourcesPerRequest bounds the topics, groups or ACLs in one admin request.
	ResourcesPerRequest = 500
)

// Partition is a partition of a topic.
type Partition struct {
	Topic     string
	Partition int32
}

// Cluster is a client of one side.
type Cluster struct {
	*kgo.Client
	Admin *kadm.Client
	Name  string // source or target, for errors
	cache brokerCache
}

func New(name string, cl *kgo.Client) *Cluster {
	return &Cluster{Client: cl, Admin: kadm.NewClient(cl), Name: name}
}

// Wrap says which cluster failed to do what. It returns nil if err is nil.
func (c *Cluster) Wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s on the %s: %w", what, c.Name, err)
}

// Metadata is a cluster's brokers and topics.
type Metadata struct {
	ID        string
	Brokers   []int32
	Addresses []string // sorted
	Topics    map[string]*Topic
}

// Topic is a topic of one cluster.
type Topic struct {
	Name       string
	ID         kadm.TopicID
	Leaders    []Leader // by partition
	Replicas   int
	operations int32    // the client's authorized operations; negative if unknown
	Settings   Settings // nil until they are described
	Err        error

	// Vacant means that it is no copy, but can become one. Invariant: occupied is then empty.
	Vacant   bool
	Occupied string // why not, if that was examined
}

// Leader has the broker -1 if the partition is offline.
type Leader struct{ Broker, epoch int32 }

func (t *Topic) Denies(op kmsg.ACLOperation) bool {
	return t.operations > 0 && t.operations&(1<<op) == 0
}

// Metadata describes these topics, or all if names is nil. It bypasses the client's cache, and omits unknown topics.
func (c *Cluster) Metadata(ctx context.Context, names []string) (*Metadata, error) {
	return c.MetadataFrom(ctx, c, names)
}

func (c *Cluster) MetadataFrom(ctx context.Context, broker kmsg.Requestor, names []string) (*Metadata, error) {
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
		return nil, c.Wrap("listing topics", err)
	}
	out := &Metadata{ID: Text(resp.ClusterID), Topics: map[string]*Topic{}}
	for _, b := range resp.Brokers {
		out.Brokers = append(out.Brokers, b.NodeID)
		out.Addresses = append(out.Addresses, fmt.Sprint(b.Host, ":", b.Port))
	}
	slices.Sort(out.Addresses)
	for _, row := range resp.Topics {
		t := &Topic{Name: Text(row.Topic), ID: row.TopicID, operations: row.AuthorizedOperations}
		t.Err = c.Wrap("describing the topic", kerr.ErrorForCode(row.ErrorCode))
		slices.SortFunc(row.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return cmp.Compare(a.Partition, b.Partition)
		})
		for _, p := range row.Partitions {
			t.Leaders = append(t.Leaders, Leader{p.Leader, p.LeaderEpoch})
			t.Replicas = min(cmp.Or(t.Replicas, len(p.Replicas)), len(p.Replicas)) // a reassignment adds some
		}
		if !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			out.Topics[t.Name] = t
		}
	}
	return out, nil
}

// Topic describes one topic.
func (c *Cluster) Topic(ctx context.Context, name string) (*Topic, error) {
	m, err := c.Metadata(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	if t := m.Topics[name]; t != nil {
		return t, t.Err
	}
	return nil, c.Wrap("describing topic "+name, kerr.UnknownTopicOrPartition)
}

// supports reports whether a broker of the cluster has a version of an API.
func (c *Cluster) supports(ctx context.Context, key kmsg.Key, version int16) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", "1"
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = ResponseError(resp.ErrorCode, nil)
	}
	if err != nil {
		return false, c.Wrap("requesting API versions", err)
	}
	return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == key.Int16() && k.MaxVersion >= version
	}), nil
}

func Text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (t *Topic) Compacts() bool {
	return strings.Contains(t.Settings.Value("cleanup.policy"), "compact")
}

func (t *Topic) Deletes() bool { return strings.Contains(t.Settings.Value("cleanup.policy"), "delete") }
