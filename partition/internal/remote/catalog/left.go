package catalog

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// A store that a cluster has left looks complete to an earlier copy of that cluster. So it gets a forwarding note.

const (
	movedPrefix  = "moved/"
	noteBytesMax = 64 << 10
)

func movedKey(sequence int64) string { return fmt.Sprintf("%s%020d", movedPrefix, sequence) }

// LeaveNote says in the previous store that the catalog continues in the active one.
func LeaveNote(previous bucket.Client, meta Metadata, done func(error)) {
	previous.Upload(movedKey(meta.Active.Sequence), []byte(meta.Stores.Own), done)
}

// findNote returns the problem of a catalog that has moved on, or nil.
func findNote(store bucket.Client, c *tiering.Catalog, then func(moved, err error)) {
	store.List(movedPrefix, movedKey(max(c.Sequence-1, 0)), 1, func(notes []env.Object, err error) {
		if err != nil || len(notes) == 0 {
			then(nil, err)
			return
		}
		store.Read(notes[0].Key, noteBytesMax, func(location []byte, err error) {
			then(&bucket.Error{Kind: bucket.Foreign, Reason: fmt.Sprintf(
				"the store's owner has moved to %q, which has later records: set remote.storage.url to that, without "+
					"a previous one. If that store is lost, delete %s in this one", location, movedPrefix)}, err)
		})
	})
}

// lastEntry downloads that of a store. It is nil if there is none.
func lastEntry(store bucket.Client, then func(*tiering.Entry, error)) {
	list(store, 0, nil, func(sequences []int64, err error) {
		if err != nil || len(sequences) == 0 {
			then(nil, err)
			return
		}
		var e *tiering.Entry
		download(store, slices.Max(sequences), &e, func(err error) { then(e, err) })
	})
}

// CheckPrevious fails unless a store has an earlier state of the cluster's catalog.
func CheckPrevious(previous bucket.Client, meta Metadata, done func(error)) {
	lastEntry(previous, func(e *tiering.Entry, err error) {
		reason := "this cluster has not used it, so nothing is moved: remove the setting, or swap the two URLs"
		switch {
		case err != nil:
			done(err)
			return
		case e == nil || !owns(meta, &tiering.Catalog{Header: e.Header}):
		case e.Store != meta.Store.ID:
			reason = "a claim has given up its catalog, so keep it: 'troupe debug remote read' prints its records"
		default:
			done(nil)
			return
		}
		done(&bucket.Error{Kind: bucket.MoveBlocked, Reason: "remote.storage.previous.url: " + reason})
	})
}
