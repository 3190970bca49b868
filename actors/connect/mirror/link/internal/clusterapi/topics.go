package clusterapi

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// partitionsPerRequest keeps a CreateTopics request well below the controller's limit.
const partitionsPerRequest = 2000

// Draft is a topic to create. After a request, result has the settings that it has or would have.
type Draft struct {
	Name       string
	Partitions int
	Replicas   int16
	Settings   map[string]*string
	Result     Settings
	Err        error
}

// Grow adds partitions, and updates t.
func (c *Cluster) Grow(ctx context.Context, t *Topic, partitions int) error {
	results, err := c.Admin.UpdatePartitions(ctx, partitions, t.Name)
	if err = errors.Join(err, results.Error()); err != nil && !errors.Is(err, kerr.InvalidPartitions) {
		return c.Wrap("adding partitions", err)
	}
	grown, err := c.Await(ctx, map[string]int{t.Name: partitions})
	if err == nil {
		t.Leaders = grown[t.Name].Leaders
	}
	return err
}

// Await waits until every broker lists the topics with at least so many partitions, and describes them.
func (c *Cluster) Await(ctx context.Context, partitions map[string]int) (out map[string]*Topic, _ error) {
	err := Retry(ctx, func() error {
		all, err := c.Metadata(ctx, []string{})
		if err != nil {
			return err
		}
		for _, broker := range all.Brokers {
			m, err := c.MetadataFrom(ctx, c.Broker(int(broker)), collect.SortedKeys(partitions))
			if err != nil {
				return err
			}
			for name, n := range partitions {
				if t := m.Topics[name]; t == nil || len(t.Leaders) < n {
					return c.Wrap("waiting for topic "+name, kerr.UnknownTopicOrPartition)
				}
			}
			out = m.Topics
		}
		return c.Describe(ctx, out)
	})
	return out, err
}

// Create creates or validates topics, and sets the result or error of each.
func (c *Cluster) Create(ctx context.Context, drafts []*Draft, validateOnly bool) error {
	for len(drafts) > 0 {
		req, sent := kmsg.NewPtrCreateTopicsRequest(), map[string]*Draft{}
		req.TimeoutMillis, req.ValidateOnly = int32(RequestTimeout.Milliseconds()), validateOnly
		for n := 0; len(drafts) > 0 && len(sent) < ResourcesPerRequest; drafts = drafts[1:] {
			d := drafts[0]
			n += d.Partitions
			if n > partitionsPerRequest && len(sent) > 0 {
				break
			}
			t := kmsg.CreateTopicsRequestTopic{Topic: d.Name, NumPartitions: int32(d.Partitions)}
			t.ReplicationFactor = d.Replicas
			for key, value := range d.Settings {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
			}
			req.Topics, sent[d.Name] = append(req.Topics, t), d
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return c.Wrap("creating topics", err)
		}
		for _, t := range resp.Topics {
			d := cmp.Or(sent[t.Topic], &Draft{})
			d.Result, d.Err = nil, ResponseError(t.ErrorCode, t.ErrorMessage)
			if d.Err == nil && t.ReplicationFactor > 0 { // from version 5
				d.Replicas = t.ReplicationFactor
			}
			for _, s := range t.Configs {
				d.Result = append(d.Result, newSetting(s.Name, s.Value, kmsg.ConfigSource(s.Source)))
			}
		}
	}
	return nil
}
