package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin"
)

const (
	fetchSizeMin = 16 << 10
	fetchSizeMax = 1 << 20
	batchSizeMax = 32 << 20 // after decompression
)

// errEnough ends the iteration over a response.
var errEnough = errors.New("enough records")

// reader fetches committed records. It iterates over batches in place, because a consumer's allocations for each record
// would dominate a search.
type reader struct {
	client      *admin.Client
	topic       kadm.TopicDetail
	decoder     record.Decoder
	ahead       *pendingFetch
	fetched     int             // bytes
	density     int64           // bytes per offset in the latest batch, to size the next fetch
	uncommitted map[int32]int64 // by fetched partition
	down        map[int32]error // by node, so that each costs one timeout
}

func newReader(c *admin.Client, topic kadm.TopicDetail) reader {
	return reader{client: c, topic: topic, decoder: record.Decoder{Limit: batchSizeMax},
		uncommitted: map[int32]int64{}, down: map[int32]error{}}
}

// pendingFetch is a Fetch request in flight.
type pendingFetch struct {
	partition int32
	offset    int64
	done      chan struct{}
	got       *kmsg.FetchResponseTopicPartition
	err       error
}

func (r *reader) startFetch(ctx context.Context, p span) *pendingFetch {
	f := &pendingFetch{partition: p.partition, offset: p.from, done: make(chan struct{})}
	size := min(fetchSizeMin+min(p.size(), fetchSizeMax)*r.density, fetchSizeMax)
	go func() {
		defer close(f.done)
		ctx, cancel := context.WithTimeout(ctx, r.client.Config().Timeout/2)
		defer cancel()
		f.got, f.err = r.client.FetchUpTo(ctx, r.topic, p.partition, p.from, true, int32(size))
	}()
	return f
}

// takeAhead waits for the fetch that was started early, if any. Cancelling it would close a shared connection.
func (r *reader) takeAhead() (f *pendingFetch) {
	f, r.ahead = r.ahead, nil
	if f != nil {
		<-f.done
	}
	return f
}

func (r *reader) fetch(ctx context.Context, p span) (*kmsg.FetchResponseTopicPartition, error) {
	leader := r.topic.Partitions[p.partition].Leader
	if err := r.down[leader]; err != nil {
		return nil, err
	}
	f := r.takeAhead()
	if f == nil || f.partition != p.partition || f.offset != p.from {
		f = r.startFetch(ctx, p)
		<-f.done
	}
	if f.got == nil {
		r.down[leader] = f.err
	} else if f.err == nil {
		r.fetched += len(f.got.RecordBatches)
		r.uncommitted[p.partition] = f.got.HighWatermark - f.got.LastStableOffset
	}
	return f.got, f.err
}

// fetchAhead starts to fetch what follows the batches in data.
func (r *reader) fetchAhead(ctx context.Context, p span, data []byte) {
	for size, err := record.Peek(data); err == nil; size, err = record.Peek(data) {
		p.from, data = record.Batch(data).NextOffset(), data[size:]
	}
	if p.size() > 0 {
		r.ahead = r.startFetch(ctx, p)
	}
}

// read fetches once, visits the records within p, and returns the offset after the last complete batch. With ahead,
// the next fetch overlaps the visits.
func (r *reader) read(ctx context.Context, p span, ahead bool, visit func(record.Record) error) (next int64, _ error) {
	got, err := r.fetch(ctx, p)
	if err != nil {
		return p.from, err
	} else if ahead {
		r.fetchAhead(ctx, p, got.RecordBatches)
	}
	aborts := newAborts(got.AbortedTransactions)
	next = p.from
	for data := got.RecordBatches; next < p.to; {
		size, err := record.Peek(data)
		if errors.Is(err, record.ErrShort) {
			break
		} else if err != nil {
			return next, err
		}
		batch := record.Batch(data[:size])
		if err = cmp.Or(ctx.Err(), batch.Verify()); err == nil && aborts.isData(batch) && batch.BaseOffset() < p.to {
			r.density = int64(size)/max(batch.NextOffset()-batch.BaseOffset(), 1) + 1
			err = batch.Each(&r.decoder, func(one record.Record) error {
				if one.Offset < p.from || one.Offset >= p.to {
					return nil
				}
				return visit(one)
			})
		}
		if err != nil {
			return next, fmt.Errorf("offsets %d to %d: %w", batch.BaseOffset(), batch.LastOffset(), err)
		}
		data, next = data[size:], min(max(next, batch.NextOffset()), p.to)
	}
	if next == p.from {
		return next, fmt.Errorf("the broker returned no batch for offsets %d to %d", p.from, p.to-1)
	}
	return next, nil
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// aborts follows the aborted transactions of one response through its batches.
type aborts struct {
	ahead []abortedTransaction
	open  map[int64]bool // by producer ID
}

func newAborts(list []abortedTransaction) *aborts {
	slices.SortFunc(list, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &aborts{list, map[int64]bool{}}
}

// isData takes the batches in order, and reports whether one is neither aborted nor a control batch.
func (a *aborts) isData(b record.Batch) bool {
	for ; len(a.ahead) > 0 && a.ahead[0].FirstOffset <= b.LastOffset(); a.ahead = a.ahead[1:] {
		a.open[a.ahead[0].ProducerID] = true
	}
	if b.IsControl() {
		if commit, _, ok := b.Marker(); ok && !commit {
			delete(a.open, b.ProducerID())
		}
		return false
	}
	return !b.IsTransactional() || !a.open[b.ProducerID()]
}
