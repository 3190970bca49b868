package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// sharePositions reads the start offsets of a share group. It reads the end offsets before the lag, so that new
// records never pass for finished ones.
func (c *cluster) sharePositions(ctx context.Context, g *group) error {
	rows, err := c.shareOffsets(ctx, g.name)
	if err != nil || len(rows) == 0 {
		return err
	}
	var names []string
	for p := range rows {
		names = append(names, p.Topic)
	}
	m, err := c.metadata(ctx, union(names))
	if err != nil {
		return err
	}
	ends := c.bounds(ctx, slices.Collect(maps.Values(m.topics)))
	rows, err = c.shareOffsets(ctx, g.name)
	g.done = map[Partition]finished{}
	for p, row := range rows {
		start := row.StartOffset
		if b, ok := ends[p]; ok && b.err != nil {
			return b.err
		} else if ok && row.Lag == 0 {
			start = max(start, b.end)
		} else if ok {
			in := log{c, m.topics[p.Topic], p.Partition}
			ranges := in.finishedRanges(ctx, g.name, row)
			start = firstOpen(start, ranges)
			if done := b.end - max(start, b.start) - row.Lag; row.Lag > 0 && done > 0 {
				g.done[p] = finished{in, max(start, b.start), done, ranges}
			}
		}
		g.set(p, position{Offset: start})
	}
	return err
}

type shareOffset = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition

// shareOffsets returns the initialized share-partitions of a group. The lag is -1 before Kafka 4.2.
func (c *cluster) shareOffsets(ctx context.Context, name string) (map[Partition]shareOffset, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}
	req.Groups[0].UnknownTags.Set(record.FinishedTag, []byte("{}"))
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	out := map[Partition]shareOffset{}
	for _, row := range resp.Groups {
		err = cmp.Or(err, responseError(row.ErrorCode, row.ErrorMessage))
		for _, t := range row.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
				if p.StartOffset >= 0 {
					out[Partition{t.Topic, p.Partition}] = p
				}
			}
		}
	}
	return out, err
}

// setSharePositions sets start offsets. With reset, it first deletes those of the whole topic.
func (c *cluster) setSharePositions(ctx context.Context, name, topic string, want positions, reset bool) error {
	if reset {
		req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
		req.GroupID, req.Topics = name, []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		err = responseError(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			err = cmp.Or(err, responseError(t.ErrorCode, t.ErrorMessage))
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
	err = responseError(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
