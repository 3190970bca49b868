package tail

import (
	"math"
	"math/bits"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	slabBytes = env.HugePageSize
	// A slab is divided into rows of 64 units, one for each bit of a word in slab.taken. A chunk lies within one row.
	unitBytes = chunkMax / 64
	slabRows  = slabBytes / chunkMax
	// arenaChunkMin keeps a node with a light load from mapping a huge page.
	arenaChunkMin = 2 * unitBytes
)

// arena cuts chunks from huge pages. A direct write from such a chunk is one memory segment for the device, and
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
	taken [slabRows]uint64
	// used says that a chunk was taken since the last call of shrink, and usedAt when shrink last saw the slab in use.
	used   bool
	usedAt time.Duration
}

// extent is a part of a slab.
type extent struct {
	slab  *slab
	row   int
	units uint64
}

// take returns size bytes, a power of two, or nil. It fills the oldest slabs first, so that the others become empty.
func (a *arena) take(size int64) ([]byte, extent) {
	if a.pages == nil || size < arenaChunkMin {
		return nil, extent{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	units := int(size / unitBytes)
	run := uint64(1)<<units - 1
	aligned := math.MaxUint64 / run // a bit at each multiple of units
	for i := 0; i < len(a.slabs) || a.grow(); i++ {
		s := a.slabs[i]
		for row, taken := range s.taken {
			starts := runStarts(^taken, units) & aligned
			if starts == 0 {
				continue
			}
			first := bits.TrailingZeros64(starts)
			s.taken[row] |= run << first
			s.used = true
			return s.memory[row*chunkMax+first*unitBytes:][:size:size], extent{s, row, run << first}
		}
	}
	return nil, extent{}
}

// runStarts returns the bits of a word at which length set bits begin. The length is a power of two.
func runStarts(word uint64, length int) uint64 {
	for shift := 1; shift < length && word != 0; shift *= 2 {
		word &= word >> shift
	}
	return word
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
	invariant.Check(e.slab.taken[e.row]&e.units == e.units, "a chunk is freed twice")
	e.slab.taken[e.row] &^= e.units
}

// shrink unmaps the slabs that have been empty for a while, and reports whether any are left.
func (a *arena) shrink(now, while time.Duration) (left bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.slabs = slices.DeleteFunc(a.slabs, func(s *slab) bool {
		if s.used || s.taken != [slabRows]uint64{} {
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
