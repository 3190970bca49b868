package archiver

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// jobsMax bounds the jobs of one round, and jobsAtOnce those in memory.
const jobsMax, jobsAtOnce = 64, 4

// job keeps a draft small, and its objects few.
type job struct {
	*draft
	tiering.Work
}

// maintain does what tiered storage does for its heads. It stops for an attempt at a restore point.
func (a *agent) maintain(p *plan, then func(error)) {
	var jobs []job
	a.root.Offload(func() error {
		for _, tp := range slices.SortedFunc(maps.Keys(a.drafts), protocol.TopicPartition.Compare) {
			for d := a.drafts[tp]; d != nil && d.log != nil && len(jobs) < jobsMax; d = d.next {
				if w := a.nextWork(d.log, p.now); w.Kind != tiering.NoWork {
					jobs = append(jobs, job{d, w})
				}
			}
		}
		return nil
	}, func(error) {
		p.more = len(jobs) > 0
		bucket.Each(len(jobs), jobsAtOnce, func(i int, done func(error)) {
			if a.session != nil {
				done(nil)
				return
			}
			a.do(jobs[i], p.now, func(with []tiering.Extent, err error) { done(a.finish(jobs[i], with, err)) })
		}, then)
	})
}

func (a *agent) nextWork(l *points.Log, now int64) tiering.Work {
	w := a.config.Limits.NextWork(l.Head(), &protocol.LogConfig{Remote: protocol.RemoteConfig{LocalTime: -1}}, now)
	// Deleted records must not stay for ever in a chunk with others.
	if w.Kind == tiering.NoWork && len(l.Extents) > 0 && l.Extents[0].Base < l.Start &&
		now-l.Extents[0].Uploaded > a.config.retention().Milliseconds() {
		return tiering.Work{Kind: tiering.Merge, Extents: l.Extents[:1]}
	}
	return w
}

func (a *agent) finish(j job, with []tiering.Extent, err error) error {
	switch {
	case err == nil:
		j.set(j.log.Replace(j.Extents, with), a.ticket())
	case IsDamage(err):
		a.ctx.Logger().Warn("an object of the backup is missing or corrupt: uploading its partition again",
			"topic", j.log.Topic, "partition", j.log.Partition.Partition, "error", err)
		d := a.drafts[j.log.Partition]
		d.next = nil
		if d == j.draft {
			d.log = nil
		}
	default:
		return storeError{err}
	}
	return nil
}

func (a *agent) do(j job, now int64, then func([]tiering.Extent, error)) {
	l := j.log
	switch j.Kind {
	case tiering.Expand:
		a.series.Store.Page(l.Partition, j.Extents[0], then)
	case tiering.Seal:
		data, page := tiering.EncodePage(j.Extents)
		page.Object = a.names().PageName(page.Base, a.ctx.Rand())
		a.create(page.Key(l.Partition), data, func(err error) { then([]tiering.Extent{page}, err) })
	case tiering.Merge:
		a.merge(l, j.Extents, now, then)
	}
}

// merge reads from the store, because compaction may have changed the replica since.
func (a *agent) merge(l *points.Log, extents []tiering.Extent, now int64, then func([]tiering.Extent, error)) {
	all := tiering.Chunk{Base: max(extents[0].Base, l.Start)}
	var data []byte
	var e tiering.Extent
	bucket.Steps(func(err error) { then([]tiering.Extent{e}, err) },
		func(done func(error)) {
			bucket.Each(len(extents), 1, func(i int, next func(error)) {
				a.series.Chunk(l, extents[i], a.keys, func(c tiering.Chunk) error {
					c.Batches = c.Between(all.Base, c.End)
					all.Append(c)
					return nil
				}, next)
			}, done)
		},
		func(done func(error)) {
			a.root.Offload(func() error {
				data, e = l.Encode(all, a.keys, now)
				return nil
			}, done)
		},
		func(done func(error)) {
			e.Object = a.names().ChunkName(e.Base, a.ctx.Rand())
			e.Uploaded = tiering.Summarize(extents).Uploaded
			a.create(e.Key(l.Partition), data, done)
		})
}
