package archiver

import (
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Listed is the objects that belong to one partition.
type Listed struct {
	Partition protocol.TopicPartition
	Keys      []string
}

// EachPartition lists the objects of all partitions.
func (s Series) EachPartition(visit func(Listed, func(error)), then func(error)) {
	var open Listed
	flush := func(done func(error)) {
		if open.Keys == nil {
			done(nil)
			return
		}
		visit(open, done)
	}
	add := func(o env.Object, done func(error)) {
		stored, ours := tiering.ParseKey(o.Key)
		switch {
		case !ours:
			done(nil)
		case open.Keys != nil && stored.Partition == open.Partition:
			open.Keys = append(open.Keys, o.Key)
			done(nil)
		default:
			flush(func(err error) {
				open = Listed{stored.Partition, []string{o.Key}}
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
		flush)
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
