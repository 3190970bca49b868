package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
)

// This file writes the records of a connect.Isolator. After a refusal the producer accepts further records for the
// partition, and reports the refusal too late to hold them back. So it gets one batch for each partition at a time.

const (
	isolatedBatchMax = 64 << 20 // bytes; max.message.bytes of each topic is the limit that counts
	// The most bytes that a batch, a record and a header take beside their contents.
	batchFrame, recordFrame, headerFrame = 61, 36, 10
)

// lane has the records of one source partition from one Poll.
type lane struct {
	attempts []attempt
	done     int // so many are written or dropped; if the next has an error, the lane ends there
}

// isolates reports whether a refused record stops only its partition. Where it can be skipped, it is.
func (w *source) isolates() bool {
	_, ok := w.from.(connect.Isolator)
	return ok && !w.inRounds()
}

func (w *source) isolatedBatchLimit(topic string) int32 {
	if topic == cmp.Or(w.Config.Text("offsets.storage.topic"), w.Offsets.topic) {
		return batches.RequestMax
	}
	return isolatedBatchMax
}

// sendIsolated writes the records of each partition up to the first that is refused.
func (w *source) sendIsolated(ctx context.Context, records []connect.Record) error {
	lanes, err := w.makeLanes(ctx, records)
	if err != nil {
		return err
	}
	late, cancel := w.outlive(ctx) // consumers without read_committed would get the records of an aborted Poll twice
	defer cancel()
	for more := true; more; {
		if more, err = w.writeBatches(late, lanes); err != nil {
			return err
		}
	}
	all := make([]*sent, 0, len(records))
	for _, l := range lanes {
		for _, a := range l.attempts[:l.done] {
			if err := w.window.add(late, a.sent); err != nil {
				return err
			}
			all = append(all, a.sent)
			if a.record == nil {
				w.window.settle(a.sent, nil)
			} else {
				w.wrote(a.sent, a.record, nil)
			}
		}
		if l.done < len(l.attempts) {
			s := w.refuse(l.attempts[l.done])
			if err := w.window.add(late, s); err != nil {
				return err
			}
			w.window.settle(s, nil)
			all = append(all, s)
		}
	}
	return w.sentAll(all)
}

// refuse tells the source, and returns a checkpoint just before the refused record.
func (w *source) refuse(a attempt) *sent {
	if a.record != nil {
		delete(w.limits, a.record.Topic) // it may have changed
		w.Counters.Errors.Add(1)
	}
	at := w.from.(connect.Isolator).Refused(a.sent.record, errors.New(w.Hide(a.err.Error())))
	checkpoint := connect.Record{SourcePartition: at.Partition, SourceOffset: at.Offset}
	return &sent{record: checkpoint, absent: true, bytes: overhead}
}

func (w *source) makeLanes(ctx context.Context, records []connect.Record) (lanes []*lane, _ error) {
	byPartition := map[connect.Partition]*lane{}
	for _, r := range records {
		l := byPartition[r.Original]
		if l == nil {
			l = &lane{}
			byPartition[r.Original], lanes = l, append(lanes, l)
		} else if l.attempts[len(l.attempts)-1].err != nil {
			continue
		}
		out, err := w.make(ctx, r)
		if err != nil && ctx.Err() != nil {
			return nil, err
		}
		s := &sent{record: r, absent: out == nil, bytes: overhead, happened: w.happened}
		l.attempts = append(l.attempts, attempt{s, out, err})
		if out == nil {
			continue
		}
		s.bytes += batches.Size(out)
		if err := w.topics.ensure(ctx, out.Topic); err != nil {
			return nil, err
		}
		w.active.report(&w.Spec, out.Topic)
	}
	return lanes, nil
}

// writeBatches writes the next batch of each lane, and reports whether there was any.
func (w *source) writeBatches(ctx context.Context, lanes []*lane) (wrote bool, _ error) {
	var told sync.WaitGroup
	given := make([][]attempt, len(lanes))
	loads := map[connect.Partition]int64{} // bytes by target partition, into which transforms may merge lanes
	for i, l := range lanes {
		end := l.done
		for ; end < len(l.attempts) && l.attempts[end].err == nil; end++ {
			a := &l.attempts[end]
			if a.record == nil {
				continue
			}
			to := connect.Partition{Topic: a.record.Topic, Partition: a.record.Partition}
			size := batches.Size(a.record) + recordFrame + headerFrame*int64(len(a.record.Headers))
			if load := loads[to]; load > 0 && batchFrame+load+size > w.batchLimit(ctx, to.Topic) {
				break
			}
			loads[to] += size
			told.Add(1)
			w.client.Produce(context.WithoutCancel(ctx), a.record, func(_ *kgo.Record, err error) {
				a.err = err
				told.Done()
			})
		}
		given[i], wrote = l.attempts[l.done:end], wrote || end > l.done
	}
	if err := w.client.Flush(ctx); err != nil {
		return false, err
	}
	told.Wait()
	for i, l := range lanes {
		n, err := writtenPrefix(given[i])
		if err != nil {
			return false, err
		}
		l.done += n
	}
	return wrote, nil
}

// writtenPrefix counts the attempts before the first failure. It returns that failure if the task must end: it is not
// the partition's own, or a later record was written.
func writtenPrefix(batch []attempt) (int, error) {
	n := slices.IndexFunc(batch, func(a attempt) bool { return a.err != nil })
	if n < 0 {
		return len(batch), nil
	}
	err := batch[n].err
	own := refused(err) || errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.TopicAuthorizationFailed)
	if !own || slices.ContainsFunc(batch[n:], func(a attempt) bool { return a.record != nil && a.err == nil }) {
		return n, fmt.Errorf("writing to topic %s: %w", batch[n].record.Topic, advised(err))
	}
	return n, nil
}

// batchLimit is the size in bytes up to which records for a topic share a batch.
func (w *source) batchLimit(ctx context.Context, topic string) int64 {
	if limit, ok := w.limits[topic]; ok {
		return limit
	}
	limit := cmp.Or(w.overrides("producer").Int("max.request.size"), batches.RequestMax)
	described, _ := kadm.NewClient(w.client).DescribeTopicConfigs(ctx, topic) // a refusal leads to another attempt
	for _, d := range described {
		for _, c := range d.Configs {
			if n, err := strconv.ParseInt(c.MaybeValue(), 10, 64); c.Key == "max.message.bytes" && err == nil {
				limit = min(limit, n)
			}
		}
	}
	w.limits[topic] = limit
	return limit
}
