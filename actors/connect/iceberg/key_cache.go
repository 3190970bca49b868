package iceberg

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

const (
	rowKeySize = 32 // bytes
	// deletesMin is how many deletes a table remembers however full the caches are.
	deletesMin = 256
)

// eachKey visits the rows of a data file whose keys are wanted, deleted ones too, in the order of their positions.
func (u *upserts) eachKey(ctx context.Context, f format.File, wanted func(keyHash) bool,
	visit func(position int64, key rowKey) error,
) (err error) {
	var positions []int64 // of keys, unless that has all rows
	keys, whole := u.keys[f.Path]
	if !whole {
		whole = u.chargeCaches(u.cacheSize() + rowKeySize*f.Records)
		keys, positions, err = u.readKeys(ctx, f, whole, wanted)
		if err != nil {
			return fmt.Errorf("finding the rows to replace: %w", err)
		} else if whole {
			u.cache(f.Path, keys)
		}
	}
	for i := 0; i < len(keys) && err == nil; i++ {
		if !whole {
			err = visit(positions[i], keys[i])
		} else if wanted(keys[i].hash) {
			err = visit(int64(i), keys[i])
		}
	}
	return err
}

// readKeys returns the keys of all rows of a file, or the wanted ones and their positions.
func (u *upserts) readKeys(ctx context.Context, f format.File, all bool, wanted func(keyHash) bool,
) (keys []rowKey, positions []int64, _ error) {
	ids, err := columnIDs(u.table, columns.Key, columns.Partition, columns.Timestamp)
	if err != nil {
		return nil, nil, err
	}
	if all {
		keys = make([]rowKey, f.Records)
	}
	err = u.table.ReadColumns(ctx, f, ids[:1], func(_ int, row int64, v any) error {
		key, ok := v.([]byte)
		if !ok {
			return nil
		}
		hash, err := u.hash(ctx, key)
		if all {
			keys[row].hash = hash
		} else if wanted(hash) {
			keys, positions = append(keys, rowKey{hash: hash}), append(positions, row)
		}
		return err
	})
	if err != nil || len(keys) == 0 {
		return nil, nil, err
	}
	next := 0 // in positions
	return keys, positions, u.table.ReadColumns(ctx, f, ids[1:], func(_ int, row int64, v any) error {
		if row == 0 {
			next = 0
		}
		if !all && (next == len(positions) || positions[next] != row) {
			return nil
		}
		switch v := v.(type) {
		case int32:
			keys[next].partition = v
		case int64:
			keys[next].timestamp = v / 1000
		}
		next++
		return nil
	})
}

func (u *upserts) cacheSize() int64 {
	return rowKeySize*int64(u.cached) + changeCost*int64(max(0, len(u.deletes)-deletesMin))
}

// cache keeps the keys of a file if the budget has room.
func (u *upserts) cache(path string, keys []rowKey) {
	if _, ok := u.keys[path]; !ok && u.chargeCaches(u.cacheSize()+rowKeySize*int64(len(keys))) {
		u.keys[path], u.cached = keys, u.cached+len(keys)
	}
}

// trimCaches keeps them within the budget. An idle table leaves its room to others once that is scarce. u may be nil.
func (u *upserts) trimCaches() {
	if u == nil {
		return
	}
	m := u.lake.memory
	idle := now()-u.table.Checkpoint.Time > idleAfter*intervalOf(u.task.Config)
	if idle && m.caches.Load()-u.charged.caches > m.total/16 || !u.chargeCaches(u.cacheSize()) {
		u.keys, u.cached = map[string][]rowKey{}, 0
	}
	if !u.chargeCaches(u.cacheSize()) {
		u.deletes = map[keyHash]rowKey{}
		u.chargeCaches(0)
	}
}
