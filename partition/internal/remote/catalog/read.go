package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// entriesListed bounds a listing of the catalog, which normally has two snapshots' worth of entries. More means
	// that the broker may not delete, and takes further requests.
	entriesListed = 1000
	// entryReads is how many entries are downloaded at once.
	entryReads = 16
	// quickRetry is the pause between the first failed reads.
	quickRetry = 100 * time.Millisecond
)

// reading is the actor's state of following the log.
type reading struct {
	// catalog is nil if none was found. Invariant: only a successful read changes it, never a write.
	catalog *tiering.Catalog
	// failure is that of the last read, and mismatch says why what it found is not the cluster's catalog.
	// Invariant: no commit begins while either is set. Only a claim writes despite a mismatch.
	failure, mismatch error
	// incomplete says that the store lacks an entry since the last snapshot, so that no start could read the catalog.
	incomplete bool
	// failedAt is when the reads began to fail, or 0. It is monotonic.
	failedAt time.Duration
	// storeAtRead is the ID that the metadata had when the last read began.
	storeAtRead string
	// locationAtRead is where the last read began, and ownedAtRead whether its result needed no further metadata.
	locationAtRead string
	ownedAtRead    bool
	// recorded is the ID of the last entry that is known to be in the metadata's active store.
	recorded string

	// Reads are numbered from 1. Invariant: none of these numbers decreases.
	wanted    int64 // the highest that was requested
	awaited   int64 // the highest with a timer for readPatience. Invariant: awaited <= wanted.
	attempted int64 // see State.Attempted
	lastRead  int64 // the one that catalog is from. Invariant: lastRead <= attempted.

	readAt      time.Duration // monotonic; when the next read is due
	firstReadAt time.Duration // monotonic; 0 until a read has found a catalog
}

func (a *actor) readDue(meta Metadata) bool {
	return a.ctx.Mono() >= a.readAt || a.wanted > a.Handle.begun.Load() ||
		meta.Store.ID != a.storeAtRead && (a.catalog == nil || a.catalog.Store != meta.Store.ID)
}

// readOutdated reports whether the metadata has changed what the last read means.
func (a *actor) readOutdated(meta Metadata) bool {
	switch {
	case a.Handle.begun.Load() == 0 || !meta.Ready:
		return false
	case meta.location() != a.locationAtRead:
		return true
	case a.failure != nil || a.mismatch != nil || a.catalog == nil:
		return false
	}
	return meta.elsewhere() && meta.Active.Version != a.versionAtLastRead ||
		!a.ownedAtRead && owns(meta, a.catalog) && !a.isRecorded(meta, a.catalog)
}

// awaitRead keeps a slow store from holding up those who wait for a read.
func (a *actor) awaitRead() {
	if a.wanted > max(a.awaited, a.attempted) {
		a.awaited = a.wanted
		a.ctx.After(readPatience, readLate{a.wanted})
	}
}

// read brings the catalog up to date. own is an entry that this node has just created.
func (a *actor) read(own *tiering.Entry, then func(error)) {
	number := a.Handle.begun.Add(1)
	meta := a.Metadata()
	a.activity = readingLog
	a.storeAtRead = meta.Store.ID
	a.locationAtRead = meta.location()
	a.versionAtLastRead = meta.Active.Version
	a.awaitRead()
	a.follow(meta, own, func(found *tiering.Catalog, mismatch, err error) {
		a.activity = idle
		a.readAt = a.ctx.Mono() + a.Interval
		retries := a.retriesSoon(err)
		if !retries {
			a.attempted = max(a.attempted, number)
		}
		switch {
		case isDamage(err):
			a.failure = nil
			a.mismatch = damaged(err)
		case retries:
			a.failure = err
			a.readAt = a.ctx.Mono() + quickRetry
			a.store.After(quickRetry, func() {}) // only causes a turn
		case err != nil:
			a.failure = err
			a.readAt = a.ctx.Mono() + min(a.Interval, retryMax/5)
		default:
			a.failure = nil
			a.mismatch = mismatch
			if a.mismatch == nil {
				a.catalog = found
				a.lastRead = number
				now := a.Metadata()
				a.ownedAtRead = now.Ready && found != nil && owns(now, found)
			}
		}
		if a.mismatch != nil {
			a.readAt = a.ctx.Mono() + min(a.Interval, retryMax)
		}
		if a.firstReadAt == 0 && a.catalog != nil {
			a.firstReadAt = a.ctx.Mono()
		}
		if !retries || !errors.Is(err, errUnrecorded) { // a new controller needs a moment
			a.Report(a.ctx, taskRead, a.failure)
		}
		a.publish(a.Metadata())
		then(errors.Join(a.failure, a.mismatch))
	})
}

// follow finds the store's catalog, compares it with the metadata from before that, and has its last entry recorded.
func (a *actor) follow(meta Metadata, own *tiering.Entry, then func(c *tiering.Catalog, mismatch, err error)) {
	known := a.catalog
	if a.mismatch != nil {
		known = nil
	}
	a.tail(known, own, func(found *tiering.Catalog, err error) {
		if a.Metadata().location() != meta.location() { // the requests may have reached both stores
			err = errUnrecorded
		}
		if err != nil {
			then(nil, nil, err)
			return
		}
		a.observe(found, meta)
		if mismatch := compare(found, a.catalog, meta); mismatch != nil {
			then(nil, mismatch, nil)
			return
		}
		if now := a.Metadata(); found == nil || !now.Ready || owns(now, found) {
			a.moved = nil
			a.record(found, 0, func(c *tiering.Catalog, err error) { then(c, nil, err) })
			return
		}
		findNote(a.store, found, func(moved, err error) {
			if err == nil {
				a.moved = moved
			}
			a.record(found, 0, func(c *tiering.Catalog, failure error) { then(c, nil, cmp.Or(err, failure)) })
		})
	})
}

// retriesSoon reports whether a read has failed too briefly for a new leader to give up on the catalog.
func (a *actor) retriesSoon(err error) bool {
	if err == nil || isDamage(err) {
		a.failedAt = 0
		return false
	}
	a.failedAt = cmp.Or(a.failedAt, a.ctx.Mono())
	return a.ctx.Mono()-a.failedAt < readPatience-quickRetry
}

// isDamage reports whether an error is about the entries themselves.
func isDamage(err error) bool {
	return errors.Is(err, tiering.ErrBrokenChain) || errors.Is(err, tiering.ErrCorrupt)
}

// tail reads the entries after the known one, or the whole catalog if they do not continue it.
func (a *actor) tail(known *tiering.Catalog, own *tiering.Entry, then func(*tiering.Catalog, error)) {
	a.incomplete = false
	if known == nil {
		a.load(then)
		return
	}
	snapshot := known.Sequence - known.Sequence%a.SnapshotEvery
	list(a.store, snapshot, nil, func(sequences []int64, err error) {
		older, _ := slices.BinarySearch(sequences, known.Sequence)
		sequences = sequences[older:]
		n := int64(len(sequences))
		a.incomplete = n > 0 && sequences[n-1] < snapshot+a.SnapshotEvery && int64(older) < known.Sequence-snapshot
		switch {
		case err != nil:
			then(nil, err)
		case n == 0 || n > a.SnapshotEvery || sequences[0] != known.Sequence || sequences[n-1] != known.Sequence+n-1:
			a.load(then)
		case n == 1:
			then(known, nil)
		default:
			a.replay(known, sequences[1:], own, func(c *tiering.Catalog, err error) {
				if isDamage(err) || errors.Is(err, fs.ErrNotExist) {
					a.load(then)
					return
				}
				then(c, err)
			})
		}
	})
}

// load reads the last snapshot and the entries after it. The catalog is nil if the bucket has none.
func (a *actor) load(then func(*tiering.Catalog, error)) {
	list(a.store, 0, nil, func(sequences []int64, err error) {
		if err != nil || len(sequences) == 0 {
			then(nil, err)
			return
		}
		last := sequences[len(sequences)-1]
		count := last%a.SnapshotEvery + 1
		if count > int64(len(sequences)) || sequences[int64(len(sequences))-count] != last-count+1 {
			then(nil, fmt.Errorf("%w: some of the entries %d to %d are missing",
				tiering.ErrBrokenChain, last-count+1, last))
			return
		}
		a.replay(nil, sequences[int64(len(sequences))-count:], nil, then)
	})
}

// list appends the sequences of the entries from one on.
func list(store bucket.Client, from int64, sequences []int64, then func([]int64, error)) {
	after := ""
	if from > 0 {
		after = tiering.EntryKey(from - 1)
	}
	store.List(tiering.CatalogPrefix, after, entriesListed, func(objects []env.Object, err error) {
		had := len(sequences)
		for _, o := range objects {
			if sequence, ok := tiering.ParseEntryKey(o.Key); ok {
				sequences = append(sequences, sequence)
			}
		}
		if err != nil || len(objects) < entriesListed || len(sequences) == had {
			then(sequences, err)
			return
		}
		list(store, sequences[len(sequences)-1]+1, sequences, then)
	})
}

// replay downloads entries and applies them to a catalog.
func (a *actor) replay(
	c *tiering.Catalog, sequences []int64, own *tiering.Entry, then func(*tiering.Catalog, error),
) {
	entries := make([]*tiering.Entry, len(sequences))
	bucket.Each(len(sequences), entryReads, func(i int, done func(error)) {
		if own != nil && own.Sequence == sequences[i] {
			entries[i] = own
			done(nil)
			return
		}
		download(a.store, sequences[i], &entries[i], done)
	}, func(err error) {
		if err != nil {
			then(nil, err)
			return
		}
		a.store.Offload(func() (err error) {
			c, err = tiering.Apply(c, entries...)
			return err
		}, func(err error) { then(c, err) })
	})
}

func download(store bucket.Client, sequence int64, into **tiering.Entry, then func(error)) {
	key := tiering.EntryKey(sequence)
	store.Read(key, tiering.EntryBytesMax, func(data []byte, err error) {
		if err != nil {
			then(err)
			return
		}
		store.Offload(func() (err error) {
			*into, err = tiering.DecodeEntry(sequence, data)
			if err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
			return nil
		}, then)
	})
}
