package instance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	// upstreamRest is how often a task asks how far the tasks upstream are.
	upstreamRest = 100 * time.Millisecond
	// upstreamPatience is how long a task waits for tasks upstream that commit nothing.
	upstreamPatience = 10 * time.Second
)

// awaitUpstream has a task that joins a repartition topic wait for records of that, until the tasks upstream have
// processed the backlog that they had when it started. An empty repartition topic does not mean that nothing older is
// to come: without the wait, the other side's backlog would be joined with an empty table.
func (w *worker) awaitUpstream(ctx context.Context, t *work) {
	for p, l := range t.lanes {
		joined := slices.ContainsFunc(t.part.Joined, func(set []string) bool { return slices.Contains(set, p.topic) })
		if !joined || !slices.Contains(t.part.Internal, p.topic) {
			continue
		}
		feeding := w.topology.Feeding(p.topic)
		if slices.ContainsFunc(feeding, func(topic string) bool { return slices.Contains(t.part.Sources, topic) }) {
			continue // the task would wait for itself
		}
		l.upstream = make(chan int64, 1)
		done, client, m := l.upstream, w.client, w.member
		w.beside.Go(func() {
			end, err := m.endAfterBacklog(ctx, client, w.topology.Expand(feeding, m.layout), p)
			done <- end
			if err != nil && ctx.Err() == nil {
				w.Log.Warn("a join no longer waits for its repartitioned input, and may miss older records of that",
					"application", w.topology.Name, "task", t.String(), "topic", p.topic, "error", err)
			}
		})
	}
}

// endAfterBacklog returns where a partition ends once the group has consumed what the topics that feed it have now.
func (m *member) endAfterBacklog(ctx context.Context, cl *kgo.Client, feeding []string, p partition) (int64, error) {
	for _, topic := range feeding {
		var all []partition
		for n := range m.layout[topic] {
			all = append(all, partition{topic, n})
		}
		if err := m.awaitConsumed(ctx, cl, all); err != nil {
			return 0, fmt.Errorf("waiting for the backlog of %s: %w", topic, err)
		}
	}
	ends, err := highWatermark.find(ctx, cl, []partition{p})
	return ends[p], err
}

func (m *member) awaitConsumed(ctx context.Context, cl *kgo.Client, partitions []partition) error {
	starts, err := logStart.find(ctx, cl, partitions)
	if err != nil {
		return err
	}
	ends, err := highWatermark.find(ctx, cl, partitions)
	if err != nil {
		return err
	}
	skipsOld := cl.OptValue(kgo.ConsumeStartOffset) == kgo.NewOffset().AtEnd()
	for before, moved := int64(-1), time.Now(); ; {
		committed, err := m.committed(ctx, partitions)
		if err != nil {
			return err
		}
		left := int64(0)
		for _, p := range partitions {
			if committed[p].offset >= 0 || !skipsOld {
				left += max(0, ends[p]-max(starts[p], committed[p].offset))
			}
		}
		switch {
		case left == 0:
			return nil
		case left != before:
			before, moved = left, time.Now()
		case time.Since(moved) > upstreamPatience:
			return errors.New("the tasks that read it make no progress")
		}
		if !sleep.For(ctx, upstreamRest) {
			return ctx.Err()
		}
	}
}

// awaitsUpstream reports whether the lane is empty, and tasks upstream may still write older records to it.
func (l *lane) awaitsUpstream() bool {
	if l.upstream == nil || len(l.records) > 0 {
		return false
	}
	select {
	case end := <-l.upstream:
		l.upstream, l.end = nil, max(l.end, end)
		return false
	default:
		return true
	}
}
