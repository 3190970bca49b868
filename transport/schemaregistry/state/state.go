// Package state holds the rules of the schema registry as a pure state machine over the _schemas topic.
//
// Decide turns a command into records and changes nothing; Apply turns records into the next snapshot and parses no
// schema. A log that Decide wrote gives the same state however it was compacted. Within a context, Decide never
// allocates an ID that an earlier record carried.
package state

import (
	"bytes"
	"cmp"
	"iter"
	"strings"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// State is an immutable snapshot, safe for concurrent use. Callers must not modify what its methods return.
type State struct {
	trees any         // *trees
	skip  *store.Skip // only in the result of Skipping
}

// treesOf keeps the types of the trees out of State, or each importer would compile them again. For the same reason, an
// exported function that uses a tree must not be inlined.
//
//go:noinline
func treesOf(s *State) *trees { return s.trees.(*trees) }

type trees struct {
	// Invariant: these three hold the same versions.
	bySubject, byID, byGUID btree.BTreeG[*Version]
	links                   btree.BTreeG[link]

	configs  btree.Map[string, Config] // by scope
	modes    btree.Map[string, string] // by scope
	contexts btree.Map[string, bool]   // those with a CONTEXT record

	lastID  btree.Map[string, int32] // by context: the highest ID ever seen
	savedID btree.Map[string, int32] // by context: the ID in its marker record
	unsaved btree.Map[string, bool]  // contexts whose lastID compaction could erase
	// lastIDAt is, by context, the offset of the record that assigned lastID, if the log still has that.
	lastIDAt btree.Map[string, int64]

	// Compaction compares keys as bytes, and registries spell one key in several ways. Both maps lead from our
	// spelling to those that still have a value in the log: for existing entries, and for deleted ones.
	spellings, orphans btree.Map[string, []string]

	unknownIDs btree.Map[string, int64] // key to offset: unreadable records that may hold any ID
	problems   btree.Map[int64, string] // by offset; the latest problemsMax
}

// link is a reference, indexed by its target.
type link struct {
	subject string
	version int32
	from    *Version
}

// New returns the state of an empty topic.
//
//go:noinline
func New() *State {
	return &State{trees: &trees{
		bySubject: newTree(compareSubjects),
		byID:      newTree(compareIDs),
		byGUID:    newTree(compareGUIDs),
		links:     newTree(compareLinks),
	}}
}

func newTree[T any](compare func(a, b T) int) btree.BTreeG[T] {
	return *btree.NewBTreeGOptions(func(a, b T) bool { return compare(a, b) < 0 }, btree.Options{NoLocks: true})
}

func compareSubjects(a, b *Version) int {
	return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
}

func compareIDs(a, b *Version) int {
	if order := cmp.Or(cmp.Compare(a.ID, b.ID), strings.Compare(a.context, b.context)); order != 0 {
		return order
	}
	return compareSubjects(a, b)
}

func compareGUIDs(a, b *Version) int {
	if order := bytes.Compare(a.GUID[:], b.GUID[:]); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.context, b.context), compareSubjects(a, b))
}

func compareLinks(a, b link) int {
	return cmp.Or(
		strings.Compare(a.subject, b.subject), cmp.Compare(a.version, b.version), compareSubjects(a.from, b.from))
}

// clone takes constant time. Copy writes to its receiver, so it is called on copies of the tree headers.
func (s *State) clone() *State {
	c := *treesOf(s)
	return &State{trees: &trees{
		bySubject: *c.bySubject.Copy(), byID: *c.byID.Copy(), byGUID: *c.byGUID.Copy(), links: *c.links.Copy(),
		configs: *c.configs.Copy(), modes: *c.modes.Copy(), contexts: *c.contexts.Copy(),
		lastID: *c.lastID.Copy(), savedID: *c.savedID.Copy(), unsaved: *c.unsaved.Copy(), lastIDAt: *c.lastIDAt.Copy(),
		spellings: *c.spellings.Copy(), orphans: *c.orphans.Copy(),
		unknownIDs: *c.unknownIDs.Copy(), problems: *c.problems.Copy(),
	}}
}

// ascend yields the items from the pivot on, as long as they are within the range.
func ascend[T any](tree *btree.BTreeG[T], pivot T, within func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		tree.Ascend(pivot, func(item T) bool { return within(item) && yield(item) })
	}
}

func (s *State) put(v *Version) {
	if old := s.remove(v.Subject, v.Version); old != nil && old.ID != v.ID {
		s.markUnsaved(v.context)
	}
	treesOf(s).bySubject.Set(v)
	treesOf(s).byID.Set(v)
	treesOf(s).byGUID.Set(v)
	for _, ref := range v.References {
		treesOf(s).links.Set(link{Qualify(v.context, ref.Subject), ref.Version, v})
	}
	s.reserve(v.context, v.ID)
}

func (s *State) remove(subject string, version int32) *Version {
	v := s.get(subject, version)
	if v == nil {
		return nil
	}
	treesOf(s).bySubject.Delete(v)
	_, hadID := treesOf(s).byID.Delete(v)
	_, hadGUID := treesOf(s).byGUID.Delete(v)
	invariant.Check(hadID && hadGUID, "version %d of %q is missing from an index", version, subject)
	for _, ref := range v.References {
		treesOf(s).links.Delete(link{Qualify(v.context, ref.Subject), ref.Version, v})
	}
	return v
}
