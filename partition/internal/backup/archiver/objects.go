package archiver

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Listed is the objects that belong to one partition, with their sizes by key.
type Listed struct {
	Partition protocol.TopicPartition
	Sizes     map[string]int64
}

// Keys returns them in order.
func (l Listed) Keys() []string { return slices.Sorted(maps.Keys(l.Sizes)) }

// EachPartition lists the objects of all partitions. visit is also called for each of some logs that has none.
func (s Series) EachPartition(logs []*points.Log, visit func(Listed, func(error)), then func(error)) {
	var open Listed
	visited := map[protocol.TopicPartition]bool{}
	flush := func(done func(error)) {
		if open.Sizes == nil {
			done(nil)
			return
		}
		visited[open.Partition] = true
		visit(open, done)
	}
	add := func(o env.Object, done func(error)) {
		stored, ours := tiering.ParseKey(o.Key)
		switch {
		case !ours:
			done(nil)
		case open.Sizes != nil && stored.Partition == open.Partition:
			open.Sizes[o.Key] = o.Size
			done(nil)
		default:
			flush(func(err error) {
				open = Listed{stored.Partition, map[string]int64{o.Key: o.Size}}
				done(err)
			})
		}
	}
	bucket.Steps(then,
		func(done func(error)) {
			s.Each(tiering.TopicsPrefix, "", func(objects []env.Object, next func(error)) {
				bucket.Each(len(objects), 1, func(i int, done func(error)) { add(objects[i], done) }, next)
			}, done)
		},
		flush,
		func(done func(error)) {
			rest := slices.DeleteFunc(slices.Clone(logs), func(l *points.Log) bool { return visited[l.Partition] })
			bucket.Each(len(rest), 1, func(i int, next func(error)) {
				visit(Listed{Partition: rest[i].Partition},
					next)
			}, done)
		})
}

// Settings downloads and decrypts the metadata of a restore point.
func (s Series) Settings(object points.Sealed, keys points.Keys, then func([]byte, error)) {
	s.Store.Read(object.Object, tiering.EntryBytesMax, func(data []byte, err error) {
		if err != nil {
			then(nil, s.Named(object.Object, err))
			return
		}
		s.Store.Offload(func() (err error) {
			data, err = keys.Open(data)
			return err
		}, func(err error) { then(data, s.Named(object.Object, err)) })
	})
}
