package link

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

	"github.com/troupe-broker/troupe/actors/record"
)

const (
	// roundBytes bounds one response of all source brokers together. Up to three times that is in memory: one
	// response being read, and one being written with its request.
	roundBytes = 16 << 20
	// brokerBytes bounds the response of one broker, and partitionBytes what it has of one partition.
	brokerBytes    = 8 << 20
	partitionBytes = 4 << 20
	fetchWait      = 500 * time.Millisecond
	// errorWait is how long a round continues after an error that a new round may resolve.
	errorWait = time.Second
)

// errOvertaken means that retention, another copier or a cutover came first. The next round finds out which.
var errOvertaken = errors.New("the log has changed")

// stream is a partition during a round. The round's mutex guards err, and the writer owns target.end.
type stream struct {
	*logPair
	// next is where the copy ends with everything that was read. Invariant: the copy does not end after it.
	next int64
}

func (s *stream) offset() int64 { return max(s.next, s.source.start) }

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
				b.BaseOffset(), c.end, ErrDiverged)
		}
		c.end, rest = b.NextOffset(), rest[size:]
	}
	c.batches, s.next = response[:len(response)-len(rest)], c.end
	return c, nil
}

// skipToEnd returns the chunk that makes the copy end where the source does, without records.
func (s *stream) skipToEnd() chunk {
	c := chunk{s, emptyBatch(s.source.end - 1), s.next, s.source.end}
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

// round copies with the leaders that were found at its start.
type round struct {
	source, target *cluster
	follow         bool // also copy what arrives during the round
	// bytesPerSecond, if positive, keeps fetches small enough for the rate limit.
	bytesPerSecond int64
	// pace waits until the rate limit allows so many more bytes.
	pace   func(ctx context.Context, bytes int)
	copied *atomic.Int64 // bytes written

	fetchBytes int32

	state    sync.Mutex
	deadline time.Time
}

// run copies until the deadline at most. It updates the error and the target's end offset of each partition.
func (r *round) run(ctx context.Context, partitions []*logPair) {
	brokers := map[int32][]*stream{}
	var fillers []chunk
	for _, logs := range partitions {
		s := &stream{logPair: logs, next: logs.target.end}
		if s.err != nil {
			r.fail(s, s.err)
			continue
		}
		if s.source.start == s.source.end && s.next < s.source.end { // an empty log whose offsets are used
			fillers = append(fillers, s.skipToEnd())
		}
		brokers[s.from.leader().broker] = append(brokers[s.from.leader().broker], s)
	}
	r.write(ctx, fillers)
	if len(brokers) == 0 {
		return
	}
	size := int64(min(brokerBytes, roundBytes/len(brokers)))
	if r.bytesPerSecond > 0 {
		size = max(1, min(size, r.bytesPerSecond/int64(2*len(brokers))))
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
func (r *round) fail(s *stream, err error) {
	r.state.Lock()
	defer r.state.Unlock()
	if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.PolicyViolation) {
		err = errOvertaken
	}
	s.err = cmp.Or(s.err, err)
	if soon := time.Now().Add(errorWait); (transient(err) || errors.Is(err, errOvertaken)) && soon.Before(r.deadline) {
		r.deadline = soon
	}
}

// remaining returns the streams to fetch next. A broker fills its response in order, so the first one varies.
func (r *round) remaining(streams []*stream) (out []*stream) {
	r.state.Lock()
	defer r.state.Unlock()
	if time.Now().After(r.deadline) {
		return nil
	}
	first := rand.IntN(len(streams))
	for i := range streams {
		if s := streams[(first+i)%len(streams)]; s.err == nil && (r.follow || s.next < s.source.end) {
			out = append(out, s)
		}
	}
	return out
}

func (r *round) read(ctx context.Context, broker int32, led []*stream, out chan<- []chunk) {
	defer close(out)
	for streams := r.remaining(led); len(streams) > 0 && ctx.Err() == nil; streams = r.remaining(led) {
		req := newFetch(fetchWait, r.fetchBytes)
		for _, s := range streams {
			req.add(&s.from, s.offset(), partitionBytes)
		}
		partitions, failure := req.send(ctx, r.source, broker)
		var chunks []chunk
		bytes := 0
		for _, s := range streams {
			p := cmp.Or(partitions[s.from.key()], &withheld)
			if err := cmp.Or(failure, kerr.ErrorForCode(p.ErrorCode)); err != nil {
				r.fail(s, r.source.wrap("fetching (READ)", err))
			} else if c, err := s.take(p.RecordBatches); err != nil {
				r.fail(s, err)
			} else if len(c.batches) > 0 {
				chunks, bytes = append(chunks, c), bytes+len(c.batches)
			}
		}
		if bytes == 0 {
			chunks = r.compactedTails(ctx, r.remaining(led))
		}
		r.pace(ctx, bytes)
		out <- chunks
	}
}

// compactedTails returns an empty batch for each copy that lacks only offsets that compaction has removed.
func (r *round) compactedTails(ctx context.Context, streams []*stream) (out []chunk) {
	for _, s := range streams {
		if s.offset() < s.source.end && s.compacts() && s.from.provesGap(ctx, s.offset(), s.source.end) {
			out = append(out, s.skipToEnd())
		}
	}
	return out
}

// withheld stands for a partition that a response omits.
var withheld kmsg.FetchResponseTopicPartition

// write appends chunks on all target brokers at once. A chunk that follows a failed one is refused by the broker.
func (r *round) write(ctx context.Context, chunks []chunk) {
	brokers := map[int32][]chunk{}
	for _, c := range chunks {
		brokers[c.stream.to.leader().broker] = append(brokers[c.stream.to.leader().broker], c)
	}
	var wg sync.WaitGroup
	for broker, some := range brokers {
		wg.Go(func() { r.produce(ctx, broker, some) })
	}
	wg.Wait()
}

func (r *round) produce(ctx context.Context, broker int32, chunks []chunk) {
	req, names := kmsg.NewPtrProduceRequest(), map[[16]byte]string{}
	req.Acks, req.TimeoutMillis = -1, int32(requestTimeout.Milliseconds())
	for _, c := range chunks {
		t := c.stream.to.topic
		p := kmsg.ProduceRequestTopicPartition{Partition: c.stream.to.partition, Records: c.batches}
		p.UnknownTags.Set(record.MirrorTag, binary.BigEndian.AppendUint64(nil, uint64(c.after)))
		names[t.id], req.Topics = t.name, append(req.Topics,
			kmsg.ProduceRequestTopic{Topic: t.name, TopicID: t.id, Partitions: []kmsg.ProduceRequestTopicPartition{p}})
	}
	results := map[Partition]error{}
	resp, failure := req.RequestWith(ctx, r.target.Broker(int(broker)))
	for i := 0; failure == nil && i < len(resp.Topics); i++ {
		t := resp.Topics[i]
		for _, p := range t.Partitions {
			key := Partition{cmp.Or(t.Topic, names[t.TopicID]), p.Partition}
			results[key] = responseError(p.ErrorCode, p.ErrorMessage)
		}
	}
	for _, c := range chunks {
		if err, ok := results[c.stream.to.key()]; err != nil || !ok {
			r.fail(c.stream, r.target.wrap("writing (WRITE, CLUSTER_ACTION)", cmp.Or(err, failure, errUnacknowledged)))
			continue
		}
		c.stream.target.end = c.end
		r.copied.Add(int64(len(c.batches)))
	}
}
