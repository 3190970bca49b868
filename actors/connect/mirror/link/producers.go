package link

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// Reserve makes the target issue producer IDs that the source does not. Cutover does so too, but an early call also
// covers the producers that start on the target before that.
func (l *Link) Reserve(ctx context.Context) error {
	m, err := l.source.Metadata(ctx, nil)
	if err != nil {
		return err
	}
	var topics []*clusterapi.Topic
	for _, t := range m.Topics {
		if !Internal(t.Name) {
			topics = append(topics, t)
		}
	}
	producers, _ := l.source.Producers(ctx, topics) // any recent ID shows the source's range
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
func abortMirrored(ctx context.Context, c *clusterapi.Cluster, topics []*clusterapi.Topic) (out Items, _ error) {
	producers, err := c.Producers(ctx, topics)
	for _, p := range producers {
		if p.CurrentTxnStartOffset < 0 || p.ProducerID&record.MirroredProducer == 0 {
			continue
		}
		marker := kadm.TxnMarkers{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
			CoordinatorEpoch: max(0, p.CoordinatorEpoch), Topics: kadm.TopicsSet{p.Topic: {p.Partition: {}}}}
		results, failure := c.Admin.WriteTxnMarkers(ctx, marker)
		results.EachPartition(func(r kadm.TxnMarkersPartitionResponse) { failure = cmp.Or(failure, r.Err) })
		err = cmp.Or(err, c.Wrap("aborting a transaction in topic "+p.Topic, failure))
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
