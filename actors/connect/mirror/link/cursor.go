package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// cursorBytes is the size of one fetch of a cursor. The first batch may exceed it.
const cursorBytes = 1 << 20

// cursor reads the batches of a partition in order. It skips what retention deletes meanwhile. Only offsets end
// it: if the broker returns no batch for requestTimeout, it fails.
type cursor struct {
	log
	offset, end int64 // end is exclusive
	committed   bool  // skip markers and aborted batches; end must be stable
	fetchBytes  int32

	start   int64 // the highest log start offset seen
	gaps    bool  // compaction has removed records from what was read
	buffer  []byte
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
	decoder record.Decoder
}

func (l log) read(from, end int64) *cursor {
	return &cursor{log: l, offset: from, end: end, fetchBytes: cursorBytes}
}

func (l log) readCommitted(from, end int64) *cursor {
	c := l.read(from, end)
	c.committed = true
	return c
}

// next returns nil at the end. The first batch can begin before the cursor's offset.
func (c *cursor) next(ctx context.Context) (record.Batch, error) {
	for c.offset < c.end {
		size, err := record.Peek(c.buffer)
		if errors.Is(err, record.ErrShort) {
			if err = c.onLeader(ctx, func(broker int32) error { return c.fill(ctx, broker) }); err == nil {
				continue
			}
		} else if err == nil {
			err = record.Batch(c.buffer[:size]).Verify()
		}
		if err != nil {
			return nil, c.cluster.wrap(fmt.Sprintf("reading offset %d", c.offset), err)
		}
		b := record.Batch(c.buffer[:size])
		c.gaps = c.gaps || b.BaseOffset() > c.offset || !complete(b)
		if b.BaseOffset() >= c.end {
			c.offset = c.end
			break
		}
		c.buffer, c.offset = c.buffer[size:], max(c.offset, b.NextOffset())
		if !c.committed || c.visible(b) {
			return b, nil
		}
	}
	return nil, nil
}

// complete reports whether compaction has left all records of a batch.
func complete(b record.Batch) bool { return b.NumRecords() == b.LastOffsetDelta()+1 }

func (c *cursor) fill(ctx context.Context, broker int32) error {
	req := newFetch(fetchWait, c.fetchBytes)
	if c.committed {
		req.IsolationLevel = 1
	}
	req.add(&c.log, c.offset, c.fetchBytes)
	partitions, err := req.send(ctx, c.cluster, broker)
	p := partitions[c.key()]
	if err != nil || p == nil {
		return err
	}
	if err = kerr.ErrorForCode(p.ErrorCode); errors.Is(err, kerr.OffsetOutOfRange) {
		if b := c.cluster.bounds(ctx, []*topic{c.topic})[c.key()]; b.err == nil && b.start > c.offset {
			c.start, c.offset = b.start, b.start
			return nil
		}
	}
	if err != nil {
		return err
	}
	c.buffer, c.aborted, c.start = p.RecordBatches, p.AbortedTransactions, max(c.start, p.LogStartOffset)
	if _, err := record.Peek(c.buffer); !errors.Is(err, record.ErrShort) {
		return nil
	}
	if p.HighWatermark < c.end || c.committed && p.LastStableOffset < c.end { // a new leader that has not caught up
		return kerr.OffsetNotAvailable
	}
	if !c.provesGap(ctx, c.offset, c.end) {
		return stalled(p.HighWatermark)
	}
	c.offset, c.gaps = c.end, true
	return nil
}

// visible applies read_committed. Source: CompletedFetch.nextFetchedRecord.
func (c *cursor) visible(b record.Batch) bool {
	covers := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.LastOffset()
	}
	if b.IsControl() {
		if commit, _, ok := b.Marker(); ok && !commit {
			c.aborted = slices.DeleteFunc(c.aborted, covers)
		}
		return false
	}
	return b.NumRecords() > 0 && (!b.IsTransactional() || !slices.ContainsFunc(c.aborted, covers))
}

// each passes the remaining records to f, without markers. They are valid until f returns.
func (c *cursor) each(ctx context.Context, f func(record.Record) error) error {
	for from := c.offset; ; {
		b, err := c.next(ctx)
		if b == nil {
			return err
		}
		if b.IsControl() {
			continue
		}
		err = b.Each(&c.decoder, func(r record.Record) error {
			if r.Offset < max(from, c.start) || r.Offset >= c.end {
				return nil
			}
			return f(r)
		})
		if err != nil {
			return err
		}
	}
}
