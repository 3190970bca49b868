package logpair

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// regrouped reports whether two batches may differ only in their boundaries. The protocol allows a service that stores
// single events to build new batches for each fetch.
func regrouped(a, b record.Batch) bool {
	return (a.BaseOffset() != b.BaseOffset() || a.LastOffset() != b.LastOffset()) &&
		a.ProducerID()|record.MirroredProducer == b.ProducerID()|record.MirroredProducer &&
		a.ProducerEpoch() == b.ProducerEpoch() && !a.IsTransactional() && !b.IsTransactional()
}

// records compares a range record by record, and reports whether compaction has removed any from either log.
func (n *Logs) records(ctx context.Context, from, end int64) (compacted bool, _ error) {
	source := recordReader{log: n.SourceLog.Read(from, end), end: end}
	target := recordReader{log: n.TargetLog.Read(from, end), end: end}
	source.Offset, target.Offset = -1, -1
	for offset := from; ; offset++ {
		if err := cmp.Or(source.seek(ctx, offset), target.seek(ctx, offset)); err != nil {
			return false, err
		}
		offset = min(source.Offset, target.Offset)
		switch {
		case offset >= end:
			return source.log.Gaps || target.log.Gaps, nil
		case source.Offset == target.Offset:
			if source.transaction != target.transaction || !sameRecord(source.Record, target.Record) {
				return false, mismatchf("the records at offset %d differ", offset)
			}
		case offset >= max(source.log.Start, target.log.Start) && !n.Compacts():
			return false, mismatchf("only one cluster has offset %d", offset)
		}
	}
}

// recordReader is at one record of a log, markers included.
type recordReader struct {
	record.Record
	transaction transaction
	log         *clusterapi.Cursor
	batch       record.Cursor
	end         int64
}

// transaction is what decides whether consumers see a record. It is zero outside transactions.
type transaction struct {
	producerID int64
	marker     bool
}

// seek moves to the first record at or after an offset. Without one, Offset becomes at least end.
func (r *recordReader) seek(ctx context.Context, offset int64) (err error) {
	for err == nil && r.Offset < min(offset, r.end) {
		if r.batch.Left() > 0 {
			err = r.batch.Next(&r.Record)
		} else {
			err = r.nextBatch(ctx)
		}
	}
	return err
}

func (r *recordReader) nextBatch(ctx context.Context) error {
	b, err := r.log.Next(ctx)
	if b == nil {
		r.Offset = r.end
		return err
	}
	r.transaction = transaction{marker: b.IsControl()}
	if b.IsTransactional() {
		r.transaction.producerID = b.ProducerID() | record.MirroredProducer
	}
	r.batch, err = b.Cursor(&r.log.Decoder)
	return err
}

func sameRecord(a, b record.Record) bool {
	same := func(x, y []byte) bool { return (x == nil) == (y == nil) && bytes.Equal(x, y) }
	sameHeader := func(x, y record.Header) bool { return x.Key == y.Key && same(x.Value, y.Value) }
	return a.Timestamp == b.Timestamp && same(a.Key, b.Key) && same(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}
