package tiering

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Catalog is the state of a bucket after one of its entries. It is immutable.
type Catalog struct {
	Header
	heads  map[protocol.TopicPartition]*Head
	recent []string // see Has
}

// Header is the part of the catalog that every entry repeats.
type Header struct {
	// Store identifies the catalog for its whole life.
	Store    string `json:"store"`
	Sequence int64  `json:"sequence"`
	// ID is random. The next entry names it, so that two histories cannot be mixed.
	ID   string `json:"id"`
	Time int64  `json:"time"` // Unix milliseconds
	// Cluster and Metadata say who owns the bucket: that cluster, if its metadata includes that position.
	Cluster  string   `json:"cluster"`
	Metadata Position `json:"metadata"`
	// Claim counts how often an operator has taken the bucket over.
	Claim int32 `json:"claim"`
	// Forks has one element for each claim by a cluster that may be a copy.
	Forks []Fork `json:"forks,omitempty"`
	// Moves counts how often the catalog has moved to another store.
	Moves int32 `json:"moves,omitempty"`
	// Era begins the names of writers. It changes when entries were lost, so their objects never count as settled, and
	// with a move, so that no object in the previous store is committed.
	Era string `json:"era"`
	// Tickets has the last ticket of each writer.
	Tickets map[string]int64 `json:"tickets"`
	// Swept is when the whole bucket was last searched for orphans.
	Swept int64 `json:"swept"`
}

// Position is a protocol.MetadataPosition.
type Position struct {
	Term    uint64 `json:"term"`
	ID      uint64 `json:"id,string"`
	Changes int64  `json:"changes"`
}

// Head returns that of a partition, or nil. c may be nil.
func (c *Catalog) Head(tp protocol.TopicPartition) *Head {
	if c == nil {
		return nil
	}
	return c.heads[tp]
}

// Heads returns all of them, ordered by partition.
func (c *Catalog) Heads() []*Head { return sortedHeads(c.heads) }

func sortedHeads(heads map[protocol.TopicPartition]*Head) []*Head {
	return slices.SortedFunc(maps.Values(heads), func(a, b *Head) int {
		return a.Partition.Compare(b.Partition)
	})
}

// Writer is the name under which one actor of a node takes tickets.
func (c *Catalog) Writer(node protocol.NodeID, role string) string {
	return fmt.Sprintf("%s_%d%s", c.Era, node, role)
}

// NodeOf is the inverse of Writer. It fails for a writer of another era.
func (c *Catalog) NodeOf(writer string) (node protocol.NodeID, ok bool) {
	rest, ok := strings.CutPrefix(writer, c.Era+"_")
	id, err := strconv.ParseInt(strings.TrimRightFunc(rest, unicode.IsLetter), 10, 32)
	return protocol.NodeID(id), ok && err == nil
}

// Settled reports whether the commit of a ticket has happened or can no longer happen. An object with such a ticket
// that this catalog does not reach is reached by no later one.
func (c *Catalog) Settled(t Ticket) bool {
	return t.Number <= c.Tickets[t.Writer] || mutation.Is(mutation.OrphansUnproven)
}

// SharedInUse returns the names of the shared objects that heads refer to.
func (c *Catalog) SharedInUse() map[string]bool {
	used := map[string]bool{}
	add := func(extents []Extent) {
		for _, e := range extents {
			if e.sharesOwn() {
				used[e.Object] = true
			}
		}
	}
	for _, h := range c.heads {
		add(h.Extents)
		for _, s := range h.SetAside {
			add(s.Extents)
		}
	}
	return used
}

// Commit is what one writer wants to change. Its ticket is zero if the edits introduce no object.
type Commit struct {
	Ticket Ticket
	Edits  []Edit
	// Swept, if not 0, becomes Header.Swept.
	Swept int64
	// Fences are tickets of other writers that can no longer be committed after this.
	Fences []Ticket
}

// Outcome is what some commits make of a catalog.
type Outcome struct {
	Entry *Entry
	// Changes says that the commits change anything, and Applied for each whether all its edits take effect.
	Changes bool
	Applied []bool
}

// Next returns the entry that follows c. header has the new entry's sequence, ID, time and owner.
func (c *Catalog) Next(header Header, commits []Commit, snapshot bool) Outcome {
	header.Tickets = maps.Clone(c.Tickets)
	out, edited := Outcome{Applied: make([]bool, len(commits))}, map[protocol.TopicPartition]*Head{}
	for i, commit := range commits {
		if t := commit.Ticket; t.Number != 0 {
			if t.Number <= header.Tickets[t.Writer] || c.Moves > 0 && !strings.HasPrefix(t.Writer, c.Era+"_") {
				continue
			}
			header.Tickets[t.Writer] = t.Number
			out.Changes = true
		}
		out.Applied[i] = true
		if commit.Swept != 0 {
			header.Swept = commit.Swept
			out.Changes = true
		}
		for _, t := range commit.Fences {
			if t.Number > header.Tickets[t.Writer] {
				header.Tickets[t.Writer] = t.Number
				out.Changes = true
			}
		}
		for _, edit := range commit.Edits {
			applied := c.edit(edited, edit, header)
			out.Changes = out.Changes || applied
			out.Applied[i] = out.Applied[i] && applied
		}
	}
	out.Entry = c.entry(header, edited, snapshot)
	return out
}

// Has reports whether an entry is among the last ones of the catalog.
func (c *Catalog) Has(id string) bool { return slices.Contains(c.recent, id) }

func (c *Catalog) edit(edited map[protocol.TopicPartition]*Head, e Edit, header Header) bool {
	h := Head{Partition: e.Partition}
	if before := edited[e.Partition]; before != nil {
		h = *before
	} else if before := c.heads[e.Partition]; before != nil {
		h = *before
	}
	switch e.Change.(type) {
	case Confirm, Import:
		if e.By.Claim != header.Claim {
			return false
		}
	}
	if !e.Change.apply(&h, e.By, header.Sequence) {
		return false
	}
	h.Version = header.Sequence
	err := h.Check()
	invariant.Check(err == nil, "%v after %T: %v", e.Partition, e.Change, err)
	edited[e.Partition] = &h
	return true
}

// NewCatalog returns an empty catalog, which has no entry yet.
func NewCatalog(store string) *Catalog {
	return &Catalog{Header: Header{Store: store, Sequence: -1, Era: store[:8], Tickets: map[string]int64{}}}
}
