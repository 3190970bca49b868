package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/record"
)

// sharePositions reads the start offsets of a share group. It reads the end offsets before the lag, so that new
// records never pass for finished ones.
func (c *Cluster) sharePositions(ctx context.Context, g *Group) error {
	rows, err := c.shareOffsets(ctx, g.Name)
	if err != nil || len(rows) == 0 {
		return err
	}
	var names []string
	for p := range rows {
		names = append(names, p.Topic)
	}
	m, err := c.Metadata(ctx, collect.Union(names))
	if err != nil {
		return err
	}
	ends := c.Bounds(ctx, slices.Collect(maps.Values(m.Topics)))
	rows, err = c.shareOffsets(ctx, g.Name)
	g.Done = map[Partition]Finished{}
	for p, row := range rows {
		start := row.StartOffset
		if b, ok := ends[p]; ok && b.Err != nil {
			return b.Err
		} else if ok && row.Lag == 0 {
			start = max(start, b.End)
		} else if ok {
			in := Log{c, m.Topics[p.Topic], p.Partition}
			ranges := in.finishedRanges(ctx, g.Name, row)
			start = firstOpen(start, ranges)
			if done := b.End - max(start, b.Start) - row.Lag; row.Lag > 0 && done > 0 {
				g.Done[p] = Finished{in, max(start, b.Start), done, ranges}
			}
		}
		g.set(p, Position{Offset: start})
	}
	return err
}

type shareOffset = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition

// shareOffsets returns the initialized share-partitions of a group. The lag is -1 before Kafka 4.2.
func (c *Cluster) shareOffsets(ctx context.Context, name string) (map[Partition]shareOffset, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}
	req.Groups[0].UnknownTags.Set(record.FinishedTag, []byte("{}"))
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	out := map[Partition]shareOffset{}
	for _, row := range resp.Groups {
		err = cmp.Or(err, ResponseError(row.ErrorCode, row.ErrorMessage))
		for _, t := range row.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, ResponseError(p.ErrorCode, p.ErrorMessage))
				if p.StartOffset >= 0 {
					out[Partition{t.Topic, p.Partition}] = p
				}
			}
		}
	}
	return out, err
}

// setSharePositions sets start offsets. With reset, it first deletes those of the whole topic.
func (c *Cluster) setSharePositions(ctx context.Context, name, topic string, want Positions, reset bool) error {
	if reset {
		req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
		req.GroupID, req.Topics = name, []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			err = cmp.Or(err, ResponseError(t.ErrorCode, t.ErrorMessage))
		}
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	if len(want) == 0 {
		return nil
	}
	req, row := kmsg.NewPtrAlterShareGroupOffsetsRequest(), kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for p, at := range want {
		row.Partitions = append(row.Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p, StartOffset: at.Offset})
	}
	req.GroupID, req.Topics = name, append(req.Topics, row)
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, ResponseError(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
