package iceberg

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// The writer keeps no index from keys to rows, which every other commit to the table would invalidate. A commit scans
// the keys of all data files for those that the batch has changed. Files never change, so their keys are cached.
const changesMax = 500_000 // keys of a batch, and deletes that are remembered after it

type keyHash [16]byte

// rowKey is the key of a row, and what orders it.
type rowKey struct {
	hash      keyHash
	timestamp int64
	partition int32
}

// outlasts reports whether a row stays although another record with its key is read after it. Offsets order the records
// of one partition. Across partitions only timestamps do.
func (k rowKey) outlasts(later rowKey) bool {
	return k.partition != later.partition && k.timestamp > later.timestamp
}

// change is the last record of the batch with a key.
type change struct {
	rowKey
	file     *file // nil for a delete, and while the row is incomplete
	position int64
}

// upserts keeps one row for each key. The methods that every writer calls accept nil.
type upserts struct {
	*writer
	changes   map[keyHash]change
	truncated bool               // the batch deletes all rows of the table
	deletes   map[keyHash]rowKey // of earlier batches, in a topic with several partitions
	keys      map[string][]rowKey
	cached    int
	incompleteRows
	copying

	// tombstoneAge is delete.retention.ms of a compacted topic, and otherwise -1. If the table was not flushed for that
	// long, compaction may have removed tombstones up to the time behindUntil.
	tombstoneAge, flushed, behindUntil int64
}

func newUpserts(w *writer, topic connect.Config, flushed int64) *upserts {
	u := &upserts{
		writer: w, changes: map[keyHash]change{}, deletes: map[keyHash]rowKey{}, keys: map[string][]rowKey{},
		tombstoneAge: -1, flushed: flushed,
	}
	u.columns = map[*columns.Shape][]rules.Column{}
	if isCompacted(topic) {
		u.tombstoneAge = topic.Int("delete.retention.ms")
	}
	return u
}

func (u *upserts) isFull() bool {
	return u != nil && (len(u.changes) >= changesMax || u.incompleteBytes >= bufferExtra)
}

func (u *upserts) checkBehind() {
	if u.flushed > 0 && u.tombstoneAge >= 0 && now()-u.flushed > max(u.tombstoneAge, 2*intervalOf(u.task.Config)) {
		u.behindUntil = now()
	}
}

func (u *upserts) beforeFlush(ctx context.Context) error {
	if u != nil && u.batch.sealed == nil {
		u.accept()
	}
	return u.findSweepOffsets(ctx)
}

func (u *upserts) afterFlush(ctx context.Context) error {
	if u == nil {
		return nil
	}
	if u.copy.Version != u.table.Checkpoint.Copy.Current() {
		return fmt.Errorf("%w: the table's state as a copy has changed", rules.ErrFenced)
	}
	u.checkBehind()
	u.flushed = now()
	u.reportCopy()
	return u.dropFormerColumns(ctx)
}

// noteGap is told of a record that does not have the next offset.
func (u *upserts) noteGap(r *columns.Row) {
	u.checkBehind()
	if r.Timestamp <= u.behindUntil && len(u.table.Data) > 0 {
		u.warn("the table was behind for longer than delete.retention.ms, so it may have rows whose tombstones were " +
			"compacted away: " + startOver)
		u.noteLoss("compaction may have removed deletes before the table had them", u.behindUntil)
	}
}

var errNoKey = errors.New("the record has no key, and the table is in upsert mode")

// decode returns the row of a record, which is null for a delete. The error may be errTruncate.
func (u *upserts) decode(ctx context.Context, source *connect.Record, r *columns.Row) (value, error) {
	v, err := u.valueOf(ctx, source, r)
	if err != nil {
		return v, err
	}
	debezium := isEnvelope(v.shape)
	if v.shape != nil && u.table.Properties[keysKey] == "" {
		byFields := debezium || u.copy.Database && v.shape.Kind == format.Struct
		if err := u.setProperty(ctx, keysKey, map[bool]string{true: bySchema, false: asBytes}[byFields]); err != nil {
			return v, err
		}
	}
	if debezium {
		u.observeEnvelope(v, r)
		after := v.shape.Member("after").Shape
		v, err = rowOf(v)
		if u.mark.Void {
			v.shape = after
		}
	} else if v.shape != nil && !v.shape.Kind.IsNested() {
		v, err = u.plainEvent(v, r.Value)
	}
	if errors.Is(err, errTruncate) {
		return v, err
	}
	return v, unfit(err)
}

// addVoid gives the table the columns of a record that has no row.
func (u *upserts) addVoid(ctx context.Context, row *columns.Shape) error {
	if !u.declared {
		return nil
	}
	_, err := u.bind(ctx, row)
	return err
}

func (u *upserts) add(ctx context.Context, source *connect.Record, r *columns.Row) error {
	u.beginRecord(r)
	v, err := u.decode(ctx, source, r)
	if errors.Is(err, errTruncate) {
		return u.truncate()
	} else if err != nil {
		return err
	}
	if u.mark.Void && u.mark.Phase == copymark.Stale { // it may have only the key's columns
		return nil
	}
	u.observeColumns(v.shape, r)
	if u.mark.Void {
		return u.addVoid(ctx, v.shape)
	}
	if r.Key == nil {
		return unfit(errNoKey)
	}
	var row *connect.Struct
	if v.data != nil {
		again := func() (value, error) { return u.decode(ctx, source, r) }
		if row, err = u.projectCopy(ctx, v, r, again); err != nil { // which may commit the batch
			return err
		}
		u.copy.AddRow(u.mark.Epoch)
	}
	key := rowKey{timestamp: r.Timestamp, partition: r.Partition}
	key.hash, err = u.hash(ctx, r.Key)
	if err != nil {
		return err
	}
	earlier, changed := u.changes[key.hash]
	deleted, wasDeleted := u.deletes[key.hash]
	if !changed && wasDeleted && deleted.outlasts(key) || changed && u.stays(earlier.rowKey, key) {
		return nil
	}
	latest, held := change{rowKey: key}, false
	if row != nil && v.shape.Kind == format.Struct { // a transform may have removed the envelope
		held, err = u.hold(row, r, key)
	}
	if err == nil && row != nil && !held {
		latest, err = u.write(row, sizeOf(r), key)
	}
	if err != nil {
		return err
	}
	if !held {
		delete(u.incomplete, key.hash)
		u.noteWholeRow(key.hash)
	}
	u.changes[key.hash] = latest
	if earlier.file != nil {
		earlier.file.deleted = append(earlier.file.deleted, earlier.position)
	}
	return nil
}

const splitKeys = "a key has records in several partitions; their timestamps decide which is current"

// stays is outlasts with a warning.
func (u *upserts) stays(row, later rowKey) bool {
	if row.partition != later.partition {
		u.warn(splitKeys)
	}
	return row.outlasts(later)
}

func (u *upserts) write(row *connect.Struct, size int64, key rowKey) (change, error) {
	f, err := u.rows.add(row, size, &key)
	if err != nil {
		return change{}, err
	}
	return change{key, f, int64(len(f.keys) - 1)}, nil
}

// truncate deletes all rows.
func (u *upserts) truncate() error {
	if u.mark.Generation > 0 { // a sweep does it, and only for this source
		return nil
	}
	if len(u.starts) > 1 {
		return &StopError{"the source table was truncated, and that event has no order among several partitions",
			"copy the source table again, to a new topic"}
	}
	for _, c := range u.changes {
		if c.file != nil {
			c.file.deleted = append(c.file.deleted, c.position)
		}
	}
	clear(u.changes)
	u.incompleteRows, u.truncated = incompleteRows{}, true
	u.copy.Remove(func(rules.Fault) bool { return true })
	return nil
}

// plan adds the deletes of the batch and of its sweeps to its commit.
func (u *upserts) plan(ctx context.Context, e *table.Edit, sweeps []rules.Sweep) error {
	s := &sweeper{table: u.table, sweeps: sweeps, unknown: map[string]bool{}}
	outlasted := map[*file][]int64{}
	for _, f := range u.table.Data {
		if u.truncated || s.takesAll(f) {
			e.Removed[f.Path] = true
			continue
		}
		var replaced []int64
		deleted, err := u.scan(ctx, f, func(h keyHash) bool { _, ok := u.changes[h]; return ok },
			func(position int64, key rowKey) {
				if c := u.changes[key.hash]; !u.stays(key, c.rowKey) {
					replaced = append(replaced, position)
				} else if c.file != nil {
					outlasted[c.file] = append(outlasted[c.file], c.position)
				}
			})
		if err == nil && !s.isIdle() {
			deleted, err = u.table.Deleted(ctx, f)
		}
		if err == nil {
			err = u.planFile(ctx, e, s, f, deleted, replaced)
		}
		if err != nil {
			return err
		}
	}
	for _, f := range u.rows.files {
		if err := u.planFile(ctx, e, s, f.File, nil, slices.Concat(f.deleted, outlasted[f])); err != nil {
			return err
		}
	}
	s.finish(e.Checkpoint.Copy)
	return nil
}

// planFile deletes the replaced and the stale rows of a file that has some deleted rows already.
func (u *upserts) planFile(ctx context.Context, e *table.Edit, s *sweeper, f format.File, deleted, replaced []int64,
) error {
	all := slices.Concat(deleted, replaced)
	slices.Sort(all)
	all = slices.Compact(all)
	stale, err := s.stale(ctx, f, all)
	if err != nil || replaced == nil && stale == nil {
		return err
	}
	return u.table.Delete(e, f, append(all, stale...))
}

// scan visits the live rows of a data file whose keys are wanted. If there are any, it returns the deleted positions.
func (u *upserts) scan(ctx context.Context, f format.File, wanted func(keyHash) bool, visit func(int64, rowKey),
) (deleted []int64, _ error) {
	if len(u.changes) == 0 {
		return nil, nil
	}
	loaded := false
	err := u.eachKey(ctx, f, wanted, func(position int64, key rowKey) (err error) {
		if !loaded {
			if deleted, err = u.table.Deleted(ctx, f); err != nil {
				return err
			}
			loaded = true
		}
		if _, gone := slices.BinarySearch(deleted, position); !gone {
			visit(position, key)
		}
		return nil
	})
	return deleted, err
}

// committed ends the batch.
func (u *upserts) committed() {
	if u == nil {
		return
	}
	u.loadCopy()
	known := u.keys
	for _, f := range u.rows.files {
		known[f.Path] = slices.Clone(f.keys) // without the spare capacity
	}
	u.keys, u.cached = map[string][]rowKey{}, 0
	for _, f := range u.table.Data {
		if keys, ok := known[f.Path]; ok {
			u.cache(f.Path, keys)
		}
	}
	if len(u.deletes) >= changesMax {
		clear(u.deletes)
	}
	for hash, c := range u.changes {
		if c.file == nil && len(u.starts) > 1 {
			u.deletes[hash] = c.rowKey
		}
	}
	u.changes, u.truncated = map[keyHash]change{}, false
	u.trimCaches()
}

// keysKey is the table property that says how keys are compared. Those of Debezium are compared by their fields,
// because their bytes change with their schema. Others are compared as bytes, as log compaction does.
const keysKey = "troupe.key.format"

func (u *upserts) hash(ctx context.Context, key []byte) (keyHash, error) {
	if _, framed := frameOf(key, nil); u.table.Properties[keysKey] == bySchema && (framed || isEnvelopeJSON(key)) {
		v, err := u.values.parse(ctx, u.topic+"-key", key, nil)
		if errors.Is(err, connect.ErrRetriable) {
			return keyHash{}, err
		} else if err == nil && v.shape != nil {
			if identity, err := columns.AppendIdentity(nil, v.shape, v.data); err == nil {
				key = identity
			}
		}
	}
	sum := sha256.Sum256(key)
	return keyHash(sum[:]), nil
}
