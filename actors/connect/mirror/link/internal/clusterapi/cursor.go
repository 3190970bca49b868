package clusterapi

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

// Cursor reads the batches of a partition in order. It skips what retention deletes meanwhile. Only offsets end
// it: if the broker returns no batch for RequestTimeout, it fails.
type Cursor struct {
	Log
	offset, end int64 // end is exclusive
	committed   bool  // skip markers and aborted batches; end must be stable
	FetchBytes  int32

	Start   int64 // the highest log start offset seen
	Gaps    bool  // compaction has removed records from what was read
	buffer  []byte
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
	Decoder record.Decoder
}

func (l Log) Read(from, end int64) *Cursor {
	return &Cursor{Log: l, offset: from, end: end, FetchBytes: cursorBytes}
}

func (l Log) ReadCommitted(from, end int64) *Cursor {
	c := l.Read(from, end)
	c.committed = true
	return c
}

// Next returns nil at the end. The first batch can begin before the cursor's offset.
func (c *Cursor) Next(ctx context.Context) (record.Batch, error) {
	for c.offset < c.end {
		size, err := record.Peek(c.buffer)
		if errors.Is(err, record.ErrShort) {
			if err = c.OnLeader(ctx, func(broker int32) error { return c.fill(ctx, broker) }); err == nil {
				continue
			}
		} else if err == nil {
			err = record.Batch(c.buffer[:size]).Verify()
		}
		if err != nil {
			return nil, c.Cluster.Wrap(fmt.Sprintf("reading offset %d", c.offset), err)
		}
		b := record.Batch(c.buffer[:size])
		c.Gaps = c.Gaps || b.BaseOffset() > c.offset || !Complete(b)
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

// Complete reports whether compaction has left all records of a batch.
func Complete(b record.Batch) bool { return b.NumRecords() == b.LastOffsetDelta()+1 }

func (c *Cursor) fill(ctx context.Context, broker int32) error {
	req := NewFetch(FetchWait, c.FetchBytes)
	if c.committed {
		req.IsolationLevel = 1
	}
	req.Add(&c.Log, c.offset, c.FetchBytes)
	partitions, err := req.Send(ctx, c.Cluster, broker)
	p := partitions[c.Key()]
	if err != nil || p == nil {
		return err
	}
	if err = kerr.ErrorForCode(p.ErrorCode); errors.Is(err, kerr.OffsetOutOfRange) {
		if b := c.Cluster.Bounds(ctx, []*Topic{c.Topic})[c.Key()]; b.Err == nil && b.Start > c.offset {
			c.Start, c.offset = b.Start, b.Start
			return nil
		}
	}
	if err != nil {
		return err
	}
	c.buffer, c.aborted, c.Start = p.RecordBatches, p.AbortedTransactions, max(c.Start, p.LogStartOffset)
	if _, err := record.Peek(c.buffer); !errors.Is(err, record.ErrShort) {
		return nil
	}
	if p.HighWatermark < c.end || c.committed && p.LastStableOffset < c.end { // a new leader that has not caught up
		return kerr.OffsetNotAvailable
	}
	if !c.ProvesGap(ctx, c.offset, c.end) {
		return stalled(p.HighWatermark)
	}
	c.offset, c.Gaps = c.end, true
	return nil
}

// visible applies read_committed. Source: CompletedFetch.nextFetchedRecord.
func (c *Cursor) visible(b record.Batch) bool {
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

// Each passes the remaining records to f, without markers. They are valid until f returns.
func (c *Cursor) Each(ctx context.Context, f func(record.Record) error) error {
	for from := c.offset; ; {
		b, err := c.Next(ctx)
		if b == nil {
			return err
		}
		if b.IsControl() {
			continue
		}
		err = b.Each(&c.Decoder, func(r record.Record) error {
			if r.Offset < max(from, c.Start) || r.Offset >= c.end {
				return nil
			}
			return f(r)
		})
		if err != nil {
			return err
		}
	}
}

// Count counts the remaining records.
func (c *Cursor) Count(ctx context.Context) (count int64, _ error) {
	err := c.Each(ctx, func(record.Record) error {
		count++
		return nil
	})
	return count, err
}

// BytesPerOffset measures about one fetch.
func (c *Cursor) BytesPerOffset(ctx context.Context) (float64, error) {
	first, size := c.offset, 0
	for size < cursorBytes/2 {
		b, err := c.Next(ctx)
		if err != nil {
			return 0, err
		} else if b == nil {
			break
		}
		first = min(first, b.BaseOffset())
		size += len(b)
	}
	return float64(size) / float64(max(1, c.offset-first)), nil
}
