package archiver

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
)

// Latest lets tiered storage read the last catalog of each series of a cluster.
func Latest(store env.ObjectStore) uploader.OpenBackups {
	return func(loop bucket.Loop, cluster string, then func([]uploader.Backup, error)) {
		root := bucket.NewLoopClient(loop, &bucket.Bucket{Store: store})
		ListSeries(root, func(names []string, err error) {
			if err != nil {
				then(nil, err)
				return
			}
			var all []uploader.Backup
			names = seriesOf(cluster, names)
			bucket.Each(len(names), 1, func(i int, done func(error)) {
				s := Open(root, names[i])
				s.loadLast(func(c *points.Catalog, err error) {
					if c != nil && err == nil {
						all = append(all, uploader.Backup{Store: s.Store, Catalog: c})
					}
					done(exceptDamage(err)) // the auditor reports damage
				})
			}, func(err error) { then(all, err) })
		})
	}
}

// seriesOf returns those of some series that belong to a cluster, newest first.
func seriesOf(cluster string, names []string) []string {
	numbers := map[string]int{}
	names = slices.DeleteFunc(names, func(name string) bool {
		number, own := points.SeriesNumber(cluster, name)
		numbers[name] = number
		return !own
	})
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(numbers[b], numbers[a]) })
	return names
}

func (s Series) loadLast(then func(*points.Catalog, error)) {
	s.Sequences(0, func(all []int64, err error) {
		if err != nil || len(all) == 0 {
			then(nil, err)
			return
		}
		s.Load(nil, all[len(all)-1], then)
	})
}
