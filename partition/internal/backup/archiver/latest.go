package archiver

import (
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
)

// Latest lets tiered storage read the last catalog of a series. Its name is empty until the cluster has one.
func Latest(store env.ObjectStore, name func() string) uploader.OpenBackup {
	return func(loop bucket.Loop, then func(bucket.Client, *points.Catalog, error)) {
		s := Open(bucket.NewLoopClient(loop, &bucket.Bucket{Store: store}), name())
		if s.Name == "" {
			then(s.Store, nil, nil)
			return
		}
		s.Sequences(0, func(all []int64, err error) {
			if err != nil || len(all) == 0 {
				then(s.Store, nil, err)
				return
			}
			s.Load(nil, all[len(all)-1], func(c *points.Catalog, err error) { then(s.Store, c, err) })
		})
	}
}
