package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// recordAttempts bounds how often one read tries to have its last entry recorded.
	recordAttempts = 8
	// recordRetry is the first pause between them, in which the metadata can arrive.
	recordRetry = 2 * time.Millisecond
	// locationBeat is the time between heartbeats while a node needs one to recognise the active store.
	locationBeat = 5 * time.Second
)

// errUnrecorded marks the failure of a read that the store has not caused.
var errUnrecorded = errors.New("the cluster metadata has not recorded the last catalog entry")

// placement is what the actor knows about a store whose location the metadata does not name. That store is the active
// one under another name if it gets new entries at once, and a copy if it ever lacks one.
type placement struct {
	firstSequence     int64 // of the first catalog that was found there, plus one
	follows, isCopy   bool
	versionAtLastRead int64 // of the active store
}

// observe notes what a read has found, which began with some metadata.
func (p *placement) observe(found *tiering.Catalog, meta Metadata) {
	switch {
	case !meta.elsewhere():
		*p = placement{versionAtLastRead: p.versionAtLastRead}
	case found == nil || found.Sequence < meta.Active.Sequence:
		p.isCopy = true
	case p.firstSequence == 0:
		p.firstSequence = found.Sequence + 1
	case meta.Active.Sequence >= p.firstSequence:
		p.follows = true
	}
}

// location is where this node reads and writes the catalog.
func (m Metadata) location() string { return m.Active.UsedBy(m.Stores) }

// elsewhere reports whether the metadata names other locations than this node's.
func (m Metadata) elsewhere() bool {
	return len(m.Active.Locations) > 0 && !m.Active.IsAt(m.location())
}

// mayUseLocation reports whether this node's store is the active one, or can replace it because every node has left it.
func (a *actor) mayUseLocation(meta Metadata) bool {
	return !meta.elsewhere() || a.follows && !a.isCopy || len(tiering.Users(meta.Active, meta.Nodes())) == 0
}

// hasNodeElsewhere reports whether a live node uses a location that the metadata does not name.
func (m Metadata) hasNodeElsewhere() bool {
	return m.Ready && slices.ContainsFunc(m.Nodes(), func(n tiering.NodeStores) bool {
		return n.Own != "" && slices.Contains(m.Live, n.Node) && !m.Active.IsAt(m.Active.UsedBy(n.StoreLocations))
	})
}

// errElsewhere is the problem of a node whose store is not the active one.
func errElsewhere(meta Metadata, why string) error {
	remedy := "remote.storage.url, or move the store: set remote.storage.previous.url to the active one on every node"
	if meta.Leaving() {
		remedy = "remote.storage.previous.url"
	}
	return &bucket.Error{Kind: bucket.Mismatch, Reason: fmt.Sprintf(
		"the cluster's active store is %s, but this broker uses %s, and %s. It uploads and deletes nothing. Correct %s",
		strings.Join(meta.Active.Locations, " or "), meta.location(), why, remedy)}
}

// isRecorded reports whether a node may act on a catalog of its cluster.
func (a *actor) isRecorded(meta Metadata, c *tiering.Catalog) bool {
	return !meta.Ready || a.recorded == c.ID || c.Standing(meta.Active) == tiering.Recorded
}

// record has the last entry of a catalog recorded, if it is this cluster's. It reads on if the metadata is further.
func (a *actor) record(found *tiering.Catalog, attempt int, then func(*tiering.Catalog, error)) {
	meta := a.Metadata()
	if found == nil || !meta.Ready || !owns(meta, found) || meta.Store.ID != "" && meta.Store.ID != found.Store {
		then(found, nil)
		return
	}
	retry := func() {
		a.store.After(recordRetry<<attempt, func() { a.record(found, attempt+1, then) })
	}
	switch standing := found.Standing(meta.Active); {
	case a.isRecorded(meta, found):
		a.recorded = found.ID
		then(found, nil)
	case attempt == recordAttempts, meta.location() != a.locationAtRead:
		then(nil, errUnrecorded)
	case standing != tiering.Unrecorded:
		a.tail(found, nil, func(later *tiering.Catalog, err error) {
			if err != nil || later == nil || later.ID == found.ID {
				then(nil, errors.Join(errUnrecorded, err)) // the next read begins with this metadata, and reports it
				return
			}
			a.record(later, attempt+1, then)
		})
	case !a.mayUseLocation(meta):
		retry()
	default:
		next := tiering.Locate(found.Record(meta.Active), meta.location(), meta.Nodes())
		a.setActive(next, func(err error) {
			switch {
			case err == nil:
				a.recorded = found.ID
				then(found, nil)
			case errors.Is(err, errConflict):
				retry()
			default:
				then(nil, fmt.Errorf("%w: %w", errUnrecorded, err))
			}
		})
	}
}

// setActive replaces the active store that s was derived from. The error is errConflict if that has changed since.
func (a *actor) setActive(s protocol.ActiveStore, then func(error)) {
	s.Version++
	a.note(&protocol.NoteRemoteStore{Active: &s}, then)
}

// noteProgress serves a MoveProgress.
func (a *actor) noteProgress(m *MoveProgress, attempt int) {
	s := a.Metadata().Active
	if s.Move != m.Was || s.Moves != m.Moves || attempt == recordAttempts {
		m.Done(errConflict)
		return
	}
	s.Move = m.Now
	a.setActive(s, func(err error) {
		if !errors.Is(err, errConflict) {
			m.Done(err)
			return
		}
		a.store.After(recordRetry<<attempt, func() { a.noteProgress(m, attempt+1) })
	})
}
