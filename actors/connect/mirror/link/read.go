package link

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// ReadTopic passes the records of a topic to each, from the offsets in next up to the current high watermarks, and
// advances next. A record is valid until each returns. A missing topic is empty.
func ReadTopic(ctx context.Context, cl *kgo.Client, name string, next map[int32]int64, each func(record.Record)) error {
	c := clusterapi.New("cluster", cl)
	t, err := c.Topic(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		clear(next)
		return nil
	} else if err != nil {
		return err
	}
	for p, b := range c.Bounds(ctx, []*clusterapi.Topic{t}) {
		if b.Err != nil {
			return b.Err
		}
		from := next[p.Partition]
		if from < b.Start || from > b.End {
			from = b.Start
		}
		log := clusterapi.Log{Cluster: c, Topic: t, Partition: p.Partition}
		err := log.Read(from, b.End).Each(ctx, func(r record.Record) error {
			each(r)
			next[p.Partition] = r.Offset + 1
			return nil
		})
		if err != nil {
			return err
		}
		next[p.Partition] = b.End
	}
	return nil
}

// CountRecords counts the committed records in a range of offsets, which must be below the last stable offset.
func CountRecords(ctx context.Context, cl *kgo.Client, p Partition, in record.OffsetRange) (count int64, _ error) {
	l, err := clusterapi.OpenLog(ctx, cl, p)
	if err != nil {
		return 0, err
	}
	return l.ReadCommitted(in.First, in.Last+1).Count(ctx)
}

// EstimateBytes extrapolates the size of a range of offsets from samples of its batches.
func EstimateBytes(ctx context.Context, cl *kgo.Client, p Partition, in record.OffsetRange) (total int64, _ error) {
	const samples = 4
	l, err := clusterapi.OpenLog(ctx, cl, p)
	if err != nil {
		return 0, err
	}
	step := (in.Last-in.First)/samples + 1
	for from := in.First; from <= in.Last; from += step {
		end := min(from+step, in.Last+1)
		density, err := l.Read(from, end).BytesPerOffset(ctx)
		if err != nil {
			return 0, err
		}
		total += int64(density * float64(end-from))
	}
	return total, nil
}

// ClusterID returns the ID of a client's cluster.
func ClusterID(ctx context.Context, cl *kgo.Client) (string, error) {
	m, err := clusterapi.New("cluster", cl).Metadata(ctx, []string{})
	if err != nil {
		return "", err
	}
	return m.ID, nil
}
