package uploader

import (
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskMaintenance = "maintenance"
	// jobsMax bounds the objects of one round, and jobsAtOnce those in memory.
	jobsMax, jobsAtOnce = 256, 4
)

type maintainer struct{ *worker }

type job struct {
	led
	tiering.Work
}

func (m maintainer) round() {
	state, now := m.Catalog.State(), m.ctx.Now().UnixMilli()
	m.forgetOthers()
	if !state.Writable {
		m.done(false, nil)
		return
	}
	var jobs []job
	commit, broken := tiering.Commit{}, m.List()
	m.store.Offload(func() error {
		m.eachLed(state.Catalog, func(l led) {
			if l.head == nil {
				return
			}
			if start := m.expired(l, now); start > l.head.Start {
				commit.Edits = append(commit.Edits, l.edit(tiering.Expire{Start: start}))
			} else if w := m.work(l, now); w.Kind != tiering.NoWork && len(jobs) < jobsMax+len(broken) {
				jobs = append(jobs, job{l, w})
			}
		})
		return nil
	}, func(error) {
		if len(jobs) > 0 {
			m.takeTicket(state.Catalog)
			commit.Ticket = m.ticket
		}
		m.Forget(func(p bucket.Problem) bool { return len(jobs) == 0 && p.Kind != bucket.Stopped })
		m.run(jobs, commit)
	})
}

// expired returns the start offset that retention wants.
func (m maintainer) expired(l led, now int64) int64 {
	var local int64
	if c := l.view.Config; c.Delete && c.RetentionBytes >= 0 {
		local, _ = l.view.Log.BytesFrom(l.head.End) // without them, less expires
	}
	return m.allowed(l, l.head.Expired(l.view.Config, now, local), now)
}

// work is the head's next, unless it would move extents into a page that the compactor is about to rewrite.
func (m maintainer) work(l led, now int64) tiering.Work {
	w := m.Limits.NextWork(l.head, l.view.Config, now)
	if c := m.compacting.Load(); w.Kind == tiering.Seal && c != nil && c.partition == l.Partition &&
		w.Extents[len(w.Extents)-1].End > c.from && w.Extents[0].Base < c.end {
		return tiering.Work{}
	}
	return w
}

func (m maintainer) run(jobs []job, commit tiering.Commit) {
	bucket.Each(len(jobs), jobsAtOnce, func(i int, done func(error)) {
		j := jobs[i]
		m.do(j, func(change tiering.Replace, err error) {
			if err == nil {
				commit.Edits = append(commit.Edits, j.edit(change))
			}
			if kind := bucket.KindOf(err); err != nil && (kind == bucket.Unavailable || kind == bucket.Denied) {
				done(err)
				return
			}
			m.reportFor(taskMaintenance, j.led, j.Extents[0], err)
			done(nil)
		})
	}, func(failure error) {
		m.Report(m.ctx, taskMaintenance, failure)
		m.commit(commit, func(applied bool, err error) { m.done(applied && failure == nil, err) })
	})
}

func (m maintainer) do(j job, then func(tiering.Replace, error)) {
	switch j.Kind {
	case tiering.Expand:
		m.store.Page(j.Partition, j.Extents[0], func(extents []tiering.Extent, err error) {
			then(tiering.Replace{Old: j.Extents, New: extents}, err)
		})
	case tiering.Seal:
		data, page := tiering.EncodePage(j.Extents)
		page.Object = m.ticket.PageName(page.Base, m.ctx.Rand())
		m.upload(page.Key(j.Partition), data, func(err error) {
			then(tiering.Replace{Old: j.Extents, New: []tiering.Extent{page}, Keeps: true}, err)
		})
	case tiering.Merge:
		m.gather(j, func(c tiering.Chunk, err error) {
			if err != nil {
				then(tiering.Replace{}, err)
				return
			}
			m.uploadChunk(j.Partition, c, func(e tiering.Extent, err error) {
				sum := tiering.Summarize(j.Extents)
				e.Uploaded, e.DirtySince = sum.Uploaded, sum.DirtySince
				then(tiering.Replace{Old: j.Extents, New: []tiering.Extent{e}}, err)
			})
		})
	}
}

// gather reads the records of some chunks: from the local log if it still has them, which takes no request.
func (m maintainer) gather(j job, then func(tiering.Chunk, error)) {
	base, end := j.Extents[0].Base, j.Extents[len(j.Extents)-1].End
	var all tiering.Chunk
	m.store.Offload(func() (err error) {
		all, _, err = readLocal(j.view.Log, base, end, nil)
		return err
	}, func(err error) {
		// A repaired log has gaps, and the store may have the only copy of their records.
		complete := int64(len(all.Batches)) >= tiering.Summarize(j.Extents).Bytes
		if err == nil && complete && end <= j.view.LogEndOffset {
			then(all, nil)
			return
		}
		all = tiering.Chunk{Base: base}
		bucket.Each(len(j.Extents), 1, func(i int, done func(error)) {
			m.store.Chunk(j.Partition, j.Extents[i], func(c tiering.Chunk) error {
				all.Append(c)
				return nil
			}, done)
		}, func(err error) { then(all, err) })
	})
}
