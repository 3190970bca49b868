package link

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/record"
)

// stalled is the retriable error for a fetch that returned no batch below the high watermark.
func stalled(highWatermark int64) error {
	return brokerError{kerr.OffsetNotAvailable, fmt.Sprintf("the broker returns no records, although its high "+
		"watermark is %d; check its tiered storage and repeat the command", highWatermark)}
}

// provesGap reports whether the log is known to have no batch from an offset up to end, exclusive. An empty fetch
// alone does not show that: a broker also returns one while it downloads from tiered storage.
func (l *log) provesGap(ctx context.Context, from, end int64) bool {
	req := newFetch(0, 1) // read_uncommitted, because the next batch can be in an open transaction
	req.add(l, from, 1)
	partitions, err := req.send(ctx, l.cluster, l.leader().broker)
	p := partitions[l.key()]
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
	span := batches.Span{Topic: l.topic.name, Partition: l.partition, From: from, To: p.HighWatermark}
	withheld, err := span.Withheld(ctx, l.cluster.Broker(int(l.leader().broker)))
	return err == nil && !withheld
}

// canLoseLastBatch reports whether the log is local and can end without a batch. Older releases of Kafka remove the
// last batch in compaction; troupe keeps it. Source: Cleaner.cleanInto.
func (l *log) canLoseLastBatch(ctx context.Context) bool {
	t := &topic{}
	err := l.cluster.describe(ctx, map[string]*topic{l.topic.name: t})
	if err != nil || t.err != nil || !t.compacts() || t.settings.tiered() {
		return false
	}
	troupe, err := extSupported(ctx, l.cluster.Client)
	return err == nil && !troupe
}
