package uploader

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskSweep   = "deletion"
	taskUnowned = "unknown topics"
	// keysListed is the size of one listing, and headsSwept bounds the partitions of one round.
	keysListed, headsSwept = 1000, 200
	// orphanIntervals is the number of intervals between searches of the whole bucket: a day by default.
	orphanIntervals = 2880
	// pagesKept bounds the pages in memory. Keys are listed in order, so the last few are those needed.
	pagesKept = 64
	// abandonedAfter is how long a live node may take to commit an object.
	abandonedAfter = time.Hour
)

var errReadOnly = errors.New("the catalog is not writable")

// sweeper deletes an object only if its ticket is settled in a catalog that does not reach it.
type sweeper struct {
	*worker
	// Invariant: catalog does not change during a round, and shared and pages are derived from it.
	// All three are nil between rounds.
	catalog *tiering.Catalog
	shared  map[string]bool
	pages   map[string][]tiering.Extent
	live    []protocol.NodeID
	// visited has the pages that the current listing has led to, for the proof of its deletion.
	visited tiering.Pages
	// fences are the abandoned tickets that this round has found, and unsettled counts the objects that have one.
	fences    []tiering.Ticket
	unsettled int
	trimmed   int64 // the catalog's entries before this one are deleted
}

func (s *sweeper) round() {
	state, meta := s.Catalog.State(), s.Metadata()
	if !state.Writable || !meta.Housekeeper {
		s.Forget(func(p bucket.Problem) bool { return p.Kind != bucket.Stopped })
		s.done(false, nil)
		return
	}
	var commit tiering.Commit
	var garbage []*tiering.Head
	var unowned error
	s.catalog = state.Catalog
	s.pages = map[string][]tiering.Extent{}
	s.live = meta.Live
	s.fences = nil
	s.store.Offload(func() error {
		s.shared = s.catalog.SharedInUse()
		unowned = Unowned(s.catalog.Heads(), meta)
		for _, h := range s.catalog.Heads() {
			if !h.Deleted && isDropped(h, meta.Topic(h.Partition.Topic)) {
				drop := tiering.Drop{Generation: h.Generation}
				commit.Edits = append(commit.Edits, tiering.Edit{Partition: h.Partition, Change: drop})
			}
			if h.Garbage.To != 0 && len(garbage) < headsSwept {
				garbage = append(garbage, h)
			}
		}
		return nil
	}, func(error) {
		s.Report(s.ctx, taskUnowned, unowned)
		s.run(garbage, commit)
	})
}

// isDropped reports whether the metadata records the deletion of a head's topic, or of its remote log.
func isDropped(h *tiering.Head, t catalog.TopicState) bool {
	return t.Deleted || t.Exists && t.Generation > h.Generation
}

// Unowned describes the first of some heads whose records no partition of the cluster serves, or returns nil.
func Unowned(heads []*tiering.Head, meta catalog.Metadata) error {
	for _, h := range heads {
		if t := meta.Topic(h.Partition.Topic); !h.Deleted && h.Start < h.End && !isDropped(h, t) {
			if err := whyUnowned(h, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// whyUnowned returns nil if a partition of the cluster serves the records of a head.
func whyUnowned(h *tiering.Head, t catalog.TopicState) error {
	var why string
	switch {
	case !t.Exists:
		why = "no topic has that ID; 'troupe debug remote read' prints them"
	case !t.Tiered:
		why = "the topic is not tiered; set remote.storage.enable=true"
	case int(h.Partition.Partition) >= t.Partitions:
		why = "the topic has fewer partitions; add them again"
	default:
		return nil
	}
	return &bucket.Error{Kind: bucket.Unowned, Reason: fmt.Sprintf(
		"the store keeps records of partition %d of topic %s (ID %v), but %s",
		h.Partition.Partition, h.Topic, h.Partition.Topic, why)}
}

func (s *sweeper) run(garbage []*tiering.Head, commit tiering.Commit) {
	steps := []func(done func(error)){
		func(done func(error)) { s.sweep(tiering.SharedPrefix, "", "", done) }, s.trimCatalog,
	}
	for _, h := range garbage {
		steps = append(steps, func(done func(error)) {
			from, to := tiering.KeyBefore(h.Partition, h.Garbage.From), tiering.KeyBefore(h.Partition, h.Garbage.To)
			unsettled := s.unsettled
			s.sweep(tiering.PartitionPrefix(h.Partition), from, to, func(err error) {
				if err == nil && s.unsettled == unsettled {
					swept := tiering.Swept{Garbage: h.Garbage}
					commit.Edits = append(commit.Edits, tiering.Edit{Partition: h.Partition, Change: swept})
				}
				done(err)
			})
		})
	}
	if now := s.ctx.Now().UnixMilli(); now-s.catalog.Swept > orphanIntervals*s.Interval.Milliseconds() {
		steps = append(steps, func(done func(error)) {
			s.sweep(tiering.TopicsPrefix, "", "", func(err error) {
				if err == nil {
					commit.Swept = now
				}
				done(err)
			})
		})
	}
	var broken error // of one partition, which must not hold up the others
	bucket.Each(len(steps), 1, func(i int, done func(error)) {
		steps[i](func(err error) {
			if kind := bucket.KindOf(err); kind == bucket.Corrupt || kind == bucket.Missing {
				broken, err = err, nil
			}
			done(err)
		})
	}, func(err error) {
		if !errors.Is(err, errReadOnly) {
			s.Report(s.ctx, taskSweep, errors.Join(err, broken))
		}
		s.catalog, s.shared, s.pages = nil, nil, nil
		commit.Fences = s.fences
		s.commit(commit, func(applied bool, _ error) { s.done(applied && err == nil, nil) })
	})
}

// trimCatalog deletes the entries before the last snapshot but one.
func (s *sweeper) trimCatalog(done func(error)) {
	keep := (s.catalog.Sequence/s.Limits.SnapshotEvery - 1) * s.Limits.SnapshotEvery
	if keep <= s.trimmed {
		done(nil)
		return
	}
	s.store.List(tiering.CatalogPrefix, "", keysListed, func(objects []env.Object, err error) {
		var keys []string
		for _, o := range objects {
			if sequence, ok := tiering.ParseEntryKey(o.Key); ok && sequence < keep {
				keys = append(keys, o.Key)
			}
		}
		if err != nil {
			done(err)
			return
		}
		s.remove(keys, func(err error) {
			if err == nil && len(keys) < keysListed {
				s.trimmed = keep
			}
			done(err)
		})
	})
}

func (s *sweeper) remove(keys []string, done func(error)) {
	if now := s.Catalog.State(); !now.Writable || now.Catalog.Claim != s.catalog.Claim {
		done(errReadOnly)
		return
	}
	proof := tiering.ProveGarbage(s.catalog, keys, s.visited, s.Limits.SnapshotEvery)
	invariant.Check(proof == nil, "deleting objects after catalog entry %d: %v", s.catalog.Sequence, proof)
	s.visited = nil
	s.store.Delete(keys, done)
}

// sweep deletes the garbage among the keys between after and before, which may be empty for no bound.
func (s *sweeper) sweep(prefix, after, before string, done func(error)) {
	s.store.List(prefix, after, keysListed, func(objects []env.Object, err error) {
		if err != nil {
			done(err)
			return
		}
		objects = slices.DeleteFunc(objects, func(o env.Object) bool { return before != "" && o.Key >= before })
		var keys []string
		s.visited = tiering.Pages{}
		bucket.Each(len(objects), 1, func(i int, next func(error)) {
			s.fenceIfAbandoned(objects[i])
			s.isGarbage(objects[i].Key, func(garbage bool, err error) {
				if garbage && err == nil {
					keys = append(keys, objects[i].Key)
				}
				next(err)
			})
		}, func(err error) {
			s.remove(keys, func(failure error) {
				if err = errors.Join(err, failure); err != nil || len(objects) < keysListed {
					done(err)
					return
				}
				s.sweep(prefix, objects[len(objects)-1].Key, before, done)
			})
		})
	})
}

// fenceIfAbandoned has a ticket settled whose commit is not to be expected, so that a later round can delete its
// objects. If the writer is only slow, it uploads them again.
func (s *sweeper) fenceIfAbandoned(o env.Object) {
	object, ours := tiering.ParseKey(o.Key)
	node, current := s.catalog.NodeOf(object.Ticket.Writer)
	if !ours || !current || s.catalog.Settled(object.Ticket) {
		return
	}
	h := s.catalog.Head(object.Partition)
	if h != nil && h.Deleted || !slices.Contains(s.live, node) || s.ctx.Now().Sub(o.Modified) > abandonedAfter {
		s.unsettled++
		if !slices.Contains(s.fences, object.Ticket) {
			s.fences = append(s.fences, object.Ticket)
		}
	}
}

func (s *sweeper) isGarbage(key string, then func(bool, error)) {
	object, ours := tiering.ParseKey(key)
	h := s.catalog.Head(object.Partition)
	switch {
	case !ours || !s.catalog.Settled(object.Ticket):
		then(false, nil)
	case object.Partition == protocol.TopicPartition{}:
		then(!s.shared[object.Object], nil)
	case h == nil:
		then(true, nil)
	default:
		roots, reached := [][]tiering.Extent{h.Extents}, false
		for _, aside := range h.SetAside {
			roots = append(roots, aside.Extents)
		}
		bucket.Each(len(roots), 1, func(i int, next func(error)) {
			s.reaches(roots[i], object, func(yes bool, err error) {
				reached = reached || yes
				next(err)
			})
		}, func(err error) { then(!reached, err) })
	}
}

// reaches descends to the base offset in an object's name.
func (s *sweeper) reaches(extents []tiering.Extent, object tiering.Stored, then func(bool, error)) {
	i := tiering.Find(extents, object.Base)
	if i == len(extents) || extents[i].Base > object.Base {
		then(false, nil)
		return
	}
	e := extents[i]
	if e.Object == object.Object || !e.IsPage() {
		then(e.Object == object.Object, nil)
		return
	}
	name := fmt.Sprint(e.Object, e.End) // a page may count to different ends
	if page, ok := s.pages[name]; ok {
		s.visited[e] = page
		s.reaches(page, object, then)
		return
	}
	s.store.Page(object.Partition, e, func(page []tiering.Extent, err error) {
		if err != nil {
			then(true, err)
			return
		}
		if len(s.pages) >= pagesKept {
			clear(s.pages)
		}
		s.pages[name] = page
		s.visited[e] = page
		s.reaches(page, object, then)
	})
}
