package link

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/record"
)

// ReadTopic passes the records of a topic to each, from the offsets in next up to the current high watermarks, and
// advances next. A record is valid until each returns. A missing topic is empty.
func ReadTopic(ctx context.Context, cl *kgo.Client, name string, next map[int32]int64, each func(record.Record)) error {
	c := newCluster("cluster", cl)
	t, err := c.topic(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		clear(next)
		return nil
	} else if err != nil {
		return err
	}
	for p, b := range c.bounds(ctx, []*topic{t}) {
		if b.err != nil {
			return b.err
		}
		from := next[p.Partition]
		if from < b.start || from > b.end {
			from = b.start
		}
		err := log{c, t, p.Partition}.read(from, b.end).each(ctx, func(r record.Record) error {
			each(r)
			next[p.Partition] = r.Offset + 1
			return nil
		})
		if err != nil {
			return err
		}
		next[p.Partition] = b.end
	}
	return nil
}

// CountRecords counts the committed records in a range of offsets, which must be below the last stable offset.
func CountRecords(ctx context.Context, cl *kgo.Client, p Partition, in record.OffsetRange) (count int64, _ error) {
	l, err := openLog(ctx, cl, p)
	if err != nil {
		return 0, err
	}
	return l.readCommitted(in.First, in.Last+1).count(ctx)
}

// count counts the remaining records.
func (c *cursor) count(ctx context.Context) (count int64, _ error) {
	err := c.each(ctx, func(record.Record) error {
		count++
		return nil
	})
	return count, err
}

// EstimateBytes extrapolates the size of a range of offsets from samples of its batches.
func EstimateBytes(ctx context.Context, cl *kgo.Client, p Partition, in record.OffsetRange) (total int64, _ error) {
	const samples = 4
	l, err := openLog(ctx, cl, p)
	if err != nil {
		return 0, err
	}
	step := (in.Last-in.First)/samples + 1
	for from := in.First; from <= in.Last; from += step {
		end := min(from+step, in.Last+1)
		density, err := l.read(from, end).bytesPerOffset(ctx)
		if err != nil {
			return 0, err
		}
		total += int64(density * float64(end-from))
	}
	return total, nil
}

// bytesPerOffset measures about one fetch.
func (c *cursor) bytesPerOffset(ctx context.Context) (float64, error) {
	first, size := c.offset, 0
	for size < cursorBytes/2 {
		b, err := c.next(ctx)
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

func openLog(ctx context.Context, cl *kgo.Client, p Partition) (log, error) {
	c := newCluster("cluster", cl)
	t, err := c.topic(ctx, p.Topic)
	if err == nil && (p.Partition < 0 || int(p.Partition) >= len(t.leaders)) {
		err = kerr.UnknownTopicOrPartition
	}
	return log{c, t, p.Partition}, err
}
