package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"runtime/debug"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// flushInterval is how often offsets are written.
func (s *Spec) flushInterval() time.Duration {
	return cmp.Or(s.Worker.Millis("offset.flush.interval.ms"), time.Minute)
}

// grace is how long a task that ends may take to finish what is on its way.
func (s *Spec) grace() time.Duration {
	return cmp.Or(s.Worker.Millis("task.shutdown.graceful.timeout.ms"), 5*time.Second)
}

// outlive is a context that ends the grace after ctx does, so that what has begun can be finished; or as soon as the task is lost.
func (s *Spec) outlive(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancel(s.Lost)
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(s.grace(), cancel) })
	return late, func() { stop(); cancel() }
}

// keeping starts the goroutine that looks after what is written. stop ends it, and has it finish what is on its way.
func (w *source) keeping(ctx context.Context) (stop func()) {
	ctx, cancel := w.outlive(ctx)
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		defer func() {
			if p := recover(); p != nil { // a plugin's, which would end the worker here
				w.fail(fmt.Errorf("panic: %v\n%s", p, debug.Stack()))
			}
		}()
		w.keep(ctx, end)
	}()
	return func() {
		defer time.AfterFunc(w.grace(), cancel).Stop()
		defer cancel()
		close(end)
		<-ended
	}
}

// keep tells the source what became of its records, and commits: every so often, and when it is asked to.
func (w *source) keep(ctx context.Context, end <-chan struct{}) {
	every := cmp.Or(w.boundary, w.flushInterval())
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-w.window.settled:
			w.reap(ctx)
		case <-ticker.C:
			w.due.Store(!w.once || w.boundary > 0)
		case done := <-w.asked:
			w.open.Lock()
			w.mustCommit(ctx)
			close(done)
		case <-end:
			w.finish(ctx)
			return
		}
		switch {
		case !w.due.Load():
		case !w.once:
			w.commit(ctx)
			w.due.Store(false)
		case w.open.TryLock(): // otherwise somebody writes, who may wait for this goroutine to make room, and asks for the commit after that
			w.mustCommit(ctx)
		}
	}
}

// reap writes what waits for its round, and takes from the window what is settled.
func (w *source) reap(ctx context.Context) {
	w.writeRound(ctx)
	taken := w.window.take()
	if witness, ok := w.from.(connect.Witness); ok && len(taken) > 0 {
		records := make([]connect.Record, 0, len(taken))
		for _, s := range taken {
			if !s.absent {
				records = append(records, s.record)
			}
		}
		witness.Written(records)
	}
	if !w.once {
		if err := w.move(taken); err != nil {
			w.fail(err)
		}
	}
}

// move has the next commit write the offsets of records.
func (w *source) move(all []*sent) error {
	if mutation.Is(mutation.OffsetOfFirstRecord) {
		slices.Reverse(all)
	}
	for i, s := range all {
		if next := i + 1; next < len(all) && reflect.DeepEqual(s.record.SourcePartition, all[next].record.SourcePartition) {
			continue
		}
		if s.record.SourcePartition == nil {
			continue
		}
		key, err := keyOf(w.Connector, s.record.SourcePartition)
		if err != nil {
			return fmt.Errorf("cannot store source partition %v as JSON: %w", s.record.SourcePartition, err)
		}
		w.moved[key] = connect.SourceOffset{Partition: s.record.SourcePartition, Offset: s.record.SourceOffset}
	}
	return nil
}

// commit makes offsets last that are not yet. If that fails there is a next time.
func (w *source) commit(ctx context.Context) {
	offsets := slices.Collect(maps.Values(w.moved))
	if len(offsets) == 0 {
		return
	}
	if err := w.places.write(ctx, offsets); err != nil {
		if w.Counters.CommitFailures.Add(1); ctx.Err() == nil {
			w.Log.Warn("cannot write offsets; retrying at the next commit", "error", err)
		}
		return
	}
	w.committed(ctx, offsets)
}

func (w *source) committed(ctx context.Context, offsets []connect.SourceOffset) {
	clear(w.moved)
	w.Counters.LastCommit.Store(time.Now().UnixMilli())
	if err := w.places.copy(ctx, offsets); err != nil {
		w.Log.Warn("cannot copy offsets to the worker's offset topic; retrying at the next commit", "error", err)
	}
	if c, ok := w.from.(connect.Committer); ok {
		if err := c.Committed(ctx, offsets); err != nil {
			w.Log.Warn("cannot notify the source of committed offsets; retrying at the next commit", "error", err)
		}
	}
}

// mustCommit ends the transaction. If that fails the task does, since nobody knows then what is in its topics until the transactional id is taken again.
// It is called with open held, and lets go of it.
func (w *source) mustCommit(ctx context.Context) {
	defer w.open.Unlock()
	w.due.Store(false)
	if w.torn { // the task is ending, and finish aborts
		return
	}
	if err := w.endTransaction(ctx); err != nil {
		w.Counters.CommitFailures.Add(1)
		w.torn = true
		w.fail(fmt.Errorf("committing a transaction: %w", advised(err)))
	}
}

func (w *source) endTransaction(ctx context.Context) error {
	if !w.begun {
		return nil
	}
	offsets := slices.Collect(maps.Values(w.moved))
	records, err := w.places.records(offsets)
	if err != nil {
		return err
	}
	if mutation.Is(mutation.OffsetsBesideTransaction) {
		records = nil
		defer func() { _ = w.places.write(ctx, offsets) }()
	}
	if err := errors.Join(batches.ProduceSync(ctx, w.client, records...), w.window.failure()); err != nil {
		return err
	}
	w.reap(ctx)
	if err := w.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	w.begun = false
	w.committed(ctx, offsets)
	return nil
}

// finish commits what is written by now, and gives up the rest.
func (w *source) finish(ctx context.Context) {
	if !w.once {
		_ = w.client.Flush(ctx)
		w.reap(ctx)
		w.commit(ctx)
		return
	}
	w.open.Lock()
	defer w.open.Unlock()
	if !w.begun || !w.torn && w.endTransaction(ctx) == nil {
		return
	}
	_ = w.client.AbortBufferedRecords(ctx)
	if err := w.client.EndTransaction(ctx, kgo.TryAbort); err != nil {
		w.Log.Warn("cannot abort a transaction; consumers are blocked until it times out or the task restarts", "error", err)
	}
}
