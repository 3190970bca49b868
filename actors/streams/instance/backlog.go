package instance

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/streams"
)

// backlog keeps a task from overtaking the records of an input that is slow to arrive, such as one in an object store.
// A join would miss them. The task continues without them only once the leader has shown that they do not exist.
type backlog struct {
	awaited bool      // false while the lane's position is only a guess
	absent  span      // offsets without a record
	probe   chan span // in flight: it returns the new value of absent
	warned  bool
}

// awaitsBacklog reports whether the lane is empty, and its partition may have records for it.
func (l *lane) awaitsBacklog() bool {
	return l.backlog.awaited && len(l.records) == 0 && l.next < l.end && l.backlog.absent != span{l.next, l.end}
}

// probeBacklogs asks the leaders about the inputs that the task has been waiting for.
func (w *worker) probeBacklogs(t *work, now time.Time) {
	if t.waiting.IsZero() {
		return
	}
	fromStart := w.client.OptValue(kgo.ConsumeStartOffset) == kgo.NewOffset().AtStart()
	for p, l := range t.lanes {
		b := &l.backlog
		b.awaited = fromStart || l.from >= 0
		select {
		case b.absent = <-b.probe:
			b.probe = nil
		default:
		}
		if !l.awaitsBacklog() || b.probe != nil || now.Sub(t.waiting) < streams.Patience/2 {
			continue
		}
		b.probe = w.probe(p, span{l.next, l.end})
		if !b.warned && now.Sub(t.waiting) > upstreamPatience {
			b.warned = true
			w.Log.Warn("a task waits for the records of a slow or offline input", "application", w.topology.Name,
				"task", t.String(), "topic", p.topic, "offset", l.next)
		}
	}
}

// probe sends s if it has no record. Otherwise it sends the zero span, after a backoff.
func (w *worker) probe(p partition, s span) chan span {
	result, ctx, client := make(chan span, 1), w.member.seat.ctx, w.client
	w.beside.Go(func() {
		offsets := batches.Span{Topic: p.topic, Partition: p.number, From: s.next, To: s.end}
		if remaining, err := offsets.Remaining(ctx, client); err == nil && !remaining {
			result <- s
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(streams.Patience):
			result <- span{}
		}
	})
	return result
}
