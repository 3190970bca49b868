// Package copying copies batches with their offsets to mirror topics, for one round. It stores no state, because a
// mirror topic accepts only the batch that follows its end.
package copying

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/record"
)

const (
	// roundBytes bounds one response of all source brokers together. Up to three times that is in memory: one
	// response being read, and one being written with its request.
	roundBytes = 16 << 20
	// brokerBytes bounds the response of one broker, and partitionBytes what it has of one partition.
	brokerBytes    = 8 << 20
	partitionBytes = 4 << 20
	// errorWait is how long a round continues after an error that a new round may resolve.
	errorWait = time.Second
)

// ErrOvertaken means that retention, another copier or a cutover came first. The next round finds out which.
var ErrOvertaken = errors.New("the log has changed")

// stream is a partition during a round. The round's mutex guards err, and the writer owns target.end.
type stream struct {
	*logpair.Logs
	// next is where the copy ends with everything that was read. Invariant: the copy does not end after it.
	next int64
}

func (s *stream) offset() int64 { return max(s.next, s.Source.Start) }

// chunk is what one fetch returned of a partition.
type chunk struct {
	stream     *stream
	batches    []byte
	after, end int64 // where the copy ends before and after the write
}

// take returns the complete batches of a response, whose last batch may be truncated.
func (s *stream) take(response []byte) (chunk, error) {
	c, rest := chunk{stream: s, after: s.next, end: s.next}, response
	for {
		size, err := record.Peek(rest)
		if errors.Is(err, record.ErrShort) {
			break
		} else if err != nil {
			return c, fmt.Errorf("the batch after offset %d on the source: %w", c.end, err)
		}
		b := record.Batch(rest[:size])
		if b.BaseOffset() < c.end {
			return c, fmt.Errorf("a batch starts at offset %d, but the mirror topic ends at %d: %w",
				b.BaseOffset(), c.end, logpair.ErrDiverged)
		}
		c.end, rest = b.NextOffset(), rest[size:]
	}
	c.batches, s.next = response[:len(response)-len(rest)], c.end
	return c, nil
}

// skipToEnd returns the chunk that makes the copy end where the source does, without records.
func (s *stream) skipToEnd() chunk {
	c := chunk{s, emptyBatch(s.Source.End - 1), s.next, s.Source.End}
	s.next = c.end
	return c
}

// emptyBatch ends at an offset and has no records, like those that compaction leaves.
func emptyBatch(last int64) record.Batch {
	b := record.NewBuilder(record.Options{})
	b.Append(record.NoTimestamp, nil, nil, nil)
	one, err := b.Build()
	if err != nil {
		panic(err) // it has a record and no compression
	}
	out := one.Emptied()
	out.SetBaseOffset(last)
	return out
}

// Round copies with the leaders that were found at its start.
type Round struct {
	Source, Target *clusterapi.Cluster
	Follow         bool // also copy what arrives during the round
	// BytesPerSecond, if positive, keeps fetches small enough for the rate limit.
	BytesPerSecond int64
	// Pace waits until the rate limit allows so many more bytes.
	Pace   func(ctx context.Context, bytes int)
	Copied *atomic.Int64 // bytes written

	fetchBytes int32

	state    sync.Mutex
	Deadline time.Time
}

// Run copies until the deadline at most. It updates the error and the target's end offset of each partition.
func (r *Round) Run(ctx context.Context, partitions []*logpair.Logs) {
	brokers := map[int32][]*stream{}
	var fillers []chunk
	for _, logs := range partitions {
		s := &stream{Logs: logs, next: logs.Target.End}
		if s.Err != nil {
			r.fail(s, s.Err)
			continue
		}
		if s.Source.Start == s.Source.End && s.next < s.Source.End { // an empty log whose offsets are used
			fillers = append(fillers, s.skipToEnd())
		}
		brokers[s.SourceLog.Leader().Broker] = append(brokers[s.SourceLog.Leader().Broker], s)
	}
	r.write(ctx, fillers)
	if len(brokers) == 0 {
		return
	}
	size := int64(min(brokerBytes, roundBytes/len(brokers)))
	if r.BytesPerSecond > 0 {
		size = max(1, min(size, r.BytesPerSecond/int64(2*len(brokers))))
	}
	r.fetchBytes = int32(size)
	var wg sync.WaitGroup
	for broker, led := range brokers {
		fetched := make(chan []chunk)
		wg.Go(func() { r.read(ctx, broker, led, fetched) })
		wg.Go(func() {
			for chunks := range fetched {
				r.write(ctx, chunks)
			}
		})
	}
	wg.Wait()
}

// fail removes a partition from the round.
func (r *Round) fail(s *stream, err error) {
	r.state.Lock()
	defer r.state.Unlock()
	if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.PolicyViolation) {
		err = ErrOvertaken
	}
	s.Err = cmp.Or(s.Err, err)
	soon := time.Now().Add(errorWait)
	if (clusterapi.Transient(err) || errors.Is(err, ErrOvertaken)) && soon.Before(r.Deadline) {
		r.Deadline = soon
	}
}

// remaining returns the streams to fetch next. A broker fills its response in order, so the first one varies.
func (r *Round) remaining(streams []*stream) (out []*stream) {
	r.state.Lock()
	defer r.state.Unlock()
	if time.Now().After(r.Deadline) {
		return nil
	}
	first := rand.IntN(len(streams))
	for i := range streams {
		if s := streams[(first+i)%len(streams)]; s.Err == nil && (r.Follow || s.next < s.Source.End) {
			out = append(out, s)
		}
	}
	return out
}

func (r *Round) read(ctx context.Context, broker int32, led []*stream, out chan<- []chunk) {
	defer close(out)
	for streams := r.remaining(led); len(streams) > 0 && ctx.Err() == nil; streams = r.remaining(led) {
		req := clusterapi.NewFetch(clusterapi.FetchWait, r.fetchBytes)
		for _, s := range streams {
			req.Add(&s.SourceLog, s.offset(), partitionBytes)
		}
		partitions, failure := req.Send(ctx, r.Source, broker)
		var chunks []chunk
		bytes := 0
		for _, s := range streams {
			p := cmp.Or(partitions[s.SourceLog.Key()], &withheld)
			if err := cmp.Or(failure, kerr.ErrorForCode(p.ErrorCode)); err != nil {
				r.fail(s, r.Source.Wrap("fetching (READ)", err))
			} else if c, err := s.take(p.RecordBatches); err != nil {
				r.fail(s, err)
			} else if len(c.batches) > 0 {
				chunks, bytes = append(chunks, c), bytes+len(c.batches)
			}
		}
		if bytes == 0 {
			chunks = r.compactedTails(ctx, r.remaining(led))
		}
		r.Pace(ctx, bytes)
		out <- chunks
	}
}

// compactedTails returns an empty batch for each copy that lacks only offsets that compaction has removed.
func (r *Round) compactedTails(ctx context.Context, streams []*stream) (out []chunk) {
	for _, s := range streams {
		if s.offset() < s.Source.End && s.Compacts() && s.SourceLog.ProvesGap(ctx, s.offset(), s.Source.End) {
			out = append(out, s.skipToEnd())
		}
	}
	return out
}

// withheld stands for a partition that a response omits.
var withheld kmsg.FetchResponseTopicPartition

// write appends chunks on all target brokers at once. A chunk that follows a failed one is refused by the broker.
func (r *Round) write(ctx context.Context, chunks []chunk) {
	brokers := map[int32][]chunk{}
	for _, c := range chunks {
		brokers[c.stream.TargetLog.Leader().Broker] = append(brokers[c.stream.TargetLog.Leader().Broker], c)
	}
	var wg sync.WaitGroup
	for broker, some := range brokers {
		wg.Go(func() { r.produce(ctx, broker, some) })
	}
	wg.Wait()
}

func (r *Round) produce(ctx context.Context, broker int32, chunks []chunk) {
	req, names := kmsg.NewPtrProduceRequest(), map[[16]byte]string{}
	req.Acks, req.TimeoutMillis = -1, int32(clusterapi.RequestTimeout.Milliseconds())
	for _, c := range chunks {
		t := c.stream.TargetLog.Topic
		p := kmsg.ProduceRequestTopicPartition{Partition: c.stream.TargetLog.Partition, Records: c.batches}
		p.UnknownTags.Set(record.MirrorTag, binary.BigEndian.AppendUint64(nil, uint64(c.after)))
		names[t.ID], req.Topics = t.Name, append(req.Topics,
			kmsg.ProduceRequestTopic{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.ProduceRequestTopicPartition{p}})
	}
	results := map[clusterapi.Partition]error{}
	resp, failure := req.RequestWith(ctx, r.Target.Broker(int(broker)))
	for i := 0; failure == nil && i < len(resp.Topics); i++ {
		t := resp.Topics[i]
		for _, p := range t.Partitions {
			key := clusterapi.Partition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: p.Partition}
			results[key] = clusterapi.ResponseError(p.ErrorCode, p.ErrorMessage)
		}
	}
	for _, c := range chunks {
		if err, ok := results[c.stream.TargetLog.Key()]; err != nil || !ok {
			r.fail(c.stream, r.Target.Wrap("writing (WRITE, CLUSTER_ACTION)",
				cmp.Or(err, failure, clusterapi.ErrUnacknowledged)))
			continue
		}
		c.stream.Target.End = c.end
		r.Copied.Add(int64(len(c.batches)))
	}
}
