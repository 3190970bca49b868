package tiering

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// EntryBytesMax bounds a stored catalog entry.
const EntryBytesMax = 256 << 20

// ErrBrokenChain marks an entry that does not continue the catalog.
var ErrBrokenChain = errors.New("the catalog entries do not follow each other")

// Entry is one object of the catalog's log.
type Entry struct {
	Format int `json:"format"`
	Header
	// Previous is the ID of the entry before it.
	Previous string `json:"previous"`
	// Snapshot says that Heads lists every head in full.
	Snapshot bool         `json:"snapshot"`
	Heads    []HeadChange `json:"heads"`
	Removed  []string     `json:"removed,omitempty"`
}

// HeadChange is a new head. Its extents are Keep of the previous head's, after the first Skip, and then its own.
type HeadChange struct {
	Partition string `json:"partition"`
	Head
	Skip int `json:"skip,omitempty"`
	Keep int `json:"keep,omitempty"`
}

func (c *Catalog) entry(header Header, edited map[protocol.TopicPartition]*Head, snapshot bool) *Entry {
	e := &Entry{Format: FormatVersion, Header: header, Previous: c.ID, Snapshot: snapshot}
	if snapshot {
		all := map[protocol.TopicPartition]*Head{}
		maps.Copy(all, c.heads)
		maps.Copy(all, edited)
		edited = all
	}
	for _, h := range sortedHeads(edited) {
		if h.Deleted && h.Garbage.To == 0 {
			e.Removed = append(e.Removed, h.Partition.String())
			continue
		}
		change := HeadChange{Partition: h.Partition.String(), Head: *h}
		if before := c.heads[h.Partition]; before != nil && !snapshot && len(h.Extents) > 0 {
			change.Skip = Find(before.Extents, h.Extents[0].Base)
			old := before.Extents[change.Skip:]
			for change.Keep < min(len(old), len(h.Extents)) && old[change.Keep] == h.Extents[change.Keep] {
				change.Keep++
			}
			change.Extents = h.Extents[change.Keep:]
		}
		e.Heads = append(e.Heads, change)
	}
	return e
}

// Encode returns the stored form.
func (e *Entry) Encode() []byte { return EncodeDocument(e) }

// DecodeEntry parses the object of a sequence.
func DecodeEntry(sequence int64, data []byte) (*Entry, error) {
	e := &Entry{}
	if err := DecodeDocument(data, DocumentBytesMax, e, &e.Format); err != nil {
		return nil, err
	}
	if e.Sequence != sequence || e.Store == "" || e.ID == "" || e.Tickets == nil {
		return nil, fmt.Errorf("%w: it has sequence %d of store %q", ErrCorrupt, e.Sequence, e.Store)
	}
	return e, nil
}

// Apply returns the catalog after some entries. c may be nil if the first is a snapshot. Unchanged heads stay the same
// pointers.
func Apply(c *Catalog, entries ...*Entry) (*Catalog, error) {
	next := &Catalog{heads: map[protocol.TopicPartition]*Head{}}
	if c != nil {
		next.Header = c.Header
		maps.Copy(next.heads, c.heads)
		next.recent = slices.Clone(c.recent[max(0, len(c.recent)-entriesRecorded):])
	} else if len(entries) > 0 {
		next.recent = []string{entries[0].Previous}
	}
	for i, e := range entries {
		follows := e.Sequence == next.Sequence+1 && e.Previous == next.ID && e.Store == next.Store
		if !follows && (c != nil || i > 0 || !e.Snapshot) {
			return nil, fmt.Errorf("%w: entry %d after %d", ErrBrokenChain, e.Sequence, next.Sequence)
		}
		if err := next.apply(e); err != nil {
			return nil, fmt.Errorf("%w: catalog entry %d: %w", ErrCorrupt, e.Sequence, err)
		}
		next.recent = append(next.recent, e.ID)
	}
	return next, nil
}

// Salvage returns the newest catalog that some entries in order add up to, or nil. Unreadable ones are nil.
func Salvage(entries []*Entry) (newest *Catalog) {
	for _, e := range entries {
		if e == nil {
			continue
		}
		base := newest
		if e.Snapshot {
			base = nil
		}
		if next, err := Apply(base, e); err == nil {
			newest = next
		}
	}
	return newest
}

func (c *Catalog) apply(e *Entry) error {
	before := c.heads
	c.Header = e.Header
	if e.Snapshot {
		c.heads = make(map[protocol.TopicPartition]*Head, len(e.Heads))
	}
	for _, change := range e.Heads {
		tp, ok := protocol.ParseTopicPartition(change.Partition)
		if !ok {
			return fmt.Errorf("invalid partition %q", change.Partition)
		}
		var old []Extent
		if was := before[tp]; was != nil && was.Version == change.Version {
			c.heads[tp] = was
			continue
		} else if was != nil {
			old = was.Extents
		}
		if change.Skip < 0 || change.Keep < 0 || change.Skip > len(old) || change.Keep > len(old)-change.Skip {
			return fmt.Errorf("%v keeps %d extents after %d of %d", tp, change.Keep, change.Skip, len(old))
		}
		h := change.Head
		h.Partition = tp
		h.Extents = slices.Concat(old[change.Skip:][:change.Keep], change.Extents)
		if err := h.Check(); err != nil {
			return fmt.Errorf("%v: %w", tp, err)
		}
		c.heads[tp] = &h
	}
	for _, name := range e.Removed {
		tp, _ := protocol.ParseTopicPartition(name)
		delete(c.heads, tp)
	}
	return nil
}
