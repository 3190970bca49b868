package uploader

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// moveExtents is after how many extents the mover records its progress.
const moveExtents = 256

// mover copies the objects that the catalog names from the previous store, and reads each one back from the active one.
// New objects go to the active store, so one pass over any recent catalog finds all.
type mover struct {
	*worker
	own, previous bucket.Client
	// distinct says that the two stores are proven not to be one.
	distinct bool
	// noted says that the previous store has its forwarding note.
	noted bool
	// at is the position of the pass. It is ahead of the recorded one after an object that neither store has.
	at, recorded protocol.StoreMove
	damaged      map[protocol.TopicPartition]error // in this pass
	// suspected has the partitions with damage in the last pass. Garbage is deleted meanwhile, so once proves nothing.
	suspected map[protocol.TopicPartition]error
}

// located is an extent of a head.
type located struct {
	head *tiering.Head
	tiering.Extent
}

func (m *mover) round() {
	state, meta := m.Catalog.State(), m.Metadata()
	move := meta.Active.Move
	if !meta.Housekeeper || meta.Leaving() || !move.Copying() && cmp.Or(meta.Stores.Previous, move.From) == move.From {
		m.recorded = protocol.StoreMove{}
		m.Forget(func(p bucket.Problem) bool { return p.Kind != bucket.Stopped })
		m.done(false, nil)
		return
	}
	if !state.Writable || state.Catalog.Moves != meta.Active.Moves {
		m.done(false, nil)
		return
	}
	m.own = bucket.NewClient(m.ctx, m.Own)
	m.previous = bucket.NewClient(m.ctx, m.Previous)
	if move != m.recorded {
		m.recorded = move
		m.at = move
		m.damaged = nil
	}
	switch {
	case meta.Stores.Previous != "" && !m.distinct:
		m.own.CheckDistinct(m.previous, func(err error) {
			m.distinct = err == nil
			m.finish(true, err)
		})
	case !move.Copying(): // the catalog was copied by other means, which may have left objects out
		m.begin(meta)
	case meta.Stores.Previous == move.From && !m.noted:
		catalog.LeaveNote(m.previous, meta, func(err error) {
			m.noted = err == nil // the store may be read-only or full
			m.advance(state.Catalog, meta)
		})
	default:
		m.advance(state.Catalog, meta)
	}
}

func (m *mover) begin(meta catalog.Metadata) {
	catalog.CheckPrevious(m.previous, meta, func(err error) {
		if err != nil {
			m.finish(false, err)
			return
		}
		m.save(meta, protocol.StoreMove{From: meta.Stores.Previous})
	})
}

func (m *mover) finish(more bool, err error) {
	if err != nil && bucket.KindOf(err) != bucket.MoveBlocked {
		err = fmt.Errorf("%w; if the previous store is gone for good, remove remote.storage.previous.url, so that "+
			"its records are repaired from the backup, if there is one", err)
	}
	m.Report(m.ctx, catalog.TaskMove, err)
	m.done(more, err)
}

// advance copies the next extents of the pass.
func (m *mover) advance(c *tiering.Catalog, meta catalog.Metadata) {
	var todo []located
	next := m.at
	next.Done = true
	heads := slices.DeleteFunc(c.Heads(), func(h *tiering.Head) bool { return h.Partition.Less(m.at.Partition) })
	bucket.Steps(func(err error) {
		if err != nil {
			m.finish(false, err)
			return
		}
		m.at = next
		m.endStep(meta)
	}, func(done func(error)) {
		bucket.Each(len(heads), 1, func(i int, done func(error)) { m.collectHead(heads[i], &todo, &next, done) }, done)
	}, func(done func(error)) {
		bucket.Each(len(todo), m.Settings().Uploads, func(i int, done func(error)) {
			m.copy(todo[i], meta, func(err error) { done(m.noteDamage(todo[i], err)) })
		}, done)
	})
}

// collectHead appends the extents of a head that the pass has left. If todo fills up, next says where to resume.
func (m *mover) collectHead(h *tiering.Head, todo *[]located, next *protocol.StoreMove, done func(error)) {
	from := int64(0)
	if h.Partition == m.at.Partition {
		from = m.at.Offset
	}
	var collect func(extents []tiering.Extent, from int64, bounded bool, done func(error))
	collect = func(extents []tiering.Extent, from int64, bounded bool, done func(error)) {
		extents = extents[tiering.Find(extents, from):]
		bucket.Each(len(extents), 1, func(i int, done func(error)) {
			e := located{h, extents[i]}
			if next.Done && bounded && len(*todo) >= moveExtents {
				*next = protocol.StoreMove{From: next.From, Partition: h.Partition, Offset: e.Base}
			}
			if !next.Done || e.IsLost() || e.IsBorrowed() {
				done(nil)
				return
			}
			*todo = append(*todo, e)
			if !e.IsPage() {
				done(nil)
				return
			}
			m.store.Page(h.Partition, e.Extent, func(below []tiering.Extent, err error) {
				if err != nil {
					done(m.noteDamage(e, err))
					return
				}
				collect(below, from, bounded, done)
			})
		}, done)
	}
	bucket.Steps(done, func(done func(error)) {
		collect(h.Extents, from, true, done)
	}, func(done func(error)) { // last, because extents can be set aside during the pass
		bucket.Each(len(h.SetAside), 1, func(i int, done func(error)) {
			collect(h.SetAside[i].Extents, 0, false, done)
		}, done)
	})
}

// noteDamage returns the error, unless it concerns only the extent. The pass then continues.
func (m *mover) noteDamage(e located, err error) error {
	if !bucket.IsDamage(err) {
		return err
	}
	tp := e.head.Partition
	if m.damaged == nil {
		m.damaged = map[protocol.TopicPartition]error{}
	}
	m.Bucket.Suspects.Note(tp, e.Extent, err)
	if m.damaged[tp] == nil {
		m.damaged[tp] = fmt.Errorf("offsets %d to %d cannot be moved: %w", e.Base, e.End-1, err)
	}
	if m.suspected[tp] != nil {
		m.ReportPartition(m.ctx, catalog.TaskMove, tp, e.head.Topic, m.damaged[tp])
	}
	return nil
}

// endStep records the position of the pass, or begins the pass again at the first damaged object.
func (m *mover) endStep(meta catalog.Metadata) {
	switch {
	case len(m.damaged) == 0:
		m.save(meta, m.at)
	case !m.at.Done:
		m.finish(true, nil)
	default:
		m.Forget(func(p bucket.Problem) bool { return p.Topic != "" && m.damaged[p.Partition] == nil })
		m.suspected = m.damaged
		m.damaged = nil
		m.at = m.recorded
		m.finish(false, nil)
		m.retryAt = m.ctx.Mono() + m.Interval
	}
}

func (m *mover) save(meta catalog.Metadata, now protocol.StoreMove) {
	saved := func(err error) {
		m.at = m.recorded // until the metadata shows the new position
		if err != nil || !now.Done {
			m.finish(err == nil, nil)
			return
		}
		m.ctx.Logger().Info("tiered storage has moved: every object is verified in the new store", "from", now.From)
		// An early time makes the search for garbage due. The new store may have copies of deleted objects.
		m.commit(tiering.Commit{Swept: 1}, func(bool, error) { m.finish(false, nil) })
	}
	store := m.store
	m.ctx.Send(m.Catalog.PID, &catalog.MoveProgress{
		Moves: meta.Active.Moves, Was: meta.Active.Move, Now: now,
		Done: func(err error) { store.Resume(func() { saved(err) }) },
	})
}

// copy ends with the extent's bytes verified in the active store.
func (m *mover) copy(e located, meta catalog.Metadata, done func(error)) {
	tp := e.head.Partition
	key := e.Key(tp)
	verify := func(done func(error)) { m.own.Extent(tp, e.Extent, done, e.Verify) }
	verify(func(found error) {
		if !bucket.IsDamage(found) {
			done(found)
			return
		}
		if meta.Stores.Previous == "" {
			done(fmt.Errorf("the move from %s is not complete, so set remote.storage.previous.url again: %w",
				meta.Active.Move.From, found))
			return
		}
		var data []byte
		bucket.Steps(done, func(done func(error)) {
			m.readPrevious(key, e.Extent, &data, done)
		}, func(done func(error)) {
			wait := m.quota.Reserve(m.ctx.Mono(), int64(len(data)), m.Settings().Rate)
			m.store.After(wait, func() { done(nil) })
		}, func(done func(error)) {
			if errors.Is(found, fs.ErrNotExist) {
				done(nil)
				return
			}
			m.own.Delete([]string{key}, done) // an interrupted copy by other means
		}, func(done func(error)) {
			m.own.Upload(key, data, done)
		}, verify)
	})
}

// readPrevious downloads the whole object of an extent, and checks the extent's part of it.
func (m *mover) readPrevious(key string, e tiering.Extent, into *[]byte, done func(error)) {
	m.previous.Read(key, tiering.ObjectBytesMax, func(data []byte, err error) {
		if err != nil {
			done(fmt.Errorf("remote.storage.previous.url: %w", err))
			return
		}
		*into = data
		part := data[min(len(data), int(e.Position)):]
		m.store.Offload(func() error {
			if err := e.Verify(part[:min(len(part), int(e.Size))]); err != nil {
				return fmt.Errorf("remote.storage.previous.url: %s: %w", key, err)
			}
			return nil
		}, done)
	})
}
