package uploader

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskAudit = "audit"
	// headsAudited bounds the partitions of one round.
	headsAudited = 50
)

// auditor finds objects that the catalog names and the store lacks, before a consumer needs them. It makes a pass over
// all partitions when its node becomes the housekeeper, after a claim, and as often as the sweeper looks for orphans.
type auditor struct {
	*worker
	queue    []protocol.TopicPartition // what the pass has left
	passAt   time.Duration             // monotonic; when the next one is due
	claim    int32
	suspects map[protocol.TopicPartition]suspect

	own, shared listing
}

// suspect is the first object of a partition that was not found.
type suspect struct {
	extent tiering.Extent
	// read is a catalog read that began afterwards. Only if that still names the object, it was not deleted as garbage.
	read int64
}

// listing has the sizes of some neighbouring objects. It only saves requests: any other object is probed.
type listing struct {
	prefix string
	sizes  map[string]int64
	last   string // the last key, if more follow
}

func (a *auditor) round() {
	state := a.Catalog.State()
	if meta := a.Metadata(); !meta.Housekeeper || meta.Active.Move.Copying() { // the mover reads every object
		a.queue = nil
		a.passAt = 0
		a.suspects = nil
		a.Forget(func(p bucket.Problem) bool { return p.Kind != bucket.Stopped })
		a.done(false, nil)
		return
	}
	if !state.Writable {
		a.done(false, nil)
		return
	}
	c := state.Catalog
	if now := a.ctx.Mono(); c.Claim != a.claim || len(a.queue) == 0 && now >= a.passAt {
		a.queue = nil
		a.passAt = now + orphanIntervals*a.Interval
		a.claim = c.Claim
		for _, h := range c.Heads() {
			a.queue = append(a.queue, h.Partition)
		}
	}
	n := min(len(a.queue), headsAudited)
	todo := slices.Concat(a.queue[:n], slices.Collect(maps.Keys(a.suspects)))
	slices.SortFunc(todo, protocol.TopicPartition.Compare)
	todo = slices.Compact(todo)
	bucket.Each(len(todo), 1, func(i int, done func(error)) {
		a.audit(todo[i], c.Head(todo[i]), state.Read, done)
	}, func(err error) {
		a.own, a.shared = (listing{}), (listing{})
		if err == nil {
			a.queue = a.queue[n:]
		}
		a.Report(a.ctx, taskAudit, err)
		a.done(false, err)
	})
}

// audit checks a head, which may be nil, of the catalog from a read. It goes on at a suspect.
func (a *auditor) audit(tp protocol.TopicPartition, h *tiering.Head, read int64, done func(error)) {
	was := a.suspects[tp]
	if h == nil {
		h = &tiering.Head{Partition: tp}
	}
	a.walk(tp, h.Extents, max(h.Start, was.extent.Base), func(e tiering.Extent, err error) {
		a.Bucket.Suspects.Note(tp, e, err)
		switch kind := bucket.KindOf(err); {
		case err == nil:
			delete(a.suspects, tp)
			a.ReportPartition(a.ctx, taskAudit, tp, h.Topic, nil)
		case kind != bucket.Missing && kind != bucket.Corrupt:
			done(err)
			return
		case e.Object != was.extent.Object:
			if a.suspects == nil {
				a.suspects = map[protocol.TopicPartition]suspect{}
			}
			a.suspects[tp] = suspect{e, a.Catalog.Refresh(a.ctx.System())}
		case read >= was.read:
			a.ReportPartition(a.ctx, taskAudit, tp, h.Topic,
				fmt.Errorf("offsets %d to %d cannot be read: %w", max(e.Base, h.Start), e.End-1, err))
		}
		done(nil)
	})
}

// walk returns the first extent from an offset on that cannot be read, with the reason.
func (a *auditor) walk(
	tp protocol.TopicPartition, extents []tiering.Extent, from int64, then func(tiering.Extent, error),
) {
	var last tiering.Extent
	extents = extents[tiering.Find(extents, from):]
	bucket.Each(len(extents), 1, func(i int, done func(error)) {
		last = extents[i]
		switch {
		case last.IsLost(), last.IsBorrowed(): // its leader reports it
			done(nil)
		case !last.IsPage():
			a.probe(tp, last, done)
		default:
			a.store.Page(tp, last, func(below []tiering.Extent, err error) {
				if err != nil {
					done(err)
					return
				}
				a.walk(tp, below, from, func(e tiering.Extent, err error) {
					last = e
					done(err)
				})
			})
		}
	}, func(err error) { then(last, err) })
}

// probe checks that the object of a chunk exists and is long enough.
func (a *auditor) probe(tp protocol.TopicPartition, e tiering.Extent, done func(error)) {
	key, end := e.Key(tp), int64(e.Position)+int64(e.Size)
	check := func(l *listing) {
		if l.sizes[key] >= end {
			done(nil)
			return
		}
		a.store.ReadAt(key, end-1, make([]byte, 1), done)
	}
	l, prefix, after := &a.own, tiering.PartitionPrefix(tp), tiering.KeyBefore(tp, e.Base)
	if e.Shared {
		l, prefix, after = &a.shared, tiering.SharedPrefix, ""
	}
	if l.prefix == prefix && (e.Shared || l.last == "" || key <= l.last) {
		check(l)
		return
	}
	a.store.List(prefix, after, keysListed, func(objects []env.Object, err error) {
		if err != nil {
			done(err)
			return
		}
		*l = listing{prefix: prefix, sizes: make(map[string]int64, len(objects))}
		for _, o := range objects {
			if !o.Archived {
				l.sizes[o.Key] = o.Size
			}
		}
		if len(objects) == keysListed {
			l.last = objects[keysListed-1].Key
		}
		check(l)
	})
}
