package cache

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
)

// This is the part of schedule that divides the space. A chunk counts for one reader until that has read it to its end.
// A reader of more partitions than it has space for finishes some chunks before it gets others, so it downloads none
// twice. It may exceed its share while space is plentiful, and loses the excess when another reader needs it.

const (
	// fileBytesMin is what the smallest file takes on a disk.
	fileBytesMin = 4 << 10
	// chunksMax bounds the chunks, which have indexes in memory.
	chunksMax = 8192
	// A stall is a period of stallEvery in which a reader requests records and gets none. If it ignores a chunk for
	// stallsMax of them, it has moved on or needs other partitions first.
	stallEvery, stallsMax = 100 * time.Millisecond, 5
	// turnMin is how long a reader keeps its only chunk if there are more readers than chunks.
	turnMin = 500 * time.Millisecond
	// pinMax bounds the wait for the second lookup of a read.
	pinMax = time.Second
)

func cost(en *entry) int64 { return max(int64(en.extent.Size), fileBytesMin) }

// holder is a reader's use of the space.
type holder struct {
	read, readAtStall int64 // bytes
	stalls            int
	stalledAt         time.Duration
	// extension lengthens the turn of a reader that has returned too late for its last one.
	extension time.Duration
	left      bool

	// These are valid during a plan: the weight of its chunks and of those that it holds, and their cost in memory.
	owned, held, resident int64
}

func (h *holder) stall(now time.Duration) {
	if now-h.stalledAt < stallEvery {
		return
	}
	if h.read == h.readAtStall {
		h.stalls++
	}
	h.readAtStall = h.read
	h.stalledAt = now
}

// claim says whom a chunk is kept for.
type claim struct {
	owner  *reader // nil once it has read the chunk to its end
	needed bool    // it is not only read ahead
	unread bool
	// read and stalls are the owner's when it first and when it last requested the chunk.
	read   int64
	stalls int
}

func (c *claim) isIdle() bool { return c.owner == nil || c.owner.left }

func (c *claim) claimFor(r *reader, demand bool) {
	if c.isIdle() || demand && !c.needed {
		*c = claim{owner: r, needed: demand, unread: true, read: r.read}
	}
	if c.owner == r {
		c.stalls = r.stalls
	}
}

// consume notes that a reader has got bytes of the chunk, and whether it needs no more of them.
func (c *claim) consume(r *reader, bytes int64, finished bool) {
	r.read += bytes
	r.extension = 0
	if c.owner != r {
		return
	}
	c.unread = false
	if finished {
		c.owner = nil
	}
}

// pin prevents the eviction of a chunk between two lookups.
type pin struct {
	count int
	until time.Duration
}

func (p *pin) holds(now time.Duration) bool { return p.count > 0 && now < p.until }

func (p *pin) add(now time.Duration) {
	if !p.holds(now) {
		*p = pin{until: now + pinMax}
	}
	p.count++
}

// worth orders chunks for eviction.
type worth uint8

const (
	idle  worth = iota
	spare       // read ahead, or ignored by its owner
	held
)

func (s *schedule) worth(en *entry) worth {
	switch r := en.owner; {
	case en.isIdle():
		return idle
	case !en.needed:
		return spare
	case en.state == ready && (r.stalls-en.stalls >= stallsMax || (r.read-en.read)/2 > max(s.sizeMax, cost(en))):
		return spare
	}
	return held
}

// weight is a chunk's part of the space, which is bounded in bytes and in chunks.
func (s *schedule) weight(en *entry) int64 { return max(cost(en), s.sizeMax/chunksMax) }

// remove takes a ready entry out of the cache.
func (s *schedule) remove(en *entry) {
	invariant.Check(en.state == ready, "an entry is evicted in state %d", en.state)
	en.state = evicted
	if i := slices.Index(s.chunks, en); i >= 0 {
		s.chunks = slices.Delete(s.chunks, i, i+1)
		s.size -= cost(en)
	}
}

// free notes that a chunk has left the memory.
func (s *schedule) free(en *entry) {
	invariant.Check(en.resident, "a chunk has left the memory twice")
	en.resident = false
	s.memory -= cost(en)
}

// space is the state of one plan.
type space struct {
	*schedule
	now         time.Duration
	share       int64
	owned, held int64    // of all readers
	victims     []*entry // in the order of eviction; nil until they are needed
}

func (s *schedule) survey(now time.Duration) *space {
	sp := &space{schedule: s, now: now}
	for _, r := range s.readers {
		r.owned, r.held, r.resident = 0, 0, 0
	}
	for _, en := range s.chunks {
		sp.count(en, 1)
	}
	shares := int64(1) // for the next reader
	for _, r := range s.readers {
		if r.owned > 0 || len(r.queued) > 0 && !r.isAbsent(now) {
			shares++
		}
	}
	sp.share = s.sizeMax / shares
	return sp
}

// count adds a chunk to the sums, or with -1 subtracts it.
func (s *space) count(en *entry, sign int64) {
	if en.isIdle() {
		return
	}
	weight := sign * s.weight(en)
	s.owned += weight
	en.owner.owned += weight
	if s.worth(en) == held {
		s.held += weight
		en.owner.held += weight
	}
	if en.resident {
		en.owner.resident += sign * cost(en)
	}
}

// admit reports whether a reader may download a chunk now, and if so reserves its space and memory.
func (s *space) admit(r *reader, en *entry, demand bool, p *plan) bool {
	weight := s.weight(en)
	entitled, plenty := r.owned+weight <= s.share, s.owned+weight <= s.sizeMax/2
	if demand {
		entitled, plenty = r.held == 0 || r.held+weight <= s.share, s.held+weight <= s.sizeMax/4*3
	}
	if !entitled && !plenty || !s.makeRoom(r, en, demand, entitled, p) {
		return false
	}
	if s.memory > 0 && s.memory+cost(en) > s.memoryFor(r, demand) {
		p.needsMemory = p.needsMemory || demand
		return false
	}
	en.claim = claim{}
	en.claimFor(r, demand)
	en.resident = true
	s.chunks = append(s.chunks, en)
	s.size += cost(en)
	s.memory += cost(en)
	s.count(en, 1)
	return true
}

// memoryFor is how far a download may fill the memory. A single scan stays below memoryHigh.
func (s *schedule) memoryFor(r *reader, demand bool) int64 {
	switch {
	case !r.established:
		return s.memoryMax
	case demand || r.resident < s.memoryMax/4:
		return s.memoryMax / 8 * 7
	}
	return s.memoryHigh()
}

// memoryHigh is the use of memory above which chunks are written to the disk.
func (s *schedule) memoryHigh() int64 { return s.memoryMax / 4 * 3 }

func (s *space) fits(en *entry) bool {
	return len(s.chunks) == 0 || len(s.chunks) < chunksMax && s.size+cost(en) <= s.sizeMax
}

// makeRoom evicts until a chunk fits, and reports whether it does.
func (s *space) makeRoom(r *reader, en *entry, demand, entitled bool, p *plan) bool {
	s.evictFor(en, p, func(victim *entry) bool {
		switch owner := victim.owner; s.worth(victim) {
		case idle:
			return true
		case spare:
			return owner == r && demand || owner != r && owner.owned > s.share
		default:
			return entitled && owner.held > max(s.share, s.weight(victim))
		}
	})
	if demand && r.held == 0 { // there are more readers than chunks, so they take turns
		s.evictFor(en, p, func(victim *entry) bool {
			return s.worth(victim) != held || s.now-victim.readyAt >= turnMin+victim.owner.extension
		})
	}
	return s.fits(en)
}

func (s *space) evictFor(en *entry, p *plan, allowed func(victim *entry) bool) {
	if s.victims == nil && !s.fits(en) {
		s.victims = slices.SortedStableFunc(slices.Values(s.chunks), func(a, b *entry) int {
			return cmp.Or(cmp.Compare(s.worth(a), s.worth(b)), cmp.Compare(a.usedAt, b.usedAt))
		})
	}
	for _, victim := range s.victims {
		if s.fits(en) {
			return
		}
		if victim.state != ready || victim.pin.holds(s.now) || !allowed(victim) {
			continue
		}
		s.count(victim, -1)
		if owner := victim.owner; s.worth(victim) == held {
			owner.paused = true
			if victim.unread && owner.held == 0 {
				owner.extension = min(2*owner.extension+turnMin, readerKept)
			}
		}
		s.remove(victim)
		p.evict = append(p.evict, victim)
	}
}
