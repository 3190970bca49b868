package instance

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// restoreCommits is after how many records of changelogs a store that is restored commits.
const restoreCommits = 50_000

// taskID names a task: the number of its part, and that of its partitions.
type taskID struct {
	part      int
	partition int32
}

func (id taskID) String() string { return fmt.Sprintf("%d_%d", id.part, id.partition) }

// work is a task of this instance.
type work struct {
	taskID
	queue
	part    *streams.Part
	globals streams.Globals
	task    *streams.Task // nil until it is restored, and once it has failed
	backend state.Backend
	logged  map[string]int64 // by store: the offset after its last record in the changelog
	ready   chan error       // gets one value when the task is restored, or cannot be; nil then. Until then task, backend and logged are not the worker's
	bounds  map[partition]bounds
	stop    context.CancelFunc
	failed  time.Time // when the application failed; zero: it has not
	dropped int64     // what the statistics know of
}

// bounds are where a partition begins and ends.
type bounds struct{ start, end int64 }

// live reports whether the task works.
func (w *work) live() bool { return w.ready == nil && w.task != nil }

// logs are the partitions of the changelogs of the task, by topic.
func (w *work) logs() map[string]string {
	out := map[string]string{}
	for _, s := range w.part.Stores {
		out[w.part.Changelog(s.Name)] = s.Name
	}
	return out
}

// openWait is for how long the stores of a task may be closed by the worker that had it before.
const openWait = 10 * time.Second

// open takes the stores of the task. Another worker of this instance may still be closing them.
func (w *work) open(ctx context.Context, from Stores) error {
	if w.backend = state.NewMemory(); from == nil || len(w.part.Stores) == 0 {
		return nil
	}
	for end := time.Now().Add(openWait); ; {
		stores, err := from.Task(w.taskID.String())
		if err == nil {
			w.backend = stores
			return nil
		}
		if time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(openWait / 100):
		}
	}
}

// restore brings the stores to where the changelogs end, and finds out what there is to read. It runs beside the other tasks, and has the work to itself.
func (w *work) restore(ctx context.Context, from Stores, options []kgo.Opt) (err error) {
	if err := w.open(ctx, from); err != nil {
		return err
	}
	cl, err := reader(options)
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := w.measure(ctx, kadm.NewClient(cl)); err != nil {
		return err
	}
	if w.task, err = w.part.NewTask(w.backend, w.globals); err != nil || len(w.part.Stores) == 0 {
		return err
	}
	if err := w.replay(ctx, cl); err != nil {
		return fmt.Errorf("restoring the stores of task %s: %w", w.taskID, err)
	}
	w.task, err = w.part.NewTask(w.backend, w.globals)
	return err
}

// measure finds out where the partitions of the task begin and end.
func (w *work) measure(ctx context.Context, adm *kadm.Client) error {
	starts, err := adm.ListStartOffsets(ctx, w.part.Sources...)
	if err != nil {
		return err
	}
	ends, err := adm.ListCommittedOffsets(ctx, w.part.Sources...)
	if err != nil {
		return err
	}
	w.bounds = map[partition]bounds{}
	for _, topic := range w.part.Sources {
		start, _ := starts.Lookup(topic, w.partition)
		end, _ := ends.Lookup(topic, w.partition)
		w.bounds[partition{topic, w.partition}] = bounds{start.Offset, end.Offset}
	}
	return nil
}

// replay reads the changelogs to where they end now. Whoever had the task before has flushed what he committed by the time that the group gave it away, so that
// all of it is below that end, decided or about to be.
func (w *work) replay(ctx context.Context, cl *kgo.Client) error {
	logs, from, left := w.logs(), map[string]map[int32]kgo.Offset{}, map[partition]int64{}
	topics := make([]string, 0, len(logs))
	for topic := range logs {
		topics = append(topics, topic)
	}
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topics...)
	if err != nil {
		return err
	}
	for topic, store := range logs {
		end, ok := ends.Lookup(topic, w.partition)
		if !ok || end.Err != nil {
			return fmt.Errorf("asking for the end of partition %d of %s: %w", w.partition, topic, end.Err)
		}
		at, offset := kgo.NewOffset().AtStart(), int64(0)
		if has, ok := w.backend.Offset(store); ok {
			at, offset = kgo.NewOffset().At(has), has
		}
		if w.logged[store] = offset; offset > end.Offset {
			return fmt.Errorf("topic %s ends at %d, and the store has what was there up to %d: the topic was made anew; remove the store, or reset the application", topic, end.Offset, offset)
		}
		if offset < end.Offset {
			from[topic], left[partition{topic, w.partition}] = map[int32]kgo.Offset{w.partition: at}, end.Offset
		}
	}
	cl.AddConsumePartitions(from)
	return w.follow(ctx, cl, logs, left)
}

// follow takes changes until there are none left before the ends.
func (w *work) follow(ctx context.Context, cl *kgo.Client, logs map[string]string, left map[partition]int64) error {
	stores, n := w.task.Stores(), 0
	return catchUp(ctx, cl, left, func(fetches kgo.Fetches) (err error) {
		fetches.EachRecord(func(r *kgo.Record) {
			store := logs[r.Topic]
			w.logged[store] = r.Offset + 1
			if !r.Attrs.IsControl() && err == nil {
				err = stores[store].Restore(r.Key, r.Value, r.Timestamp.UnixMilli())
			}
			n++
		})
		if err != nil || n < restoreCommits && len(left) > 0 {
			return err
		}
		n = 0
		return w.task.Commit(w.logged)
	})
}

// again has the task be what it was at the last commit.
func (w *work) again() (err error) {
	for _, l := range w.lanes {
		if l.records = nil; l.from >= 0 {
			l.next = l.from
		}
	}
	w.dropped = 0
	if w.waiting = (time.Time{}); w.task != nil {
		w.task, err = w.part.NewTask(w.backend, w.globals)
	}
	return err
}
