package link

import (
	"context"
	"errors"
	"hash/maphash"

	"github.com/troupe-broker/troupe/actors/record"
)

// keysMax bounds the keys in memory, at about 50 bytes each. A partition with more is read several times.
const keysMax = 800_000

// keyVersion is the last record of a key.
type keyVersion struct {
	offset int64
	value  uint64 // a hash; 0 if the key is absent or deleted
}

// keyRange is a part of a compacted log that has no open transaction.
type keyRange struct {
	log
	first, end int64
}

// keyTable holds one shard of the keys of two logs, by a 128-bit hash.
type keyTable struct {
	seeds         [2]maphash.Seed
	shard, shards uint64
	limit         int
	keys          map[[2]uint64][2]keyVersion
	start         int64 // retention has deleted the records before it on one side
}

var errTableFull = errors.New("too many keys")

// compareKeys passes the versions of each key on the two sides to f. It omits keys that were written after a range,
// because compaction may have removed them from it.
func compareKeys(ctx context.Context, sides [2]keyRange, limit int, f func([2]keyVersion)) error {
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	var scan func(shard, shards uint64) error
	scan = func(shard, shards uint64) error {
		t := &keyTable{seeds: seeds, shard: shard, shards: shards, limit: limit, keys: map[[2]uint64][2]keyVersion{}}
		err := t.fill(ctx, sides)
		if errors.Is(err, errTableFull) {
			t.keys, err = nil, nil
			for i := uint64(0); i < 4 && err == nil; i++ {
				err = scan(shard+i*shards, 4*shards)
			}
		}
		for _, versions := range t.keys {
			if err == nil && max(versions[0].offset, versions[1].offset) >= t.start {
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

func (t *keyTable) fill(ctx context.Context, sides [2]keyRange) error {
	for i, side := range sides {
		err := side.readCommitted(side.first, side.end).each(ctx, func(r record.Record) error {
			if key := t.hash(r.Key); r.Key != nil && key[0]%t.shards == t.shard {
				versions := t.keys[key]
				versions[i] = keyVersion{offset: r.Offset}
				if r.Value != nil {
					versions[i].value = maphash.Bytes(t.seeds[0], r.Value) | 1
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
		now := side.cluster.bounds(ctx, []*topic{side.topic})[side.key()]
		if now.err != nil {
			return now.err
		}
		if side.topic.deletes() {
			t.start = max(t.start, now.start)
		}
		err := side.readCommitted(side.end, now.stable).each(ctx, func(r record.Record) error {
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
func (c check) liveKeys(ctx context.Context) error {
	var count int
	var example [2]keyVersion
	sides := [2]keyRange{{c.from, c.source.start, c.stable}, {c.to, c.target.start, c.stable}}
	err := compareKeys(ctx, sides, keysMax, func(v [2]keyVersion) {
		if v[0] == v[1] || v[0].value == 0 && v[1].value == 0 {
			return
		}
		count++
		if count == 1 || v[0].offset+v[1].offset < example[0].offset+example[1].offset {
			example = v
		}
	})
	if err != nil || count == 0 {
		return err
	}
	side, what := 0, "is missing or different on the target"
	if example[0].value == 0 {
		side, what = 1, "was deleted on the source, whose tombstone expired before it was copied"
	}
	var key string
	offset := example[side].offset
	_ = sides[side].read(offset, offset+1).each(ctx, func(r record.Record) error { // the offset suffices if it fails
		key = string(r.Key)
		return nil
	})
	return mismatchf("live keys differ (%d): key %.80q at offset %d %s", count, key, offset, what)
}
