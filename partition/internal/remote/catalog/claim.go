package catalog

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// claim serves the operator's request. It does nothing to a catalog that the cluster owns.
func (a *actor) claim(meta Metadata) {
	claims := a.claims
	a.claims = nil
	done := func(err error) {
		a.activity = idle
		for _, c := range claims {
			c.Done(err)
		}
	}
	if !meta.HasTerm {
		done(errors.New("the cluster is starting: try again"))
		return
	}
	a.read(nil, func(error) {
		a.activity = claiming
		switch {
		case a.failure != nil:
			done(a.failure)
		case !a.access.allowsWrites():
			done(a.Handle.WhyReadOnly())
		case a.mismatch != nil:
			a.salvage(done)
		case a.catalog == nil || owns(a.Metadata(), a.catalog) && a.mayUseLocation(a.Metadata()):
			done(nil)
		case a.moved != nil:
			done(a.moved)
		default:
			a.takeOver(a.catalog, a.catalog.Sequence+1, done)
		}
	})
}

// salvage takes over the newest state that can still be read, from the store or from this node's memory.
func (a *actor) salvage(done func(error)) {
	list(a.store, 0, nil, func(sequences []int64, err error) {
		if err != nil {
			done(err)
			return
		}
		sequences = sequences[max(0, int64(len(sequences))-4*a.SnapshotEvery):]
		entries := make([]*tiering.Entry, len(sequences))
		bucket.Each(len(sequences), entryReads, func(i int, next func(error)) {
			download(a.store, sequences[i], &entries[i], func(err error) {
				if isDamage(err) || errors.Is(err, fs.ErrNotExist) {
					err = nil
				}
				next(err)
			})
		}, func(err error) {
			if err != nil {
				done(err)
				return
			}
			var base *tiering.Catalog
			a.store.Offload(func() error {
				base = tiering.Salvage(entries)
				return nil
			}, func(error) { a.takeOverSalvaged(base, slices.Max(append(sequences, 0)), done) })
		})
	})
}

// takeOverSalvaged continues with a snapshot behind the last entry that the store has.
func (a *actor) takeOverSalvaged(base *tiering.Catalog, last int64, done func(error)) {
	// The objects that this node remembers may be gone too. They then read as missing, which is not silent.
	known := a.catalog
	if known != nil && (base == nil || base.Store == known.Store && base.Sequence < known.Sequence) {
		base = known
	}
	if base == nil {
		base = tiering.NewCatalog(a.random() + a.random())
	}
	last = max(last, base.Sequence, a.Metadata().Store.Sequence, a.Metadata().Active.Sequence)
	a.takeOver(base, (last/a.SnapshotEvery+1)*a.SnapshotEvery, done)
}

// takeOver records the catalog in the metadata, and then writes an entry with this cluster's position.
func (a *actor) takeOver(base *tiering.Catalog, sequence int64, done func(error)) {
	store := protocol.RemoteStore{ID: base.Store, Sequence: sequence}
	if a.mismatch == nil {
		store.Sequence = base.Sequence
	}
	meta := a.Metadata()
	fork := base.ForkSince(meta.Active.Claim, meta.Active.ForkEpoch)
	a.note(&protocol.NoteRemoteStore{Store: store, Replace: true, Active: claimed(meta, fork)}, func(err error) {
		if err != nil {
			done(err)
			return
		}
		header, reopened := a.header(base, a.Metadata()), reopenAll(a.Metadata())
		header.Sequence = sequence
		header.Claim = base.Claim + 1
		if fork != 0 {
			header.Forks = append(slices.Clip(header.Forks), tiering.Fork{Claim: header.Claim, Epoch: fork})
		}
		if a.mismatch != nil {
			header.Era = a.random()[:8]
		}
		var proven *provenEntry
		a.store.Offload(func() error {
			commits := []tiering.Commit{reopened}
			entry := base.Next(header, commits, sequence%a.SnapshotEvery == 0).Entry
			proven = encode(base, entry, commits)
			return nil
		}, func(error) {
			a.put(proven, func(err error) {
				if errors.Is(err, fs.ErrExist) && !owns(a.Metadata(), a.catalog) {
					err = errors.New("another cluster has just written to the store: stop it first")
				} else if errors.Is(err, fs.ErrExist) {
					err = nil
				}
				done(err)
			})
		})
	})
}

// claimed returns the active store in which any entry of this node's store can be recorded.
func claimed(meta Metadata, fork protocol.LeaderEpoch) *protocol.ActiveStore {
	s := meta.Active
	s.Version++
	if !s.IsAt(meta.location()) {
		s.Locations = []string{meta.location()}
	}
	s.Entries = nil
	s.Sequence = 0
	s.ClaimEpoch = max(s.ClaimEpoch, fork)
	if s.Move.Copying() { // the claimed catalog may name other objects
		s.Move = protocol.StoreMove{From: s.Move.From}
	}
	return &s
}

// reopenAll covers the tiered partitions whose heads were in lost entries, or that the former owner has deleted.
func reopenAll(meta Metadata) (c tiering.Commit) {
	for id, name := range meta.Tiered {
		t := meta.Topic(id)
		for i := range int32(t.Partitions) {
			c.Edits = append(c.Edits, tiering.Edit{
				Partition: protocol.TopicPartition{Topic: id, Partition: i},
				Change:    tiering.Reopen{Topic: name, Generation: t.Generation},
			})
		}
	}
	return c
}
