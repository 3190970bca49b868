package catalog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// conflictBackoff bounds the random pause after a lost race for an entry. It grows with each loss in a row.
const conflictBackoff = 10 * time.Millisecond

func (a *actor) take() []*Commit {
	commits := a.commits
	a.commits = nil
	return commits
}

// finish responds to commits. applied is nil if their outcome is not known.
func (a *actor) finish(commits []*Commit, applied []bool, err error) {
	for i, c := range commits {
		c.Done(applied != nil && applied[i], err)
	}
}

// header returns that of the entry after c.
func (a *actor) header(c *tiering.Catalog, meta Metadata) tiering.Header {
	h := c.Header
	h.Sequence = c.Sequence + 1
	h.ID = a.random()
	h.Time = a.ctx.Now().UnixMilli()
	h.Cluster = meta.Cluster
	h.Metadata = positionOf(meta.Position)
	return h
}

func (a *actor) random() string { return fmt.Sprintf("%016x", a.ctx.Rand()) }

// write commits edits in one entry. It writes none that changes nothing, unless forced.
func (a *actor) write(commits []*Commit, forced bool) {
	base, meta := a.catalog, a.Metadata()
	if !a.mayWrite(meta) {
		a.finish(commits, nil, a.Handle.WhyReadOnly())
		return
	}
	header, edits := a.header(base, meta), make([]tiering.Commit, len(commits))
	for i, c := range commits {
		edits[i] = c.Commit
	}
	var next tiering.Outcome
	var proven *provenEntry
	a.activity = writingEntry
	a.store.Offload(func() error {
		next = base.Next(header, edits, header.Sequence%a.SnapshotEvery == 0)
		if next.Changes || forced {
			proven = encode(base, next.Entry, edits)
		}
		return nil
	}, func(error) {
		if proven == nil { // the edits may have been planned for a catalog that another node has changed since
			a.read(nil, func(err error) { a.finish(commits, nil, err) })
			return
		}
		a.put(proven, func(err error) { a.written(commits, next, err) })
	})
}

// provenEntry is an entry that may be committed, with its stored form.
type provenEntry struct {
	entry *tiering.Entry
	data  []byte
}

// encode asserts that an entry may follow a catalog. Its cost grows with the entry, so large ones are offloaded.
func encode(base *tiering.Catalog, e *tiering.Entry, commits []tiering.Commit) *provenEntry {
	proof := tiering.ProveEntry(base, e, commits)
	invariant.Check(proof == nil, "committing catalog entry %d: %v", e.Sequence, proof)
	return &provenEntry{e, e.Encode()}
}

// put creates an entry and reads the catalog. The error is fs.ErrExist if the sequence was taken.
func (a *actor) put(proven *provenEntry, then func(error)) {
	entry := proven.entry
	a.activity = writingEntry
	a.store.Create(tiering.EntryKey(entry.Sequence), proven.data, func(err error) {
		taken := errors.Is(err, fs.ErrExist)
		a.writeFailed = err != nil && !taken
		if a.writeFailed {
			a.activity = idle
			a.writeAt = a.ctx.Mono() + Tick(a.Interval)
			a.Report(a.ctx, taskWrite, err)
			then(err)
			return
		}
		a.Report(a.ctx, taskWrite, nil)
		if taken {
			entry = nil
		}
		a.read(entry, func(failure error) {
			if failure != nil {
				err = failure
			}
			then(err)
		})
	})
}

func (a *actor) written(commits []*Commit, next tiering.Outcome, err error) {
	if errors.Is(err, fs.ErrExist) {
		a.conflicts = min(a.conflicts+1, 50)
		a.commits = slices.Concat(commits, a.commits)
		pause := time.Duration(a.ctx.Rand() % uint64(time.Duration(a.conflicts-1)*conflictBackoff+1))
		a.writeAt = a.ctx.Mono() + pause
		a.store.After(pause, func() {}) // only causes a turn
		return
	}
	// After a reload, the entry may have filled a hole. The IDs of the last entries show that it has not.
	a.conflicts = 0
	if err != nil || !a.catalog.Has(next.Entry.ID) {
		next.Applied = nil
	}
	a.finish(commits, next.Applied, err)
}

// create begins the catalog of an empty bucket.
func (a *actor) create(meta Metadata) {
	empty := tiering.NewCatalog(a.random() + a.random())
	entry := empty.Next(a.header(empty, meta), nil, true).Entry
	a.put(encode(empty, entry, nil), func(error) {})
}

// heartbeatDue reports whether this node should show that the cluster is alive. Others stand in for the housekeeper.
func (a *actor) heartbeatDue(meta Metadata) bool {
	if meta.Store != a.noted {
		a.noted = meta.Store
		a.beatAt = a.ctx.Mono()
	}
	age := a.ctx.Mono() - a.beatAt
	if a.writeFailed && a.ctx.Mono() >= a.writeAt+a.Interval {
		return true // the node may have nothing else to write
	}
	if age >= locationBeat && meta.hasNodeElsewhere() || age >= Tick(a.Interval) && meta.elsewhere() {
		return true
	}
	if meta.Housekeeper {
		return age >= a.Interval || meta.Store.ID == "" || a.catalog.Metadata.ID != meta.Position.ID
	}
	return age >= 2*a.Interval || meta.Store.ID == ""
}

// heartbeat changes the metadata, and writes an entry with the new position.
func (a *actor) heartbeat() {
	a.activity = notingStore
	a.beatAt = a.ctx.Mono()
	store := protocol.RemoteStore{ID: a.catalog.Store, Sequence: a.catalog.Sequence}
	a.note(&protocol.NoteRemoteStore{Store: store}, func(err error) {
		a.activity = idle
		if err != nil {
			a.writeAt = a.ctx.Mono() + Tick(a.Interval)
			return
		}
		a.write(a.take(), true)
	})
}
