package logpair

import (
	"context"
	"errors"
	"hash/maphash"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// KeysMax bounds the keys in memory, at about 50 bytes each. A partition with more is read several times.
const KeysMax = 800_000

// KeyVersion is the last record of a key.
type KeyVersion struct {
	Offset int64
	Value  uint64 // a hash; 0 if the key is absent or deleted
}

// KeyRange is a part of a compacted log that has no open transaction.
type KeyRange struct {
	clusterapi.Log
	First, End int64
}

// keyTable holds one shard of the keys of two logs, by a 128-bit hash.
type keyTable struct {
	seeds         [2]maphash.Seed
	shard, shards uint64
	limit         int
	keys          map[[2]uint64][2]KeyVersion
	start         int64 // retention has deleted the records before it on one side
}

var errTableFull = errors.New("too many keys")

// CompareKeys passes the versions of each key on the two sides to f. It omits keys that were written after a range,
// because compaction may have removed them from it.
func CompareKeys(ctx context.Context, sides [2]KeyRange, limit int, f func([2]KeyVersion)) error {
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	var scan func(shard, shards uint64) error
	scan = func(shard, shards uint64) error {
		t := &keyTable{seeds: seeds, shard: shard, shards: shards, limit: limit, keys: map[[2]uint64][2]KeyVersion{}}
		err := t.fill(ctx, sides)
		if errors.Is(err, errTableFull) {
			t.keys, err = nil, nil
			for i := uint64(0); i < 4 && err == nil; i++ {
				err = scan(shard+i*shards, 4*shards)
			}
		}
		for _, versions := range t.keys {
			if err == nil && max(versions[0].Offset, versions[1].Offset) >= t.start {
				f(versions)
			}
		}
		return err
	}
	return scan(0, 1)
}

func (t *keyTable) hash(key []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(t.seeds[0], key), maphash.Bytes(t.seeds[1], key)}
}

func (t *keyTable) fill(ctx context.Context, sides [2]KeyRange) error {
	for i, side := range sides {
		err := side.ReadCommitted(side.First, side.End).Each(ctx, func(r record.Record) error {
			if key := t.hash(r.Key); r.Key != nil && key[0]%t.shards == t.shard {
				versions := t.keys[key]
				versions[i] = KeyVersion{Offset: r.Offset}
				if r.Value != nil {
					versions[i].Value = maphash.Bytes(t.seeds[0], r.Value) | 1
				}
				t.keys[key] = versions
				if len(t.keys) > t.limit {
					return errTableFull
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, side := range sides {
		now := side.Cluster.Bounds(ctx, []*clusterapi.Topic{side.Topic})[side.Key()]
		if now.Err != nil {
			return now.Err
		}
		if side.Topic.Deletes() {
			t.start = max(t.start, now.Start)
		}
		err := side.ReadCommitted(side.End, now.Stable).Each(ctx, func(r record.Record) error {
			delete(t.keys, t.hash(r.Key))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// liveKeys compares what a reader of the whole compacted log ends up with.
func (c Check) liveKeys(ctx context.Context) error {
	var count int
	var example [2]KeyVersion
	sides := [2]KeyRange{{c.SourceLog, c.Source.Start, c.Stable}, {c.TargetLog, c.Target.Start, c.Stable}}
	err := CompareKeys(ctx, sides, KeysMax, func(v [2]KeyVersion) {
		if v[0] == v[1] || v[0].Value == 0 && v[1].Value == 0 {
			return
		}
		count++
		if count == 1 || v[0].Offset+v[1].Offset < example[0].Offset+example[1].Offset {
			example = v
		}
	})
	if err != nil || count == 0 {
		return err
	}
	side, what := 0, "is missing or different on the target"
	if example[0].Value == 0 {
		side, what = 1, "was deleted on the source, whose tombstone expired before it was copied"
	}
	var key string
	offset := example[side].Offset
	_ = sides[side].Read(offset, offset+1).Each(ctx, func(r record.Record) error { // the offset suffices if it fails
		key = string(r.Key)
		return nil
	})
	return mismatchf("live keys differ (%d): key %.80q at offset %d %s", count, key, offset, what)
}
