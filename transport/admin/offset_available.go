package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// availableWait is the least that a leader that may be down is waited for. A longer Config.Timeout extends it.
const availableWait = 3 * time.Second

// maxTimestamp asks ListOffsets for the record with the largest timestamp (KIP-734).
const maxTimestamp = -3

// ResolveAvailable is like ResolveRange for the partitions in topic, but an unavailable partition fails only itself.
func (c *Client) ResolveAvailable(ctx context.Context, topic kadm.TopicDetail, r OffsetRange, committed bool) (
	ranges []PartitionRange, failed map[int32]error,
) {
	l := &offsetLister{client: c, topics: kadm.TopicDetails{topic.Topic: topic}, failed: map[TopicPartition]error{}}
	start, end := l.list(ctx, logStartTimestamp, committed), l.list(ctx, logEndTimestamp, committed)
	if r.From.Kind != BoundOpen && r.From.Kind != BoundStart && r.To.Kind != BoundStart {
		l.assumeUnknownStarts(start, end)
	}
	at := map[Bound]kadm.ListedOffsets{}
	for _, b := range []Bound{r.From, r.To} {
		if b.Kind == BoundTime {
			at[b] = l.list(ctx, b.timestamp(), committed)
		}
	}
	failed = map[int32]error{}
	for _, p := range topic.Partitions.Numbers() {
		if err := cmp.Or(topic.Err, l.failed[TopicPartition{topic.Topic, p}]); err != nil {
			failed[p] = err
		} else {
			ranges = append(ranges, r.assign(start[topic.Topic][p], end[topic.Topic][p], at))
		}
	}
	slices.SortFunc(ranges, func(a, b PartitionRange) int { return cmp.Compare(a.Partition, b.Partition) })
	return ranges, failed
}

// assumeUnknownStarts takes 0 for each start offset that only an unavailable object store could tell, so that the local
// records can still be read.
func (l *offsetLister) assumeUnknownStarts(start, end kadm.ListedOffsets) {
	end.Each(func(e kadm.ListedOffset) {
		if s := start[e.Topic][e.Partition]; e.Err == nil && errors.Is(s.Err, kerr.KafkaStorageError) {
			s.Offset, s.Err = 0, nil
			start[e.Topic][e.Partition] = s
			delete(l.failed, TopicPartition{e.Topic, e.Partition})
		}
	})
}

// offsetLister lists offsets so that an unavailable partition fails only itself, and is waited for only once. kadm's
// methods retry it until the context ends, which leaves no time for later requests about the other partitions.
type offsetLister struct {
	client *Client
	topics kadm.TopicDetails
	failed map[TopicPartition]error
}

// newOffsetLister reads the metadata of the topics. After an error the lister is usable, and lists nothing.
func (c *Client) newOffsetLister(ctx context.Context, topics []string) (*offsetLister, error) {
	details, err := c.Admin.ListTopicsWithInternal(ctx, topics...)
	return &offsetLister{client: c, topics: details, failed: map[TopicPartition]error{}}, err
}

// list returns a row for each partition, with an offset or an error. As in kadm, a topic's error is in partition -1.
func (l *offsetLister) list(ctx context.Context, timestamp int64, committed bool) kadm.ListedOffsets {
	out, req := kadm.ListedOffsets{}, kmsg.NewPtrListOffsetsRequest()
	if committed {
		req.IsolationLevel = 1
	}
	for name, t := range l.topics {
		out[name] = map[int32]kadm.ListedOffset{}
		if t.Err != nil {
			out[name][-1] = kadm.ListedOffset{Topic: name, Partition: -1, Err: t.Err}
			continue
		}
		asked := kmsg.ListOffsetsRequestTopic{Topic: name}
		for id, p := range t.Partitions {
			err := l.failed[TopicPartition{name, id}]
			if timestamp == logEndTimestamp && errors.Is(err, kerr.KafkaStorageError) {
				err = nil // the end is known without the object store
			}
			if err == nil && p.Leader >= 0 {
				row := kmsg.NewListOffsetsRequestTopicPartition()
				row.Partition, row.Timestamp = id, timestamp
				asked.Partitions = append(asked.Partitions, row)
			}
			err = cmp.Or(err, p.Err, error(kerr.LeaderNotAvailable)) // until it responds
			out[name][id] = kadm.ListedOffset{Topic: name, Partition: id, Offset: -1, Err: err}
		}
		if len(asked.Partitions) > 0 {
			req.Topics = append(req.Topics, asked)
		}
	}
	if len(req.Topics) > 0 {
		l.request(ctx, req, out)
	}
	out.Each(func(o kadm.ListedOffset) {
		if o.Err != nil && o.Partition >= 0 {
			l.failed[TopicPartition{o.Topic, o.Partition}] = o.Err
		}
	})
	return out
}

func (l *offsetLister) request(ctx context.Context, req *kmsg.ListOffsetsRequest, into kadm.ListedOffsets) {
	wait := max(availableWait, l.client.config.Timeout*3/10)
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	req.TimeoutMillis = int32(wait.Milliseconds())
	for _, shard := range l.client.RequestSharded(ctx, req) {
		resp, _ := shard.Resp.(*kmsg.ListOffsetsResponse)
		if asked, ok := shard.Req.(*kmsg.ListOffsetsRequest); ok && resp == nil && !isContextError(shard.Err) {
			for _, t := range asked.Topics {
				for _, p := range t.Partitions {
					row := into[t.Topic][p.Partition]
					row.Err = cmp.Or(shard.Err, row.Err)
					into[t.Topic][p.Partition] = row
				}
			}
		}
		if resp == nil {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if _, asked := into[t.Topic][p.Partition]; asked {
					into[t.Topic][p.Partition] = kadm.ListedOffset{
						Topic: t.Topic, Partition: p.Partition, Timestamp: p.Timestamp, Offset: p.Offset,
						LeaderEpoch: p.LeaderEpoch, Err: problem.ForCode(p.ErrorCode),
					}
				}
			}
		}
	}
}

func isContextError(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// after lists the first offsets at or after a time, or the ends of the partitions that have none.
func (l *offsetLister) after(ctx context.Context, timestamp int64) kadm.ListedOffsets {
	found := l.list(ctx, timestamp, false)
	var ends kadm.ListedOffsets
	found.Each(func(o kadm.ListedOffset) {
		if o.Err == nil && o.Offset < 0 {
			if ends == nil {
				ends = l.list(ctx, logEndTimestamp, false)
			}
			found[o.Topic][o.Partition] = ends[o.Topic][o.Partition]
		}
	})
	return found
}

// err names the partitions that could not be listed, of those that wanted selects; nil selects all.
func (l *offsetLister) err(wanted func(TopicPartition) bool) error {
	parts := slices.Collect(maps.Keys(l.failed))
	if wanted != nil {
		parts = slices.DeleteFunc(parts, func(at TopicPartition) bool { return !wanted(at) })
	}
	if len(parts) == 0 {
		return nil
	}
	names := PartitionNames(parts) // sorts them
	return fmt.Errorf("cannot list the offsets of %s: %w", names, l.failed[parts[0]])
}
