package uploader

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const taskRepair = "repair"

// Backup is the last catalog of a backup series, with a client for its objects.
type Backup struct {
	Store   bucket.Client
	Catalog *points.Catalog
}

// OpenBackups loads the series of a cluster, newest first.
type OpenBackups func(loop bucket.Loop, cluster string, then func([]Backup, error))

// repairer replaces lost, missing and corrupt records with those of the backup. A leader repairs what its heads show as
// lost, and every node the objects that it has failed to read. An edit names the extents that it replaces, so two nodes
// cannot conflict.
type repairer struct {
	*worker
	backups []Backup      // of the round, from its first repair on
	source  bucket.Client // of the current repair
	// compared has the claim after which the start offset of each led head was compared with the backup's.
	compared map[protocol.TopicPartition]int32
}

func (r *repairer) round() {
	state, suspects := r.Catalog.State(), r.Bucket.Suspects.List()
	var claimed []*tiering.Head
	r.store.Offload(func() error {
		if r.Backup == nil {
			return nil
		}
		r.eachLed(state.Catalog, func(l led) {
			if l.head == nil {
				return
			}
			if l.head.Claim > 0 {
				claimed = append(claimed, l.head)
			}
			for _, e := range l.head.Extents {
				if e.IsLost() {
					suspects = append(suspects, bucket.Suspect{Partition: l.Partition, Base: e.Base})
				}
			}
		})
		return nil
	}, func(error) { r.repeatDeletions(claimed, func() { r.examineAll(suspects) }) })
}

func (r *repairer) examineAll(suspects []bucket.Suspect) {
	more, failed := false, map[protocol.TopicPartition]bool{}
	bucket.Each(len(suspects), 1, func(i int, done func(error)) {
		tp := suspects[i].Partition
		h := r.Catalog.State().Catalog.Head(tp)
		r.examine(suspects[i], h, func(changed bool, err error) {
			more = more || changed
			if err != nil && !failed[tp] {
				failed[tp] = true
				r.ReportPartition(r.ctx, taskRepair, tp, h.Topic, err)
			}
			done(nil)
		})
	}, func(error) {
		r.backups = nil
		r.Forget(func(p bucket.Problem) bool { return p.Kind != bucket.Stopped && !failed[p.Partition] })
		r.done(more, nil)
	})
}

// examine clears a suspect that the head, which may be nil, no longer names. Otherwise it takes one step of its repair.
func (r *repairer) examine(s bucket.Suspect, h *tiering.Head, then func(changed bool, err error)) {
	if h == nil {
		h = &tiering.Head{}
	}
	r.reaches(h.Extents, s, func(reached bool) {
		if !reached {
			r.Bucket.Suspects.Clear(s)
		}
		if !reached || r.Backup == nil || !r.Catalog.State().Writable {
			then(false, nil)
			return
		}
		first := tiering.Find(h.Extents, s.Base)
		switch e := h.Extents[first]; {
		case e.IsBorrowed(): // its restore reports it
			then(false, nil)
		case e.IsLost():
			r.repair(h, first, first, bucket.Lost, then)
		case e.Object != s.Object:
			r.expand(h, e, then)
		default:
			r.confirm(s, h, first, then)
		}
	})
}

// reaches reports false only if it is certain that some extents do not lead to a suspect.
func (r *repairer) reaches(extents []tiering.Extent, s bucket.Suspect, then func(bool)) {
	i := tiering.Find(extents, s.Base)
	switch {
	case i == len(extents) || extents[i].Base > s.Base:
		then(false)
	case extents[i].Object == s.Object || !extents[i].IsPage():
		then(extents[i].Object == s.Object)
	default:
		r.store.Page(s.Partition, extents[i], func(below []tiering.Extent, err error) {
			if err != nil {
				then(true)
				return
			}
			r.reaches(below, s, then)
		})
	}
}

// expand brings the extents of a page into the root, where they can be replaced.
func (r *repairer) expand(h *tiering.Head, page tiering.Extent, then func(bool, error)) {
	r.store.Page(h.Partition, page, func(below []tiering.Extent, err error) {
		if err != nil { // a damaged page is now a suspect itself
			then(false, nil)
			return
		}
		r.edit(h, tiering.Ticket{}, tiering.Replace{Old: []tiering.Extent{page}, New: below}, then)
	})
}

var errReadable = errors.New("the extent can be read")

// confirm reads a suspect in the root again, and the extents after it for as long as they are damaged too.
func (r *repairer) confirm(s bucket.Suspect, h *tiering.Head, first int, then func(bool, error)) {
	var kind bucket.Kind
	damaged := 0
	// One more than a repair takes, which then is the next suspect.
	bucket.Each(min(len(h.Extents)-first, roundObjects+1), 1, func(i int, done func(error)) {
		e := h.Extents[first+i]
		if e.IsLost() || e.IsBorrowed() {
			done(errReadable)
			return
		}
		r.store.Extent(h.Partition, e, func(err error) {
			switch {
			case err == nil:
				err = errReadable
			case bucket.IsDamage(err):
				kind = bucket.KindOf(err)
				damaged++
				err = nil
			}
			done(err)
		}, e.Verify)
	}, func(err error) {
		if damaged > 0 {
			r.repair(h, first, first+min(damaged, roundObjects)-1, kind, then)
			return
		}
		if errors.Is(err, errReadable) {
			r.Bucket.Suspects.Clear(s)
		}
		then(false, nil)
	})
}

// repair replaces the root's extents [first, last], or as many of them as fit into one commit.
func (r *repairer) repair(h *tiering.Head, first, last int, kind bucket.Kind, then func(bool, error)) {
	var log *points.Log
	var plan tiering.Repair
	var chunks []tiering.Extent
	bucket.Steps(func(err error) {
		e, now := h.Extents[first], r.Catalog.State().Catalog.Head(h.Partition)
		switch {
		case err == nil && len(plan.Old) > 0:
			r.replace(h.Partition, plan.Change(chunks, log.Head().LeaderEpochs(), r.ctx.Now().UnixMilli()), then)
		case now == nil || !slices.Contains(now.Extents, e): // it was garbage
			then(true, nil)
		case err != nil:
			then(false, &bucket.Error{Kind: kind, Reason: fmt.Sprintf(
				"offsets %d to %d cannot be repaired from the backup: %v", max(e.Base, h.Start), e.End-1, err)})
		default:
			r.edit(now, tiering.Ticket{}, tiering.Expire{Start: plan.From}, then)
		}
	}, r.openBackup, func(done func(error)) {
		var err error
		log, plan, err = r.choose(h, first, last)
		done(err)
	}, func(done func(error)) {
		r.takeTicket(r.Catalog.State().Catalog)
		r.copy(log, log.Extents, plan, &chunks, done)
	})
}

func (r *repairer) openBackup(done func(error)) {
	if r.backups != nil {
		done(nil)
		return
	}
	r.Backup(bucket.LoopOf(r.ctx), r.Metadata().Cluster, func(backups []Backup, err error) {
		if err == nil {
			r.backups = backups
		}
		done(err)
	})
}

// choose plans a repair from the newest series that has the records. A cluster whose data directories were restored has
// begun a new series, and finds them in its original's. What the original has deleted is lost here, not deleted.
func (r *repairer) choose(h *tiering.Head, first, last int) (*points.Log, tiering.Repair, error) {
	var failure error
	meta, replica := r.Metadata(), r.Table.Get(h.Partition)
	compact := replica == nil || replica.View().Config == nil || replica.View().Config.Compact // if in doubt
	for _, b := range r.backups {
		log := b.Catalog.Log(h.Partition)
		if log == nil || log.Key != "" || !meta.Ready {
			continue
		}
		plan, err := h.PlanRepair(first, last, log.Head(), log.FirstUndecided(), compact)
		if err == nil && (len(plan.Old) > 0 || meta.Includes(protocol.MetadataPosition(b.Catalog.Metadata))) {
			r.source = b.Store
			return log, plan, nil
		}
		failure = cmp.Or(failure, err)
	}
	if errors.Is(failure, tiering.ErrBackupBehind) {
		return nil, tiering.Repair{}, fmt.Errorf("%w; unless the backup catches up, put the object back, or read "+
			"the records from 'troupe topic restore --as'", failure)
	}
	failure = cmp.Or(failure, errors.New("its latest point lacks them, or their topic is secret"))
	return nil, tiering.Repair{}, fmt.Errorf("%w; an earlier point or series may have them: see 'troupe backup list' "+
		"and 'troupe topic restore --series'", failure)
}

// copy uploads the records that some extents of the backup have for a repair, and appends the new extents to chunks.
func (r *repairer) copy(
	log *points.Log, extents []tiering.Extent, plan tiering.Repair, chunks *[]tiering.Extent, then func(error),
) {
	extents = extents[tiering.Find(extents, plan.From):]
	bucket.Each(len(extents), 1, func(i int, done func(error)) {
		switch e := extents[i]; {
		case e.Base >= plan.To || !plan.Whole && len(*chunks) >= 2*roundObjects:
			done(nil)
		case !e.IsPage():
			r.copyChunk(log.Partition, e, plan, chunks, done)
		default:
			r.source.Page(log.Partition, e, func(below []tiering.Extent, err error) {
				if err != nil {
					done(err)
					return
				}
				r.copy(log, below, plan, chunks, done)
			})
		}
	}, then)
}

func (r *repairer) copyChunk(
	tp protocol.TopicPartition, e tiering.Extent, plan tiering.Repair, chunks *[]tiering.Extent, done func(error),
) {
	part := tiering.Chunk{Base: max(e.Base, plan.From), End: min(e.End, plan.To)}
	r.source.Chunk(tp, e, func(c tiering.Chunk) error {
		part.Batches = slices.Clone(c.Between(part.Base, part.End))
		for _, b := range part.Each {
			if b.NextOffset() > part.End {
				return fmt.Errorf("its batch at offset %d does not end at offset %d", b.BaseOffset(), part.End)
			}
		}
		for _, t := range c.Aborted {
			if t.FirstOffset < part.End && t.LastOffset >= part.Base {
				part.Aborted = append(part.Aborted, t)
			}
		}
		return nil
	}, func(err error) {
		if err != nil {
			done(err)
			return
		}
		r.uploadChunk(tp, part, func(stored tiering.Extent, err error) {
			stored.Uploaded = e.Uploaded
			*chunks = append(*chunks, stored)
			done(err)
		})
	})
}

// replace commits a repair, unless its old extents have become garbage. The maintainer may have moved them into a page
// meanwhile, and would do so during every new attempt. So that page is expanded, and the uploaded chunks are kept.
func (r *repairer) replace(tp protocol.TopicPartition, change tiering.Replace, then func(bool, error)) {
	h := r.Catalog.State().Catalog.Head(tp)
	if h == nil {
		then(true, nil)
		return
	}
	page, sealed := h.PageOver(change.Old)
	if sealed {
		r.expand(h, page, func(applied bool, err error) {
			if !applied {
				then(false, err)
				return
			}
			r.replace(tp, change, then)
		})
		return
	}
	r.edit(h, r.ticket, change, func(applied bool, err error) {
		if applied {
			sum := tiering.Summarize(change.New)
			r.Repaired.Add(sum.Bytes)
			r.ctx.Logger().Warn("repaired missing or corrupt tiered records from the backup", "topic", h.Topic,
				"partition", h.Partition.Partition, "offset", sum.Base, "bytes", sum.Bytes,
				"next", nextAfterRepair(change))
		}
		then(applied, err)
	})
}

// nextAfterRepair returns the advice for the log. The start offset of lost records is as old as the backup's.
func nextAfterRepair(change tiering.Replace) string {
	if slices.ContainsFunc(change.Old, tiering.Extent.IsLost) {
		return "repeat any 'troupe topic trim' since the last restore point: its records can be back"
	}
	return "remove any lifecycle rule that expires objects"
}

// edit commits a change in the name of the head's leader. The catalog reports its own failures.
func (r *repairer) edit(h *tiering.Head, ticket tiering.Ticket, change tiering.Change, then func(bool, error)) {
	edit := tiering.Edit{Partition: h.Partition, By: h.Leadership, Change: change}
	r.commit(tiering.Commit{Ticket: ticket, Edits: []tiering.Edit{edit}}, func(applied bool, _ error) {
		then(applied, nil)
	})
}
