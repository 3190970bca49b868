package protocol

import "slices"

// StoreLocations are the object stores for tiered storage that a node's settings name. A location is a URL, followed by
// the endpoint if there is one.
type StoreLocations struct {
	// Own is that of remote.storage.url, and Previous that of remote.storage.previous.url. Either may be empty.
	Own, Previous string
}

// ActiveStore names the one object store that a cluster's tiered storage changes. A catalog
// entry counts only once it is recorded here, so a copy of the store cannot become a second history.
type ActiveStore struct {
	// Version counts the changes. The controller accepts only the next one.
	Version int64
	// Locations are the names under which nodes reach the store. There are none before the first entry is recorded.
	Locations []string

	// Entries are the IDs of the last recorded entries, oldest first. Sequence, Claim and Moves are of the last one.
	Entries      []string
	Sequence     int64
	Claim, Moves int32

	// Reserved is the sequence that was last chosen for the first entry in a new store. It never decreases.
	Reserved int64
	Move     StoreMove

	// ForkEpoch is the lowest leader epoch since the first restart of the whole cluster that no catalog entry has
	// followed yet, or 0. That restart may have been of a copy, so another cluster may use these epochs for other
	// records. ForkTerm is the metadata term of the last restart, and ClaimEpoch the ForkEpoch of the last claim.
	ForkEpoch, ClaimEpoch LeaderEpoch
	ForkTerm              uint64
}

// StoreMove is the progress of copying objects from an earlier store into the active one.
type StoreMove struct {
	// From is the location of the earlier store; empty if there is none.
	From string
	// Every object before Offset in Partition, and of all earlier partitions, is verified in the active store.
	Partition TopicPartition
	Offset    int64
	Done      bool
}

// Copying reports whether some objects may be only in the earlier store.
func (m StoreMove) Copying() bool { return m.From != "" && !m.Done }

// IsAt reports whether a location is known to be the active store.
func (s ActiveStore) IsAt(location string) bool { return slices.Contains(s.Locations, location) }

// UsedBy returns the location at which a node reads and writes the catalog. A previous store that is not known may be
// the active one under another name.
func (s ActiveStore) UsedBy(node StoreLocations) string {
	if node.Previous != "" && !s.IsAt(node.Own) && (s.IsAt(node.Previous) || s.Move.From != node.Previous) {
		return node.Previous
	}
	return node.Own
}
