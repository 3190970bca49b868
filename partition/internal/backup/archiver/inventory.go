package archiver

import (
	"fmt"
	"hash/fnv"
	"math"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Inventory is a listing of chunks and pages. It tells which of them a restore could not read.
type Inventory struct {
	series Series
	// objects are kept by the hashes of their keys, because there can be millions.
	objects map[uint64]listing
	bytes   int64
	// suspects were damaged in an earlier audit, which a listing may not show.
	suspects map[string]bool
}

type listing struct {
	size     int32
	archived bool
}

func hashOf(key string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(key))
	return h.Sum64()
}

// NewInventory returns an empty one. known may be nil.
func NewInventory(s Series, known *points.Damage) *Inventory {
	v := &Inventory{series: s, objects: map[uint64]listing{}, suspects: map[string]bool{}}
	if known != nil {
		for _, key := range known.Objects {
			v.suspects[key] = true
		}
	}
	return v
}

// List adds the objects under a prefix.
func (v *Inventory) List(prefix string, then func(error)) {
	v.series.Each(prefix, "", func(objects []env.Object, next func(error)) {
		for _, o := range objects {
			v.objects[hashOf(o.Key)] = listing{int32(min(o.Size, math.MaxInt32)), o.Archived}
			v.bytes += o.Size
		}
		next(nil)
	}, then)
}

// Check fails unless the object of a chunk is listed, long enough and not archived. It also verifies the checksum if
// download is set, or the object is a suspect.
func (v *Inventory) Check(l *points.Log, e tiering.Extent, download bool, then func(error)) {
	key := e.Key(l.Partition)
	done := func(err error) { then(v.series.Named(key, err)) }
	switch o, ok := v.objects[hashOf(key)]; {
	case !ok:
		done(ErrMissing)
	case int64(o.size) < int64(e.Position)+int64(e.Size):
		done(fmt.Errorf("%w: it has only %d bytes", tiering.ErrCorrupt, o.size))
	case download || v.suspects[key]:
		v.series.Store.Extent(l.Partition, e, done, e.Verify)
	case o.archived: // the store may have a temporary copy
		v.series.probe(key, then)
	default:
		then(nil)
	}
}

// looksIntact reports whether only a download would find an object's damage again.
func (v *Inventory) looksIntact(key string) bool {
	o, ok := v.objects[hashOf(key)]
	return ok && !o.archived
}

// probe reads the first byte of an object.
func (s Series) probe(key string, then func(error)) {
	s.Store.ReadAt(key, 0, make([]byte, 1), func(err error) { then(s.Named(key, err)) })
}
