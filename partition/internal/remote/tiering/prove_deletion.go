package tiering

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Pages has the extents of some downloaded pages.
type Pages map[Extent][]Extent

// ProveGarbage fails unless neither a catalog nor a later one needs the objects with some keys. pages must have every
// page that could list one of them.
func ProveGarbage(c *Catalog, keys []string, pages Pages, snapshotEvery int64) error {
	shared := map[string]bool{}
	for _, key := range keys {
		if sequence, ok := ParseEntryKey(key); ok {
			if sequence/snapshotEvery >= c.Sequence/snapshotEvery {
				return fmt.Errorf("no snapshot has replaced %s", key)
			}
			continue
		}
		o, ok := ParseKey(key)
		switch h := c.heads[o.Partition]; {
		case !ok:
			return fmt.Errorf("%s is not an object of tiered storage", key)
		case o.Ticket.Number > c.Tickets[o.Ticket.Writer]:
			return fmt.Errorf("%s can still be committed", key)
		case o.Partition == protocol.TopicPartition{}:
			shared[o.Object] = true
		case h != nil:
			for root := range h.roots {
				if err := pages.proveUnreached(root, o); err != nil {
					return fmt.Errorf("%s: %w", key, err)
				}
			}
		}
	}
	if len(shared) == 0 {
		return nil
	}
	for tp, h := range c.heads {
		for root := range h.roots {
			if err := ProveUnshared(root, shared); err != nil {
				return fmt.Errorf("%v: %w", tp, err)
			}
		}
	}
	return nil
}

// roots yields the head's extents, and then those of each set-aside range.
func (h *Head) roots(yield func([]Extent) bool) {
	more := yield(h.Extents)
	for i := 0; more && i < len(h.SetAside); i++ {
		more = yield(h.SetAside[i].Extents)
	}
}

func (p Pages) proveUnreached(extents []Extent, o Stored) error {
	for _, e := range extents {
		switch {
		case o.Base < e.Base || o.Base >= e.End:
		case e.Object == o.Object:
			return fmt.Errorf("it has the offsets [%d, %d)", e.Base, e.End)
		case e.IsPage() && p[e] == nil:
			return fmt.Errorf("the page %s was not read", e.Object)
		case e.IsPage():
			return p.proveUnreached(p[e], o)
		}
	}
	return nil
}

// ProveUnshared fails if a root has a chunk in one of the shared objects with some names.
func ProveUnshared(root []Extent, names map[string]bool) error {
	for i := range root {
		if e := &root[i]; e.Shared && !e.IsBorrowed() && names[e.Object] {
			return fmt.Errorf("the shared object %s has the offsets [%d, %d)", e.Object, e.Base, e.End)
		}
	}
	return nil
}

// LocalDeletion is what a tiered replica knows when it gives up its local records below an offset.
type LocalDeletion struct {
	Before int64
	// The records below these are already deleted: from this replica, and for clients.
	LocalStart, LeaderStart int64
	Leadership              Leadership // of the partition's current leader
	Head                    *Head      // may be nil
	Owned                   bool       // the catalog is this cluster's
}

// ProveUploaded fails unless the object store has each of those records that clients can still read.
func ProveUploaded(d LocalDeletion) error {
	switch h := d.Head; {
	case d.Before <= max(d.LocalStart, d.LeaderStart):
	case h == nil || h.Deleted || !d.Owned:
		return errors.New("the cluster has no remote log of the partition")
	case h.Leadership != d.Leadership:
		return fmt.Errorf("the head was confirmed by %+v, but the leader is %+v", h.Leadership, d.Leadership)
	case h.End < d.Before:
		return fmt.Errorf("the uploads end at offset %d", h.End)
	}
	return nil
}
