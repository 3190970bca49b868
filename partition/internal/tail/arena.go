package tail

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	slabBytes = env.HugePageSize
	// A slab is divided into 64 units, one for each bit of slab.taken.
	slabUnits = 64
	unitBytes = slabBytes / slabUnits
)

// arena cuts large chunks from huge pages. A direct write from such a chunk is one memory segment for the device, and
// not one per page, which some virtual disks complete much sooner. The garbage collector does not count this memory,
// and so keeps no headroom for it.
type arena struct {
	pages    env.HugePages // nil: all chunks come from the heap
	slabsMax int

	mu    sync.Mutex
	slabs []*slab
}

type slab struct {
	memory []byte
	// unmap frees the memory. cleanup does that for a node that has stopped within a process that goes on.
	unmap   func()
	cleanup runtime.Cleanup

	// The rest is guarded by arena.mu.
	taken uint64
	// used says that a chunk was taken since the last call of shrink, and usedAt when shrink last saw the slab in use.
	used   bool
	usedAt time.Duration
}

// extent is a part of a slab.
type extent struct {
	slab  *slab
	units uint64
}

// take returns size bytes, a power of two, or nil. It fills the oldest slabs first, so that the others become empty.
func (a *arena) take(size int64) ([]byte, extent) {
	if a.pages == nil || size < unitBytes {
		return nil, extent{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	units := size / unitBytes
	for i := 0; i < len(a.slabs) || a.grow(); i++ {
		s := a.slabs[i]
		for first := int64(0); first < slabUnits && ^s.taken != 0; first += units {
			if mask := (uint64(1)<<units - 1) << first; s.taken&mask == 0 {
				s.taken |= mask
				s.used = true
				return s.memory[first*unitBytes:][:size:size], extent{s, mask}
			}
		}
	}
	return nil, extent{}
}

func (a *arena) grow() bool {
	if len(a.slabs) >= a.slabsMax {
		return false
	}
	memory, unmap, err := a.pages.MapHugePage()
	if err != nil {
		return false
	}
	s := &slab{memory: memory, unmap: unmap}
	s.cleanup = runtime.AddCleanup(s, func(unmap func()) { unmap() }, unmap)
	a.slabs = append(a.slabs, s)
	return true
}

func (a *arena) give(e extent) {
	a.mu.Lock()
	defer a.mu.Unlock()
	invariant.Check(e.slab.taken&e.units == e.units, "a chunk is freed twice")
	e.slab.taken &^= e.units
}

// shrink unmaps the slabs that have been empty for a while, and reports whether any are left.
func (a *arena) shrink(now, while time.Duration) (left bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.slabs = slices.DeleteFunc(a.slabs, func(s *slab) bool {
		if s.used || s.taken != 0 {
			s.used, s.usedAt = false, now
			return false
		}
		if now-s.usedAt < while {
			return false
		}
		s.cleanup.Stop()
		s.unmap()
		return true
	})
	return len(a.slabs) > 0
}
