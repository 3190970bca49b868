package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
)

const (
	// batchFilesMax bounds the files of a commit. It also lets a backfill keep its progress.
	batchFilesMax = 256
	// idleAfter is the number of intervals without records after which all small files are merged.
	idleAfter = 5
)

// batch is what the next commit has besides files and offsets.
type batch struct {
	skipped  int64
	warnings []string
	// sealed is set at the first attempt to commit. No record is added after that, because an attempt that has failed
	// may still take effect.
	sealed *sealed
}

type sealed struct {
	rules.Batch
	snapshotID int64
	sweeps     []rules.Sweep
}

// makeRoom keeps the batch within its bounds, and completes what an earlier error has interrupted.
func (w *writer) makeRoom(ctx context.Context) error {
	if w.batch.sealed != nil || len(w.rows.files)+w.dead.rows.count() >= batchFilesMax || w.upserts.isFull() {
		return w.commit(ctx)
	}
	return errors.Join(w.rows.trim(ctx), w.dead.rows.trim(ctx))
}

// seal stores the files of the batch.
func (w *writer) seal(ctx context.Context) error {
	if err := w.rows.store(ctx); err != nil {
		return err
	}
	if w.upserts != nil {
		if err := w.upserts.completeRows(ctx); err != nil {
			return err
		}
	}
	if err := errors.Join(w.rows.store(ctx), w.dead.rows.store(ctx), w.upserts.findSweepOffsets(ctx)); err != nil {
		return err
	}
	if column := w.rows.misread; column != "" {
		w.warn(hint + "DuckDB 1.5 can miss rows when it filters on " + column + ", because it computes other " +
			"partitions for times before 1970 and for combined characters: change " + partitionBy + ", and rebuild")
	}
	b := rules.Batch{
		Spans: map[int32]rules.Span{}, Skipped: w.batch.skipped, Warnings: w.batch.warnings,
		DeadLetters: w.dead.files(), Copy: w.upserts.sealCopy(),
	}
	for partition, at := range w.partitions {
		if at.read.Next > at.committed {
			b.Spans[partition] = rules.Span{From: at.committed, To: at.read}
		}
	}
	w.batch = batch{sealed: &sealed{b, table.NewSnapshotID(), w.upserts.dueSweeps()}}
	return nil
}

func (w *writer) hasBatch() bool {
	for _, at := range w.partitions {
		if at.read.Next > at.committed {
			return true
		}
	}
	return w.batch.sealed != nil || w.upserts != nil && (w.upserts.unsaved || w.upserts.dueSweeps() != nil)
}

// commit commits the batch. After a retriable error it must be called again.
func (w *writer) commit(ctx context.Context) (err error) {
	if !w.hasBatch() {
		return nil
	}
	defer func() {
		if err != nil {
			w.failures++
		}
	}()
	if w.batch.sealed == nil {
		if err := w.seal(ctx); err != nil {
			return err
		}
	}
	if err := w.checkTopic(ctx); err != nil {
		return err
	}
	b := w.batch.sealed
	if err := w.table.Commit(ctx, b.snapshotID, func() (*table.Edit, error) { return w.plan(ctx, b) }); err != nil {
		return err
	}
	for partition, span := range b.Spans {
		w.partitions[partition].committed = span.To.Next
	}
	w.upserts.committed()
	w.discard()
	w.batch.sealed, w.commits = nil, w.commits+1
	return nil
}

// plan returns the commit of a batch to the latest version of the table.
func (w *writer) plan(ctx context.Context, b *sealed) (_ *table.Edit, err error) {
	if err := w.checkOwner(ctx, w.table.Metadata); err != nil {
		return nil, err
	}
	e := &table.Edit{Removed: map[string]bool{}}
	e.Checkpoint, err = w.table.Checkpoint.Admit(b.Batch, now())
	if err != nil {
		return nil, err
	}
	if b.DeadLetters != nil { // they replace those of the checkpoint
		for _, f := range b.DeadLetters.Files {
			err = errors.Join(err, w.table.Checkpoint.CheckFloor(w.table.Metadata, f.Path))
		}
		if err != nil {
			return nil, err
		} else if err := w.deliverDeadLetters(ctx); err != nil {
			return nil, err
		}
	}
	if err := w.eraseLetters(ctx); err != nil {
		return nil, err
	}
	e.Added = w.rows.complete()
	if err = w.table.CheckStored(ctx, slices.Concat(e.Added, w.dead.rows.complete())); err == nil && w.upserts != nil {
		err = w.upserts.plan(ctx, e, b.sweeps)
	}
	return e, err
}

// flush commits, and finds out whether the table has changed under the writer.
func (w *writer) flush(ctx context.Context) error {
	if w.table == nil {
		for _, at := range w.partitions {
			at.committed = at.read.Next // there were no records, so the table will begin here
		}
		return w.checkTopic(ctx)
	}
	if !w.hasBatch() {
		if err := errors.Join(w.checkTopic(ctx), w.table.Refresh(ctx)); err != nil {
			return err
		}
	}
	if err := w.keepOwner(ctx); err != nil {
		return err
	}
	if err := w.upserts.beforeFlush(ctx); err != nil {
		return err
	}
	for w.hasBatch() { // twice if offsets have advanced since the batch was sealed
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	for partition, at := range w.partitions {
		if has := w.table.Checkpoint.Offsets[partition].Next; has != at.committed {
			return fmt.Errorf("%w: the table has moved from offset %d of partition %d to %d",
				rules.ErrFenced, at.committed, partition, has)
		}
	}
	if err := w.upserts.afterFlush(ctx); err != nil {
		return err
	}
	if err := w.followSettings(ctx, false); err != nil {
		return err
	}
	return w.deliverDeadLetters(ctx)
}

// maintain follows a flush, in the task that has partition 0. Its failures do not stop the table.
func (w *writer) maintain(ctx context.Context) {
	if w.table == nil || w.partitions[0] == nil {
		return
	}
	idle := now()-w.table.Checkpoint.Time > idleAfter*intervalOf(w.task.Config)
	// The flush has delivered the dead letters of this version, so no others below its floor can follow.
	floor := w.table.Floor()
	failures := []error{
		w.table.Compact(ctx, idle), w.erase(ctx), w.table.Expire(ctx), w.table.Sweep(ctx, rules.Floor{}),
	}
	if d := w.dead.table; d != nil {
		failures = append(failures, d.Compact(ctx, idle), d.Expire(ctx), d.Sweep(ctx, floor))
	}
	failures = slices.DeleteFunc(failures, func(err error) bool {
		return err == nil || errors.Is(err, rules.ErrFenced)
	})
	w.maintenanceError = nil
	if len(failures) > 0 && ctx.Err() == nil {
		w.maintenanceError = failures[0]
		if errors.Is(failures[0], connect.ErrRetriable) {
			w.task.Log.Warn("table maintenance failed; it is retried", "table", w.name.String(), "error", failures[0])
		} else {
			connect.Warn(w.task.Log, "maintenance of table %s failed: %v", w.name, failures[0])
		}
	}
}
