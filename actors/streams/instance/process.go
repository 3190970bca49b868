package instance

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

	"github.com/troupe-broker/troupe/actors/clienttime"
	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// commitBytes is how much memory held results and changes of stores may take before a commit comes early.
	commitBytes = 8 << 20
	// resultCost is about what a held result takes besides its data, in bytes.
	resultCost = 160
	// spareResultsMost is how many buffers for results a worker keeps for its next commit.
	spareResultsMost = 3
	// weighEvery is after how many records the changes of a task's stores are weighed.
	weighEvery = 8
	// countLife is for how long the partition count of a topic outside of the layout is remembered.
	countLife = time.Minute
)

// result is an output that waits for the commit.
type result struct {
	streams.Output
	origin *origin // nil without a production error handler
}

// origin is what a result was made of.
type origin struct {
	in      *streams.Input // nil for a timer or a cache
	handled bool           // the production error handler has made it, and is not asked about it
}

// processAll has the tasks work until the deadline. The one that has waited longest is first. One record is processed
// even if the deadline has passed.
func (w *worker) processAll(deadline time.Time) error {
	w.turns++
	late := false
	byWait := func(a, b *work) int { return cmp.Compare(a.served, b.served) }
	for _, t := range slices.SortedFunc(maps.Values(w.tasks), byWait) {
		began, before := time.Now(), t.processed
		if err := w.process(t, deadline, &late); err != nil {
			return err
		}
		if t.processed > before {
			t.busy, t.served = t.busy+time.Since(began), w.turns
		}
		if err := w.separate(); err != nil {
			return err
		}
	}
	w.behind = late
	return nil
}

// process runs a task's timers, and then its records until it has none or it is time to commit, which sets late.
func (w *worker) process(t *work, deadline time.Time, late *bool) error {
	if ready, err := w.ready(t); !ready || err != nil {
		return err
	}
	began := time.Now()
	out, err := t.task.Tick(began.UnixMilli())
	w.open = w.open || len(out) > 0 || t.task.Pending()
	if err := w.took(t, nil, out, err); err != nil {
		return err
	}
	w.probeBacklogs(t, began)
	for now, left := began, deadline.Sub(began); t.task != nil && !*late; {
		in := t.pop(now)
		if in == nil {
			break
		}
		w.open = true
		t.processed++
		w.stats.Records.Add(1)
		out, err := t.task.Step(now.UnixMilli(), in)
		if err := w.took(t, in, out, err); err != nil {
			return err
		}
		if t.processed%weighEvery == 0 {
			w.weigh(t)
		}
		if len(w.door.questions) > 0 {
			w.answer()
		}
		elapsed := time.Since(began) // which is cheaper than time.Now
		now, *late = began.Add(elapsed), elapsed >= left || w.bytes >= commitBytes
	}
	w.weigh(t)
	return nil
}

func (w *worker) weigh(t *work) {
	if t.task != nil {
		n := t.task.PendingBytes()
		w.bytes, t.pending = w.bytes+n-t.pending, n
	}
}

// flushCaches has the tasks emit what their caches hold.
func (w *worker) flushCaches() error {
	for _, t := range w.tasks {
		if t.live() && t.task.Cached() {
			out, err := t.task.Flush(time.Now().UnixMilli())
			if err := w.took(t, nil, out, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// took takes what a task gave. Results are held until the commit; without transactions they are written at once, unless
// a handler may have to replace one. A task that failed ends.
func (w *worker) took(t *work, in *streams.Input, out []streams.Output, err error) error {
	if err != nil {
		return w.fail(t, err)
	}
	if len(out) == 0 {
		return nil
	}
	var from *origin
	if t.task != nil && t.task.HandlesRejections() {
		from = new(origin)
		if in != nil {
			from.in = new(*in)
		}
	}
	for i := range out {
		if o := &out[i]; o.Timestamp <= clienttime.MaxMillis {
			w.hold(t, o, from)
		} else if err := w.replace(t, result{*o, from}, fmt.Errorf("a record for topic %s has the timestamp %d, which "+
			"in milliseconds is after the year 2262", o.Topic, o.Timestamp)); err != nil {
			return w.fail(t, err)
		}
	}
	return nil
}

func (w *worker) hold(t *work, o *streams.Output, from *origin) {
	w.stats.Written.Add(1)
	if w.AtLeastOnce && from == nil {
		w.write(t, o)
		return
	}
	if n := len(w.spareResults); t.results == nil && n > 0 {
		t.results, w.spareResults = w.spareResults[n-1], w.spareResults[:n-1]
	}
	t.results = append(t.results, result{*o, from})
	w.bytes += resultCost + weight(o.Key, o.Value, o.Headers)
}

// fail ends a task. If the worker has written nothing since the last commit, the other tasks keep what they did.
func (w *worker) fail(t *work, err error) error {
	if ended := context.Cause(w.member.seat.ctx); ended != nil && errors.Is(err, ended) { // not the task's fault
		return ended
	}
	args := []any{"task", t.String(), "error", err}
	if e, ok := errors.AsType[*streams.RecordError](err); ok && e.Stack != nil {
		args = append(args, "stack", string(e.Stack))
	}
	w.Log.Error("task failed; its partitions are paused until it is retried (RetryAfter) or the application restarts",
		args...)
	w.stats.Failed.Add(1)
	if w.OnFailure != nil {
		w.OnFailure(err)
	}
	t.task, t.failed = nil, time.Now()
	t.trouble.Store(new(err.Error()))
	if w.sent {
		return w.abort()
	}
	w.stats.Aborts.Add(1)
	return w.rewind(t)
}

// logSkips counts what a task has skipped, and logs it at a bounded rate.
func (w *worker) logSkips(t *work, final bool) {
	if t.live() {
		skipped := t.task.Skipped()
		for _, s := range skipped {
			switch s.Reason {
			case streams.DeserializationError:
				w.stats.Unread.Add(s.Count)
			case streams.ProcessingError, streams.ProductionError:
				w.stats.Skipped.Add(s.Count)
			}
		}
		t.skips.Add(skipped)
	}
	if t.skips.Waiting() {
		t.skips.Write(time.Now(), final, func(msg string, args ...any) {
			w.Log.Warn(msg, append(args, "application", w.topology.Name, "task", t.String())...)
		})
	}
}

type partitionCount struct {
	n     int32
	until time.Time
}

// partitions is streams.Environment.Partitions. If the brokers cannot be reached, it ends the worker.
func (w *worker) partitions(topic string) (int32, error) {
	if n := w.member.layout[topic]; n > 0 {
		return n, nil
	}
	if known := w.counts[topic]; time.Now().Before(known.until) {
		return known.n, nil
	}
	var detail kadm.TopicDetail
	err := insist(w.member.seat.ctx, passing, func() error {
		topics, err := kadm.NewClient(w.client).ListTopicsWithInternal(uncached(w.member.seat.ctx), topic)
		detail = topics[topic]
		return cmp.Or(err, detail.Err)
	})
	switch {
	case is(err, kerr.UnknownTopicOrPartition, kerr.InvalidTopicException):
		return 0, nil
	case err != nil:
		w.member.seat.end(fmt.Errorf("fetching the metadata of topic %s: %w", topic, err))
		return 0, context.Cause(w.member.seat.ctx)
	}
	maps.DeleteFunc(w.counts, func(_ string, c partitionCount) bool { return time.Now().After(c.until) })
	w.counts[topic] = partitionCount{int32(len(detail.Partitions)), time.Now().Add(countLife)}
	return w.counts[topic].n, nil
}
