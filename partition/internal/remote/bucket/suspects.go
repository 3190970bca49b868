package bucket

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Suspect is an extent whose object was missing or corrupt when it was read. It may have become garbage before that.
type Suspect struct {
	Partition protocol.TopicPartition
	Base      int64
	Object    string
}

// Suspects are those that the repairer has not cleared. Any goroutine may use them, and nil keeps none.
type Suspects struct {
	mu  sync.Mutex
	all map[Suspect]bool
}

// IsDamage reports whether an error is about an object, and not about the access to the store.
func IsDamage(err error) bool {
	kind := KindOf(err)
	return kind == Missing || kind == Corrupt
}

// Note adds an extent if the error of reading it is damage.
func (s *Suspects) Note(tp protocol.TopicPartition, e tiering.Extent, err error) {
	if s == nil || !IsDamage(err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[Suspect]bool{}
	}
	s.all[Suspect{tp, e.Base, e.Object}] = true
}

// Clear removes one that is readable again, or that the catalog no longer names.
func (s *Suspects) Clear(suspect Suspect) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, suspect)
}

// Cleared reports whether an extent that was noted has been cleared since.
func (s *Suspects) Cleared(tp protocol.TopicPartition, e tiering.Extent) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.all[Suspect{tp, e.Base, e.Object}]
}

// List returns them by partition and offset.
func (s *Suspects) List() []Suspect {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.all), func(a, b Suspect) int {
		return cmp.Or(a.Partition.Compare(b.Partition), cmp.Compare(a.Base, b.Base),
			cmp.Compare(a.Object, b.Object))
	})
}
