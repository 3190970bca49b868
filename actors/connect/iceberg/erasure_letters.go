package iceberg

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
)

// In an upsert table with an explicit bound on erasure, a tombstone also deletes the earlier dead letters of its key.
// That is committed before the tombstone is, so a writer that fails in between repeats it.

// letterErasure is the part of a batch that concerns those. Keys are compared as bytes.
type letterErasure struct {
	letters    map[keyHash]bool  // the keys of its dead letters
	tombstones map[keyHash]place // the last of each key
}

func hashOfBytes(key []byte) keyHash {
	sum := sha256.Sum256(key)
	return keyHash(sum[:])
}

func (w *writer) erasesLetters() bool { return w.upserts != nil && w.task.Config.Int(erasureLag) >= 0 }

// noteLetter is told of each dead letter before it is added to the batch.
func (w *writer) noteLetter(key []byte) {
	if !w.erasesLetters() {
		return
	}
	if w.dead.rows.footprint() == 0 || w.erasure.letters == nil {
		w.erasure.letters = map[keyHash]bool{}
	}
	w.erasure.letters[hashOfBytes(key)] = true
}

// noteTombstone is told of each record before it is added. It commits a batch that has a dead letter to delete.
func (w *writer) noteTombstone(ctx context.Context, r *connect.Record) error {
	if r.Value.Value != nil || r.Key.Value == nil || !w.erasesLetters() {
		return nil
	}
	key := hashOfBytes(w.values.bytes(r.Key))
	if w.dead.rows.footprint() > 0 && w.erasure.letters[key] {
		if err := w.commit(ctx); err != nil {
			return err
		}
	}
	if w.erasure.tombstones == nil {
		w.erasure.tombstones = map[keyHash]place{}
	}
	w.erasure.tombstones[key] = place{r.Original.Partition, r.Offset}
	return nil
}

// eraseLetters deletes the dead letters that precede the tombstones of the batch.
func (w *writer) eraseLetters(ctx context.Context) (err error) {
	if len(w.erasure.tombstones) == 0 {
		return nil
	} else if err := w.deliverDeadLetters(ctx); err != nil {
		return err
	}
	if t := w.dead.table; t != nil {
		err = t.Commit(ctx, table.NewSnapshotID(), func() (*table.Edit, error) { return w.planLetterErasure(ctx) })
	}
	if err == nil {
		w.erasure.tombstones = nil
	}
	return err
}

// planLetterErasure returns nil if there is nothing to delete.
func (w *writer) planLetterErasure(ctx context.Context) (e *table.Edit, _ error) {
	t := w.dead.table
	for _, f := range t.Data {
		positions, err := w.outdatedLetters(ctx, f)
		if err != nil {
			return nil, err
		} else if positions == nil {
			continue
		}
		deleted, err := t.Deleted(ctx, f)
		if err != nil {
			return nil, err
		}
		positions = slices.Compact(slices.Sorted(slices.Values(append(positions, deleted...))))
		if len(positions) == len(deleted) {
			continue
		} else if e == nil {
			e = &table.Edit{Checkpoint: t.Checkpoint, Removed: map[string]bool{}}
		}
		if err := t.Delete(e, f, positions); err != nil {
			return nil, err
		}
	}
	return e, nil
}

// outdatedLetters returns the positions of the rows of a file that a tombstone of the batch follows.
func (w *writer) outdatedLetters(ctx context.Context, f format.File) (positions []int64, _ error) {
	ids, err := columnIDs(w.dead.table, columns.Key)
	if err != nil {
		return nil, err
	}
	found := map[int64]place{}
	err = w.dead.table.ReadColumns(ctx, f, ids, func(_ int, row int64, v any) error {
		if key, ok := v.([]byte); ok {
			if tombstone, ok := w.erasure.tombstones[hashOfBytes(key)]; ok {
				found[row] = tombstone
			}
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		return nil, err
	}
	places, err := placesOf(ctx, w.dead.table, f)
	if err != nil {
		return nil, err
	}
	for row, tombstone := range found {
		if letter := places[row]; letter.partition != tombstone.partition || letter.offset < tombstone.offset {
			positions = append(positions, row)
		}
	}
	return positions, nil
}
