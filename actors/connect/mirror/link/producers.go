package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// producers returns the recent producers of all online partitions, and an error if that is not all of them.
func (c *cluster) producers(ctx context.Context, topics []*topic) (out []kadm.DescribedProducer, _ error) {
	set := kadm.TopicsSet{}
	var offline error
	for _, t := range topics {
		for p, at := range t.leaders {
			if at.broker >= 0 {
				set.Add(t.name, int32(p))
			} else {
				offline = fmt.Errorf("partition %d of topic %s is offline", p, t.name)
			}
		}
	}
	if ok, err := c.supports(ctx, kmsg.DescribeProducers, 0); !ok || len(set) == 0 {
		return nil, cmp.Or(err, offline)
	}
	described, err := c.admin.DescribeProducers(ctx, set)
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	described.EachProducer(func(p kadm.DescribedProducer) { out = append(out, p) })
	return out, c.wrap("describing producers", cmp.Or(err, offline))
}

// Reserve makes the target issue producer IDs that the source does not. Cutover does so too, but an early call also
// covers the producers that start on the target before that.
func (l *Link) Reserve(ctx context.Context) error {
	m, err := l.source.metadata(ctx, nil)
	if err != nil {
		return err
	}
	var topics []*topic
	for _, t := range m.topics {
		if !Internal(t.name) {
			topics = append(topics, t)
		}
	}
	producers, _ := l.source.producers(ctx, topics) // any recent ID shows the source's range
	return l.reserve(ctx, producers)
}

func (l *Link) reserve(ctx context.Context, producers []kadm.DescribedProducer) error {
	var highest int64
	for _, p := range producers {
		if id := p.ProducerID &^ record.MirroredProducer; id < 1<<53 { // higher ones are random, and do not collide
			highest = max(highest, id)
		}
	}
	return ReserveProducerIDs(ctx, l.Target, highest)
}

// abortMirrored aborts the source's open transactions in promoted topics, which nothing else would end.
func (c *cluster) abortMirrored(ctx context.Context, topics []*topic) (out Items, _ error) {
	producers, err := c.producers(ctx, topics)
	for _, p := range producers {
		if p.CurrentTxnStartOffset < 0 || p.ProducerID&record.MirroredProducer == 0 {
			continue
		}
		marker := kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
			CoordinatorEpoch: max(0, p.CoordinatorEpoch), Topics: kadm.TopicsSet{p.Topic: {p.Partition: {}}}}
		results, failure := c.admin.WriteTxnMarkers(ctx, marker)
		results.EachPartition(func(r kadm.TxnMarkersPartitionResponse) { failure = cmp.Or(failure, r.Err) })
		err = cmp.Or(err, c.wrap("aborting a transaction in topic "+p.Topic, failure))
		if failure == nil {
			out = append(out, item(KindRecords, p.Topic).with(Changed,
				"partition %d: aborted the transaction that was open since offset %d", p.Partition,
				p.CurrentTxnStartOffset))
		}
	}
	return out, err
}

// application is the record of a group that was cut over by name.
type application struct {
	Topics []string `json:"topics"` // those that moved with it
}

// outputs finds the topics that applications write, among the given ones: the internal topics of Kafka Streams, and
// those written under a transactional ID that begins with the group ID. The longest matching group ID wins.
func (c *cluster) outputs(ctx context.Context, applications []string, topics []*topic) (out []string, _ error) {
	if len(applications) == 0 {
		return nil, nil
	}
	groups, err := c.groups(ctx, applications, func(string) bool { return false })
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
		if streamsInternal(t.name) && belongs(t.name) {
			out = append(out, t.name)
		}
	}
	if ok, err := c.supports(ctx, kmsg.ListTransactions, 0); !ok {
		return out, err
	}
	transactions, err := c.admin.ListTransactions(ctx, nil, nil)
	ids := map[int64]bool{}
	for _, t := range transactions {
		if belongs(t.TxnID) {
			ids[t.ProducerID] = true
		}
	}
	if err != nil || len(ids) == 0 {
		return out, c.wrap("listing transactions", err)
	}
	producers, err := c.producers(ctx, topics)
	for _, p := range producers {
		if ids[p.ProducerID] {
			out = append(out, p.Topic)
		}
	}
	return union(out), err
}

// streamsInternal follows StreamsResetter.matchesInternalTopicFormat.
func streamsInternal(name string) bool {
	return strings.HasSuffix(name, "-changelog") || strings.HasSuffix(name, "-repartition") ||
		strings.HasSuffix(name, "-topic") && strings.Contains(strings.ToLower(name), "-subscription-re")
}
