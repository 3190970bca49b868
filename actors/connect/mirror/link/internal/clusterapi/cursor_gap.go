package clusterapi

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/extension"
	"github.com/troupe-broker/troupe/actors/record"
)

// stalled is the retriable error for a fetch that returned no batch below the high watermark.
func stalled(highWatermark int64) error {
	return BrokerError{kerr.OffsetNotAvailable, fmt.Sprintf("the broker returns no records, although its high "+
		"watermark is %d; check its tiered storage and repeat the command", highWatermark)}
}

// ProvesGap reports whether the log is known to have no batch from an offset up to end, exclusive. An empty fetch
// alone does not show that: a broker also returns one while it downloads from tiered storage.
func (l *Log) ProvesGap(ctx context.Context, from, end int64) bool {
	req := NewFetch(0, 1) // read_uncommitted, because the next batch can be in an open transaction
	req.Add(l, from, 1)
	partitions, err := req.Send(ctx, l.Cluster, l.Leader().Broker)
	p := partitions[l.Key()]
	if err != nil || p == nil || p.ErrorCode != 0 || p.HighWatermark < end {
		return false
	}
	if len(p.RecordBatches) > 0 {
		_, err := record.Peek(p.RecordBatches)
		return err == nil && record.Batch(p.RecordBatches).BaseOffset() >= end
	}
	if !l.canLoseLastBatch(ctx) {
		return false
	}
	span := batches.Span{Topic: l.Topic.Name, Partition: l.Partition, From: from, To: p.HighWatermark}
	withheld, err := span.Withheld(ctx, l.Cluster.Broker(int(l.Leader().Broker)))
	return err == nil && !withheld
}

// canLoseLastBatch reports whether the log is local and can end without a batch. Older releases of Kafka remove the
// last batch in compaction; troupe keeps it. Source: Cleaner.cleanInto.
func (l *Log) canLoseLastBatch(ctx context.Context) bool {
	t := &Topic{}
	err := l.Cluster.Describe(ctx, map[string]*Topic{l.Topic.Name: t})
	if err != nil || t.Err != nil || !t.Compacts() || t.Settings.Tiered() {
		return false
	}
	troupe, err := extension.Supported(ctx, l.Cluster.Client)
	return err == nil && !troupe
}
