// Package batches has what Connect, Streams and the commands add to franz-go: [Partitioner] chooses the partition of a
// batch, [GapDetector] finds batches that were deleted before they were read, [Scan] reads a range of offsets, and
// [ProduceSync] honours a deadline.
//
// [Gate] keeps a producer's batches within max.message.bytes of their topics. Kafka's producer splits a batch that is
// rejected, but franz-go fails its records. So if a topic's limit is below the producer's, the producer is given only
// what fits at a time. kgo.ProducerBatchMaxBytesFn would reject a record that fits only when it is compressed.
package batches

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// What a batch, a record in it and a header of that take at most beside their bytes. Source: DefaultRecordBatch, DefaultRecord.
const batchFrame, recordFrame, headerFrame = 61, 36, 10

// RequestMax is Java's max.request.size, in bytes. kgo has less, and would refuse records that topics take by default.
const RequestMax = 1 << 20

// Gate is what all records of one producer go through. One goroutine at a time may use it.
type Gate struct {
	client *kgo.Client
	topics map[string]*load
}

// load is what the producer may have for a topic, in bytes.
type load struct {
	limit int64 // 0: not known before the first record is written, which may make the topic
	given int64 // since the producer was last flushed for it
}

// NewGate returns that of a producer.
func NewGate(client *kgo.Client) *Gate {
	return &Gate{client: client, topics: map[string]*load{}}
}

// Produce calls give, which gives the record to the producer, when it cannot make a batch too large; or ctx ends first, which is the error.
func (g *Gate) Produce(ctx context.Context, r *kgo.Record, give func()) error {
	l := g.topics[r.Topic]
	if l == nil {
		l = &load{limit: g.limit(ctx, r.Topic)}
		g.topics[r.Topic] = l
	}
	bytes := Size(r) + recordFrame + headerFrame*int64(len(r.Headers))
	if l.given > 0 && batchFrame+l.given+bytes > l.limit {
		if g.client.Flush(ctx) != nil || ctx.Err() != nil { // a refusal ends a source's, and nothing is to overtake that record
			return context.Cause(ctx)
		}
		if l.given = 0; l.limit == 0 {
			l.limit = cmp.Or(g.limit(ctx, r.Topic), math.MaxInt64)
		}
	}
	l.given += bytes
	give()
	return nil
}

// Size is the bytes of a record's key, value and headers.
func Size(r *kgo.Record) int64 {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int64(n)
}

// limit is 0 for a topic that is not there, or if the question fails. There is none if the producer keeps to it by itself, or may not see it.
func (g *Gate) limit(ctx context.Context, topic string) int64 {
	described, failed := kadm.NewClient(g.client).DescribeTopicConfigs(ctx, topic)
	own, _ := g.client.OptValue(kgo.ProducerBatchMaxBytes).(int32)
	for _, d := range described {
		failed = cmp.Or(failed, d.Err)
		for _, c := range d.Configs {
			if n, err := strconv.ParseInt(c.MaybeValue(), 10, 32); c.Key == "max.message.bytes" && err == nil && n < int64(own) {
				return n
			}
		}
	}
	if failed != nil && !errors.Is(failed, kerr.TopicAuthorizationFailed) { // who may not see it can still write
		return 0
	}
	return math.MaxInt64
}
