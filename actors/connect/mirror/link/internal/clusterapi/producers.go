package clusterapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// Producers returns the recent producers of all online partitions, and an error if that is not all of them.
func (c *Cluster) Producers(ctx context.Context, topics []*Topic) (out []kadm.DescribedProducer, _ error) {
	set := kadm.TopicsSet{}
	var offline error
	for _, t := range topics {
		for p, at := range t.Leaders {
			if at.Broker >= 0 {
				set.Add(t.Name, int32(p))
			} else {
				offline = fmt.Errorf("partition %d of topic %s is offline", p, t.Name)
			}
		}
	}
	if ok, err := c.supports(ctx, kmsg.DescribeProducers, 0); !ok || len(set) == 0 {
		return nil, cmp.Or(err, offline)
	}
	described, err := c.Admin.DescribeProducers(ctx, set)
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	described.EachProducer(func(p kadm.DescribedProducer) { out = append(out, p) })
	return out, c.Wrap("describing producers", cmp.Or(err, offline))
}

// Outputs finds the topics that applications write, among the given ones: the internal topics of Kafka Streams, and
// those written under a transactional ID that begins with the group ID. The longest matching group ID wins.
func (c *Cluster) Outputs(ctx context.Context, applications []string, topics []*Topic) (out []string, _ error) {
	if len(applications) == 0 {
		return nil, nil
	}
	groups, err := c.Groups(ctx, applications, func(string) bool { return false })
	if err != nil {
		return nil, err
	}
	belongs := func(name string) bool {
		for groups[name] == nil && strings.ContainsAny(name, "-._:") {
			name = name[:strings.LastIndexAny(name, "-._:")]
		}
		return slices.Contains(applications, name)
	}
	for _, t := range topics {
		if streamsInternal(t.Name) && belongs(t.Name) {
			out = append(out, t.Name)
		}
	}
	if ok, err := c.supports(ctx, kmsg.ListTransactions, 0); !ok {
		return out, err
	}
	transactions, err := c.Admin.ListTransactions(ctx, nil, nil)
	ids := map[int64]bool{}
	for _, t := range transactions {
		if belongs(t.TxnID) {
			ids[t.ProducerID] = true
		}
	}
	if err != nil || len(ids) == 0 {
		return out, c.Wrap("listing transactions", err)
	}
	producers, err := c.Producers(ctx, topics)
	for _, p := range producers {
		if ids[p.ProducerID] {
			out = append(out, p.Topic)
		}
	}
	return collect.Union(out), err
}

// streamsInternal follows StreamsResetter.matchesInternalTopicFormat.
func streamsInternal(name string) bool {
	return strings.HasSuffix(name, "-changelog") || strings.HasSuffix(name, "-repartition") ||
		strings.HasSuffix(name, "-topic") && strings.Contains(strings.ToLower(name), "-subscription-re")
}
