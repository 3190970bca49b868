package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
)

// move is partitions that come or go. The client waits until it is done.
type move struct {
	kind       kind
	partitions []connect.Partition
	done       chan struct{}
	starts     map[connect.Partition]int64 // where to begin, by those that came
}

type kind int

const (
	came kind = iota
	revoked
	lost // somebody else has them already
)

// moved is called by the client when the group has decided.
func (w *sink) moved(k kind) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		m := &move{kind: k, done: make(chan struct{})}
		for topic, numbers := range partitions {
			for _, n := range numbers {
				m.partitions = append(m.partitions, connect.Partition{Topic: topic, Partition: n})
			}
		}
		if len(m.partitions) == 0 {
			return
		}
		select {
		case w.moves <- m:
		case <-w.ended:
			return
		}
		select {
		case <-m.done:
		case <-w.ended:
		}
	}
}

// move opens partitions, or closes them after a flush.
func (w *sink) move(ctx context.Context, m *move) error {
	defer close(m.done)
	if m.kind == came {
		starts, err := w.to.Open(ctx, m.partitions)
		if err != nil {
			return fmt.Errorf("opening partitions %v: %w", m.partitions, err)
		}
		if starts != nil {
			w.own.Store(true)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, p := range m.partitions {
			w.has[p] = &part{next: -1, put: -1}
			if at, ok := starts[p]; ok {
				w.has[p].put = at
			}
			delete(w.opened, p)
		}
		maps.Copy(w.opened, starts)
		return nil
	}
	if m.kind == revoked {
		if err := w.flush(ctx); errors.Is(err, connect.ErrRetriable) {
			w.Log.Warn("partitions revoked before a flush; their next owner will redeliver the unflushed records", "partitions", m.partitions, "error", err)
		} else if err != nil {
			return err
		}
	}
	for _, p := range m.partitions {
		delete(w.has, p)
	}
	w.batch = slices.DeleteFunc(w.batch, func(r connect.Record) bool { return w.has[r.Original] == nil })
	return w.to.Close(ctx, m.partitions)
}

// commit flushes, however long that takes.
func (w *sink) commit(ctx, late context.Context) error {
	for pause := pollPause; ; pause = min(2*pause, pollPauseMax) {
		err := w.flush(late)
		if !errors.Is(err, connect.ErrRetriable) {
			w.Counters.Retrying.Store(nil)
			return err
		}
		w.Log.Warn("flush failed; retrying", "error", err, "after", pause)
		w.retry(err)
		if err := w.wait(ctx, late, pause, nil); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// flush makes last what was put, and then has the group know. What is in the dead letter queue has to be there first.
func (w *sink) flush(ctx context.Context) error {
	if !w.dirty {
		return nil
	}
	offsets, err := w.to.Flush(ctx)
	if err != nil {
		return fmt.Errorf("flushing: %w", err)
	}
	if w.dead != nil {
		if err := w.dead.flush(ctx); err != nil {
			return err
		}
	}
	commit := map[string]map[int32]kgo.EpochOffset{}
	for p, has := range w.has {
		at := has.next
		if offsets != nil {
			given, ok := offsets[p]
			if !ok || given > at { // it got there in a Put that failed, and may not be able to begin at any offset before
				continue
			}
			if given != has.put { // otherwise only markers and dropped records follow
				at = given
			}
		}
		if at < 0 {
			continue
		}
		if commit[p.Topic] == nil {
			commit[p.Topic] = map[int32]kgo.EpochOffset{}
		}
		commit[p.Topic][p.Partition] = kgo.EpochOffset{Epoch: -1, Offset: at}
	}
	// A failure loses nothing: the records are delivered again, or committed next time.
	if err := commitGroup(w.withSinkOffsets(ctx), w.client, commit); err != nil {
		w.Counters.CommitFailures.Add(1)
		w.Log.Warn("cannot commit offsets; retrying at the next commit", "error", err)
		return nil
	}
	w.dirty = offsets != nil
	w.Counters.LastCommit.Store(time.Now().UnixMilli())
	return nil
}

func commitGroup(ctx context.Context, client *kgo.Client, offsets map[string]map[int32]kgo.EpochOffset) (err error) {
	if len(offsets) == 0 {
		return nil
	}
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, r *kmsg.OffsetCommitResponse, e error) {
		err = errors.Join(e, refusals(r))
	})
	return err
}
