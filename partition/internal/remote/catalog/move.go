package catalog

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// A move begins with the catalog. One node writes a snapshot to the new store, and has the metadata record that entry
// together with the new location. From then on the previous store is only read, and the mover copies its objects.

// TaskMove is the task of the problems of a move.
const TaskMove = "move"

// pauseTicks bounds the time for which other nodes write no entry, so that a snapshot stays current until it counts.
const pauseTicks = 10

// switching is the actor's state of moving the catalog.
type switching struct {
	target       bucket.Client
	previous     bucket.Client
	targetAccess access
	targetErr    error         // of the last check or attempt
	moveAt       time.Duration // monotonic; the earliest next check or attempt
	reserved     int64         // of the active store, when the pause began
	pausedUntil  time.Duration // monotonic
}

// Leaving reports whether the node's previous store is still the active one.
func (m Metadata) Leaving() bool { return m.Stores.Previous != "" && m.location() == m.Stores.Previous }

// whyNotSwitch returns what the operator must change before the catalog can move, apart from other nodes' settings.
func (m Metadata) whyNotSwitch() error {
	var reason string
	switch move := m.Active.Move; {
	case move.Copying() && move.From != m.Stores.Own:
		reason = "the move from " + move.From + " is not complete: finish it with the earlier settings first"
	default:
		reason = m.MoveObstacle()
	}
	if reason == "" {
		return nil
	}
	return &bucket.Error{Kind: bucket.MoveBlocked, Reason: reason}
}

// followMove checks this node's access to the new store, and pauses its writes during another node's attempt.
func (a *actor) followMove(meta Metadata) {
	now := a.ctx.Mono()
	if !meta.Leaving() {
		a.pausedUntil = 0
		a.Report(a.ctx, TaskMove, nil)
		return
	}
	if reserved := meta.Active.Reserved; reserved > max(a.reserved, meta.Active.Sequence) {
		a.reserved = reserved
		a.pausedUntil = now + pauseTicks*Tick(a.Interval)
	}
	if !meta.Housekeeper && a.targetAccess == accessComplete {
		a.targetErr = nil
	}
	a.Report(a.ctx, TaskMove, errors.Join(a.targetErr, meta.whyNotSwitch()))
	if a.targetAccess != accessUnproven || now < a.moveAt {
		return
	}
	a.targetAccess = accessChecking
	a.target.Check(func(_ bool, err error) {
		a.targetAccess = accessComplete
		if err != nil {
			a.targetAccess = accessUnproven
		}
		a.endAttempt(meta, err)
	})
}

func (a *actor) endAttempt(meta Metadata, err error) {
	a.targetErr = nil
	a.moveAt = a.ctx.Mono() + Tick(a.Interval)
	if err != nil && !errors.Is(err, errConflict) {
		a.targetErr = fmt.Errorf("cannot move to %s: %w", meta.Stores.Own, err)
		a.moveAt += 2 * pauseTicks * Tick(a.Interval)
	}
}

// dropDue reports whether the metadata takes the two stores of a move for one, although the new one lacks the catalog.
// That happens if its URL was once another name of the active store, or led to a copy that was kept up to date.
func (a *actor) dropDue(meta Metadata) bool {
	active, stores := meta.Active, meta.Stores
	aliases := stores.Own != stores.Previous && active.IsAt(stores.Own) && active.IsAt(stores.Previous)
	return aliases && a.mismatch != nil && len(active.Entries) > 0 && a.ctx.Mono() >= a.moveAt
}

// dropTarget has the cluster use the previous store until the move, if that has the last recorded entry.
func (a *actor) dropTarget(meta Metadata) {
	var entry *tiering.Entry
	active := meta.Active
	a.activity = moving
	bucket.Steps(func(error) { // the mismatch stays reported
		a.activity = idle
		a.moveAt = a.ctx.Mono() + Tick(a.Interval)
	}, func(done func(error)) {
		download(a.previous, active.Sequence, &entry, done)
	}, func(done func(error)) {
		if entry.ID != active.Entries[len(active.Entries)-1] {
			done(errConflict)
			return
		}
		a.setActive(tiering.DropLocation(active, meta.Stores.Own), done)
	})
}

func (a *actor) switchDue(meta Metadata) bool {
	return meta.Leaving() && meta.Housekeeper && a.targetAccess == accessComplete && a.ctx.Mono() >= a.moveAt &&
		a.mayLeave(meta) && meta.whyNotSwitch() == nil && len(tiering.Unprepared(meta.Stores, meta.Nodes())) == 0
}

// mayLeave is mayWrite for a store that may be full or read-only.
func (a *actor) mayLeave(meta Metadata) bool {
	return a.mayContinue(meta) && meta.Store.ID == a.catalog.Store
}

// switchStore makes one attempt to move the catalog.
func (a *actor) switchStore(meta Metadata) {
	var last, sequence int64
	var proven *provenEntry
	a.activity = moving
	bucket.Steps(func(err error) {
		a.activity = idle
		a.endAttempt(meta, err)
		if err == nil {
			a.ctx.Logger().Info("tiered storage uses its new store, and copies the earlier objects",
				"from", meta.Stores.Previous, "to", meta.Stores.Own)
		}
	}, func(done func(error)) {
		a.target.CheckDistinct(a.store, done)
	}, func(done func(error)) {
		a.inspectTarget(&last, done)
	}, func(done func(error)) {
		next, err := tiering.Reserve(a.Metadata().Active, meta.Stores, last, a.SnapshotEvery)
		if err != nil {
			done(errConflict)
			return
		}
		sequence = next.Reserved
		a.setActive(next, done)
	}, func(done func(error)) {
		a.read(nil, func(err error) {
			a.activity = moving
			done(err)
		})
	}, func(done func(error)) {
		a.snapshotForMove(sequence, &proven, done)
	}, func(done func(error)) {
		a.putInTarget(proven, done)
	}, func(done func(error)) {
		now := a.Metadata()
		next, err := tiering.Switch(now.Active, proven.entry, meta.Stores)
		if err != nil || !now.Ready || len(tiering.Unprepared(meta.Stores, now.Nodes())) > 0 {
			done(errConflict)
			return
		}
		a.setActive(next, done)
	})
}

func (a *actor) putInTarget(proven *provenEntry, done func(error)) {
	a.target.Create(tiering.EntryKey(proven.entry.Sequence), proven.data, func(err error) {
		if errors.Is(err, fs.ErrExist) {
			err = errConflict
		}
		done(err)
	})
}

// inspectTarget finds the last entry in the new store. It fails unless that is from this cluster's own past.
func (a *actor) inspectTarget(last *int64, done func(error)) {
	lastEntry(a.target, func(e *tiering.Entry, err error) {
		switch {
		case err != nil || e == nil:
		case owns(a.Metadata(), &tiering.Catalog{Header: e.Header}):
			*last = e.Sequence
		default:
			err = &bucket.Error{Kind: bucket.MoveBlocked, Reason: "it has the catalog of another cluster, or of " +
				"a copy of this one (" + e.Cluster + "): set remote.storage.url to an empty prefix"}
		}
		done(err)
	})
}

// snapshotForMove encodes the first entry of the new store. Its era refuses the uploads that went to the previous one.
func (a *actor) snapshotForMove(sequence int64, into **provenEntry, done func(error)) {
	base, meta := a.catalog, a.Metadata()
	if !a.mayLeave(meta) || base.Sequence >= sequence {
		done(errConflict)
		return
	}
	header := a.header(base, meta)
	header.Sequence = sequence
	header.Moves++
	header.Era = a.random()[:8]
	a.store.Offload(func() error {
		*into = encode(base, base.Next(header, nil, true).Entry, nil)
		return nil
	}, done)
}
