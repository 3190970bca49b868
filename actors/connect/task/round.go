package task

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
)

// round has the records that are written next by a source that skips those that the brokers refuse. These refuse a whole batch for one of its records, and the producer then
// gives up all that it has for the partition; they are written again, each by itself. Whatever the producer were given meanwhile would overtake them, and it tells of a refusal
// too late to prevent that. So it is given nothing until the round before is done.
type round struct {
	mu   sync.Mutex
	next []attempt // guarded by mu; the window bounds them
}

type attempt struct {
	sent   *sent
	record *kgo.Record
	err    error
}

func (r *round) add(a attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next = append(r.next, a)
}

func (r *round) take() []attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.next
	r.next = nil
	return taken
}

// inRounds reports whether the source writes so. In a transaction no refusal is tolerated.
func (w *source) inRounds() bool { return w.chain.all && !w.once }

// writeRound settles the records that wait, unless ctx ends.
func (w *source) writeRound(ctx context.Context) {
	all := w.round.take()
	var told sync.WaitGroup
	told.Add(len(all))
	for i := range all {
		w.client.Produce(ctx, all[i].record, func(_ *kgo.Record, err error) { all[i].err = err; told.Done() })
	}
	if len(all) == 0 || w.client.Flush(ctx) != nil {
		return
	}
	told.Wait() // Flush does not, for what the producer has refused at once
	// While the producer learns of a topic it may send a part of a round ahead. What has overtaken by that comes twice, so that the last record of a key is the newest.
	rewritten := map[connect.Partition]bool{}
	for _, a := range all {
		k := a.record
		if p := (connect.Partition{Topic: k.Topic, Partition: k.Partition}); refused(a.err) || a.err == nil && rewritten[p] {
			k = &kgo.Record{Topic: k.Topic, Partition: k.Partition, Key: k.Key, Value: k.Value, Headers: k.Headers, Timestamp: k.Timestamp}
			a.err = batches.ProduceSync(ctx, w.client, k)
			if ctx.Err() != nil {
				return
			}
			rewritten[p] = rewritten[p] || a.err == nil
		}
		if refused(a.err) && w.chain.take(ctx, &fault{kafkaProduce, w.Plugin.Class, a.err}, w.chain.about(a.sent.record)...) {
			a.sent.absent = true
			w.window.settle(a.sent, nil)
			continue
		}
		w.wrote(a.sent, k, a.err)
	}
}

// refused reports whether the brokers would say the same again.
func refused(err error) bool {
	for _, e := range []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
