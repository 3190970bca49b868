package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/record"
)

// origins are all topics at the target, to what record.MirrorSource says of them: "" of those that are no copies.
func (f *flow) origins(ctx context.Context, target cluster) (map[string]string, error) {
	topics, err := partitionsOf(ctx, target)
	if err != nil {
		return nil, f.away(atTarget, "listing topics", err)
	}
	settings, err := describe(ctx, target, slices.Collect(maps.Keys(topics)))
	if err != nil {
		return nil, f.away(atTarget, "describing topic configs", err)
	}
	out := map[string]string{}
	for name, of := range settings {
		out[name] = setting(of, record.MirrorSource)
	}
	return out, nil
}

// copies are those of them that take the log of one at the source, and no other records.
func (f *flow) copies(origins map[string]string) map[string]string {
	out := maps.Clone(origins)
	maps.DeleteFunc(out, func(_, origin string) bool { return !strings.HasPrefix(origin, f.source+"/") })
	return out
}

// exactPositions says of each partition of copies how far it is, whether the source answers or not.
func (f *flow) exactPositions(ctx context.Context, target cluster) (map[connect.Partition]position, error) {
	origins, err := f.origins(ctx, target)
	copies := f.copies(origins)
	if err != nil || len(copies) == 0 {
		return map[connect.Partition]position{}, err
	}
	ends, err := target.ListEndOffsets(ctx, slices.Collect(maps.Keys(copies))...)
	if err != nil {
		return nil, f.away(atTarget, "listing end offsets", err)
	}
	out := map[connect.Partition]position{}
	ends.Each(func(o kadm.ListedOffset) {
		parts := strings.SplitN(copies[o.Topic], "/", 3)
		at := position{offset: o.Offset - 1, epoch: -1}
		if len(parts) == 3 {
			at.topic = parts[2]
		}
		if o.Err == nil {
			out[connect.Partition{Topic: parts[1], Partition: o.Partition}] = at
		}
	})
	topics, err := target.ListTopics(ctx, slices.Collect(maps.Keys(copies))...)
	if err != nil {
		return nil, f.away(atTarget, "listing topics", err)
	}
	return out, f.addGaps(ctx, topics, out)
}

// Promote makes copies that keep offsets topics like others: they take what producers write from now on, and nothing from the source. Transactions that were open
// there end here as if their producers had died: nobody else will end them. After a failure it can be called again.
func (l Login) Promote(ctx context.Context, config connect.Config) error {
	f, p, err := l.both(sourceSettings.Filled(config))
	if err != nil {
		return err
	}
	defer p.close()
	if !f.keeps() {
		return nil
	}
	origins, err := f.origins(ctx, p.target)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(f.copies(origins)))
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: record.MirrorSource, Op: kmsg.IncrementalAlterConfigOpDelete}}})
	}
	if len(names) > 0 {
		if err := f.alter(ctx, p.target, req, "refused to promote topics", "fix the cause and promote again"); err != nil {
			return err
		}
	}
	for name, origin := range origins { // a promotion before may have got no further than here
		if alias, topic, _ := f.policy.Upstream(name); origin == "" && alias == f.source && f.takes(topic) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return f.endTransactions(ctx, p.target, names)
}

// endTransactions aborts what producers of the source have open in topics. Those of the target may have begun by now.
func (f *flow) endTransactions(ctx context.Context, target cluster, topics []string) error {
	set := kadm.TopicsSet{}
	for _, t := range topics {
		set.Add(t)
	}
	producers, err := target.DescribeProducers(ctx, set)
	if err != nil {
		return f.away(atTarget, "looking for open transactions", err)
	}
	producers.EachPartition(func(d kadm.DescribedProducersPartition) {
		if d.Err != nil {
			err = errors.Join(err, fmt.Errorf("topic %s, partition %d: cannot list open transactions: %w; fix the cause and promote again", d.Topic, d.Partition, d.Err))
		}
	})
	producers.EachProducer(func(d kadm.DescribedProducer) {
		if d.CurrentTxnStartOffset < 0 || d.ProducerID&record.MirroredProducer == 0 {
			return
		}
		if bad := abort(ctx, target, d); bad != nil {
			err = errors.Join(err, fmt.Errorf("topic %s, partition %d: cannot end the transaction of producer %d: %w; you can also end it with 'troupe txn'", d.Topic, d.Partition, d.ProducerID, bad))
		}
	})
	return err
}

// promotedWait is for how long the leader of a partition may not have heard that it is no copy any more.
const promotedWait = 5 * time.Second

// abort ends the transaction of one producer in one partition.
func abort(ctx context.Context, target cluster, d kadm.DescribedProducer) error {
	of := kadm.TopicsSet{}
	of.Add(d.Topic, d.Partition)
	for began := time.Now(); ; pause(ctx, promotedWait/100) {
		done, err := target.WriteTxnMarkers(ctx, kadm.TxnMarkers{ProducerID: d.ProducerID, ProducerEpoch: d.ProducerEpoch, CoordinatorEpoch: max(0, d.CoordinatorEpoch), Topics: of})
		done.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { err = errors.Join(err, p.Err) })
		if !errors.Is(err, kerr.PolicyViolation) || time.Since(began) > promotedWait {
			return err
		}
	}
}
