package task

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// What a batch, a record in it and a header of that take at most beside their bytes. Source: DefaultRecordBatch, DefaultRecord.
const batchFrame, recordFrame, headerFrame = 61, 36, 10

// batches keeps those of a producer within max.message.bytes of their topics. Kafka's producer splits one that is refused, and ours gives its records up; so where a topic takes
// less than the producer would put together, that is given no more at a time than fits. kgo.ProducerBatchMaxBytesFn would refuse a record that fits only when it is compressed.
type batches struct {
	client *kgo.Client

	mu     sync.Mutex
	topics map[string]*load // guarded by mu
}

// load is what the producer may have for a topic, in bytes.
type load struct {
	limit int64 // 0: the topic is not there before its first record is
	given int64 // since the producer was last flushed for it
}

func newBatches(client *kgo.Client) *batches {
	return &batches{client: client, topics: map[string]*load{}}
}

// produce calls give, which gives the record to the producer, when it cannot make a batch too large; or ctx ends first, which is the error.
func (b *batches) produce(ctx context.Context, r *kgo.Record, give func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.topics[r.Topic]
	if l == nil {
		l = &load{limit: b.limit(ctx, r.Topic)}
		b.topics[r.Topic] = l
	}
	bytes := size(r) + recordFrame + headerFrame*int64(len(r.Headers))
	if l.given > 0 && batchFrame+l.given+bytes > l.limit {
		if b.client.Flush(ctx) != nil || ctx.Err() != nil { // a refusal ends a source's, and nothing is to overtake that record
			return context.Cause(ctx)
		}
		if l.given = 0; l.limit == 0 {
			l.limit = cmp.Or(b.limit(ctx, r.Topic), math.MaxInt64)
		}
	}
	l.given += bytes
	give()
	return nil
}

// limit is 0 for a topic that is not there. There is none if the producer keeps to it by itself, or the brokers do not tell it.
func (b *batches) limit(ctx context.Context, topic string) int64 {
	described, _ := kadm.NewClient(b.client).DescribeTopicConfigs(ctx, topic) // who may not see it can still write
	own, _ := b.client.OptValue(kgo.ProducerBatchMaxBytes).(int32)
	for _, d := range described {
		if errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			return 0
		}
		for _, c := range d.Configs {
			if n, err := strconv.ParseInt(c.MaybeValue(), 10, 32); c.Key == "max.message.bytes" && err == nil && n < int64(own) {
				return n
			}
		}
	}
	return math.MaxInt64
}
