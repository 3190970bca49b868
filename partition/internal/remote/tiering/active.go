package tiering

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// A store can be copied, and both copies then accept the next entry. So the cluster metadata decides: a node acts on an
// entry only after protocol.ActiveStore has recorded it, and records only an entry that continues the recorded one.

// entriesRecorded bounds protocol.ActiveStore.Entries. A node that is further behind reads again.
const entriesRecorded = 8

// Standing is how a catalog relates to the entries that the metadata has recorded.
type Standing uint8

const (
	// Recorded is a catalog whose last entry is one of them.
	Recorded Standing = iota
	// Unrecorded is one that continues the last of them.
	Unrecorded
	// Behind is one that ends before the last of them.
	Behind
	// Diverged is one that has another entry in place of the last of them.
	Diverged
)

// Standing compares the catalog with the metadata.
func (c *Catalog) Standing(s protocol.ActiveStore) Standing {
	switch {
	case len(s.Entries) == 0:
		return Unrecorded
	case slices.Contains(s.Entries, c.ID):
		return Recorded
	case c.Sequence < s.Sequence:
		return Behind
	case c.Moves != s.Moves: // the first entry of a move counts only through Switch
		return Diverged
	case c.Has(s.Entries[len(s.Entries)-1]), c.Sequence-s.Sequence >= int64(len(c.recent)):
		return Unrecorded
	}
	return Diverged
}

// Record returns the active store after the catalog's last entry.
func (c *Catalog) Record(s protocol.ActiveStore) protocol.ActiveStore {
	invariant.Check(c.Standing(s) == Unrecorded, "recording entry %d after %d", c.Sequence, s.Sequence)
	return c.record(s)
}

func (h Header) record(s protocol.ActiveStore) protocol.ActiveStore {
	s.Entries = append(slices.Clip(s.Entries[max(0, len(s.Entries)+1-entriesRecorded):]), h.ID)
	s.Sequence = h.Sequence
	s.Claim = h.Claim
	s.Moves = h.Moves
	if h.Metadata.Term >= s.ForkTerm {
		s.ForkEpoch = 0
	}
	return s
}

// NodeStores is what a registered node has named when it last started.
type NodeStores struct {
	Node protocol.NodeID
	protocol.StoreLocations
	Known bool
}

// Users returns the nodes that may still use one of the active store's locations.
func Users(s protocol.ActiveStore, nodes []NodeStores) (users []protocol.NodeID) {
	for _, n := range nodes {
		if !n.Known || s.IsAt(s.UsedBy(n.StoreLocations)) {
			users = append(users, n.Node)
		}
	}
	return users
}

// Locate returns the active store after a node has found its last entry at a location. Locations that no node uses are
// dropped, because they may later lead to another store.
func Locate(s protocol.ActiveStore, location string, nodes []NodeStores) protocol.ActiveStore {
	before := s
	s.Locations = slices.DeleteFunc(slices.Clone(s.Locations), func(l string) bool {
		uses := func(n NodeStores) bool { return !n.Known || before.UsedBy(n.StoreLocations) == l }
		return l != location && !slices.ContainsFunc(nodes, uses)
	})
	if !s.IsAt(location) {
		s.Locations = append(s.Locations, location)
	}
	return s
}

// DropLocation returns the active store without one of several locations.
func DropLocation(s protocol.ActiveStore, location string) protocol.ActiveStore {
	s.Locations = slices.DeleteFunc(slices.Clone(s.Locations), func(l string) bool { return l == location })
	invariant.Check(len(s.Locations) > 0, "dropping %s, the only location of the active store", location)
	return s
}

// Unprepared returns the nodes with a store that could not follow a move between two stores.
func Unprepared(stores protocol.StoreLocations, nodes []NodeStores) (unprepared []protocol.NodeID) {
	for _, n := range nodes {
		if !n.Known || n.Own != "" && n.StoreLocations != stores {
			unprepared = append(unprepared, n.Node)
		}
	}
	return unprepared
}

// Reserve returns the active store with a sequence for the first entry in a new store, whose last entry is last. Every
// abandoned attempt stays below it, so none can hide the catalog. One more entry may still be recorded before it.
// It fails once another node has switched: the entry would then hide the catalog of the active store.
func Reserve(
	s protocol.ActiveStore, stores protocol.StoreLocations, last, snapshotEvery int64,
) (protocol.ActiveStore, error) {
	if s.UsedBy(stores) != stores.Previous {
		return s, fmt.Errorf("%s is the active store already", stores.Own)
	}
	s.Reserved = (max(s.Reserved, s.Sequence+1, last)/snapshotEvery + 1) * snapshotEvery
	return s, nil
}

// Switch returns the active store after the first entry in the node's own store. It fails if that entry is outdated.
func Switch(s protocol.ActiveStore, e *Entry, stores protocol.StoreLocations) (protocol.ActiveStore, error) {
	n := len(s.Entries)
	if n == 0 || s.Entries[n-1] != e.Previous || e.Sequence != s.Reserved || s.UsedBy(stores) != stores.Previous {
		return s, fmt.Errorf("the catalog has changed before entry %d was recorded", e.Sequence)
	}
	invariant.Check(e.Snapshot && e.Moves == s.Moves+1 && e.Sequence > s.Sequence,
		"moving with entry %d after %d", e.Sequence, s.Sequence)
	s.Locations = []string{stores.Own}
	s.Move = protocol.StoreMove{From: stores.Previous}
	return e.record(s), nil
}

// Fork is the first leader epoch that the cluster which made a claim had not shared with the former owner.
type Fork struct {
	Claim int32                `json:"claim"`
	Epoch protocol.LeaderEpoch `json:"epoch"`
}

// ForkSince returns the lowest of an epoch and the forks after a claim. 0 stands for none.
func (c *Catalog) ForkSince(claim int32, epoch protocol.LeaderEpoch) protocol.LeaderEpoch {
	for _, f := range c.Forks {
		if f.Claim > claim && (epoch == 0 || f.Epoch < epoch) {
			epoch = f.Epoch
		}
	}
	return epoch
}
