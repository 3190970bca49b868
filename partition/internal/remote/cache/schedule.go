package cache

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	// queuedEachMax bounds a reader's queues. Above queuedMax in all, it is 1. Further requests must be repeated.
	queuedEachMax, queuedMax = 4096, 65536
	// inUse is how long a request is valid. The queue of a reader that is absent for longer waits for its return.
	inUse = 5 * time.Second
	// readerKept is how long a reader keeps its share after its last request.
	readerKept = time.Minute
	// quotaSlack is how early a download may begin, which makes up for late timers.
	quotaSlack = 10 * time.Millisecond
)

// schedule decides which downloads begin and which chunks are evicted for them. It is a pure state machine.
//
// The reader that has downloaded the fewest bytes goes next (start-time fair queueing), however many partitions it
// reads. Every other download goes to a new reader, if there is one.
type schedule struct {
	limits
	readers []*reader
	chunks  []*entry // loading or ready
	// size is the cost of chunks, and memory that of the chunks in memory, even if they are evicted.
	// Invariant: a download begins only if both stay within their limits, or were 0.
	size, memory      int64
	downloads, queued int

	virtual  int64   // reader.served at the start of the latest download
	favoured bool    // the latest download was that of a new reader
	debt     float64 // bytes that the quota has not covered at debtAt
	debtAt   time.Duration
}

// limits may change between two plans.
type limits struct {
	sizeMax, memoryMax int64
	downloadsMax       int
	rate               int64 // bytes per second
}

// reader is what gets a fair share.
type reader struct {
	id             readerID
	demands, ahead []*entry        // oldest first
	queued         map[*entry]bool // those of both queues; true for a demand
	seenAt         time.Duration
	returnedAt     time.Duration // after an absence
	served         int64
	downloads      int
	established    bool // it is no longer new: a chunk has been downloaded for it
	paused         bool // it has lost a chunk since its last request, so nothing is downloaded for it
	holder
}

func (r *reader) isAbsent(now time.Duration) bool { return now-r.seenAt >= inUse }

func (r *reader) see(now time.Duration) {
	if r.isAbsent(now) {
		r.returnedAt = now
	}
	r.seenAt = now
}

// plan is what the actor must do.
type plan struct {
	evict, begin []*entry
	needsMemory  bool          // a reader waits for it
	wait         time.Duration // for the quota
}

// want notes a request for an entry in any state. Without demand it is read-ahead. It reports whether to plan again.
func (s *schedule) want(now time.Duration, r *reader, en *entry, demand bool) bool {
	resumed := r.paused
	r.paused = false
	r.see(now)
	en.usedAt = now
	en.demanded = en.demanded || demand
	if demand && en.state != ready {
		r.stall(now)
	}
	if en.state == loading || en.state == ready {
		en.claimFor(r, demand)
	}
	wasDemand, known := r.queued[en]
	full := len(r.demands) >= queuedEachMax || s.queued >= queuedMax && len(r.demands) > 0
	if en.state != queued || wasDemand || full || !demand && (known || len(r.ahead) >= queuedEachMax) {
		return resumed
	}
	if r.queued == nil {
		r.queued = map[*entry]bool{}
	}
	r.queued[en] = demand
	s.queued++
	if demand {
		r.demands = append(r.demands, en)
	} else {
		r.ahead = append(r.ahead, en)
	}
	return true
}

// next returns the entry that a reader needs first, or nil.
func (s *schedule) next(now time.Duration, r *reader) *entry {
	for _, queue := range []*[]*entry{&r.demands, &r.ahead} {
		for ; len(*queue) > 0; *queue = (*queue)[1:] {
			en := (*queue)[0]
			abandoned := r.seenAt-max(en.usedAt, r.returnedAt) >= inUse || now-en.usedAt >= readerKept
			if en.state == queued && !abandoned {
				return en
			}
			delete(r.queued, en)
			s.queued--
		}
	}
	return nil
}

// plan begins the downloads that the limits allow.
func (s *schedule) plan(now time.Duration) (p plan) {
	s.debt = max(0, s.debt-float64(s.rate)*(now-s.debtAt).Seconds())
	s.debtAt = now
	if s.queued == 0 || s.downloads >= s.downloadsMax {
		return p
	}
	space, waiting := s.survey(now), slices.Clone(s.readers)
	var blocked *reader
	for s.downloads < s.downloadsMax {
		waiting = slices.DeleteFunc(waiting, func(r *reader) bool {
			lastSlot := s.downloads == s.downloadsMax-1 // is for a reader that has no other
			return s.next(now, r) == nil || r == blocked || r.paused || r.isAbsent(now) || lastSlot && r.downloads > 0
		})
		if len(waiting) == 0 {
			break
		}
		if wait := time.Duration(s.debt / float64(s.rate) * float64(time.Second)); wait > quotaSlack {
			p.wait = wait
			break
		}
		r := slices.MinFunc(waiting, s.compare)
		en := s.next(now, r)
		demand := r.queued[en]
		if en.extent.IsPage() || space.admit(r, en, demand, &p) {
			s.begin(r, en)
			p.begin = append(p.begin, en)
		} else if demand && r.held == 0 {
			break // or smaller chunks could overtake this one forever
		} else {
			blocked = r
		}
	}
	return p
}

// compare orders readers by their turn.
func (s *schedule) compare(a, b *reader) int {
	switch a.established {
	case b.established:
		return cmp.Compare(a.served, b.served)
	case s.favoured:
		return -1
	}
	return 1
}

func (s *schedule) begin(r *reader, en *entry) {
	start := max(r.served, s.virtual)
	if r.established {
		s.virtual = start
	}
	s.favoured = !r.established
	s.debt += float64(en.extent.Size)
	s.downloads++
	r.served = start + cost(en)
	r.established = r.established || !en.extent.IsPage()
	r.downloads++
	en.state = loading
	en.loader = r
}

// finish ends a download. The memory of a ready chunk stays counted until free.
func (s *schedule) finish(now time.Duration, en *entry, ok bool) {
	invariant.Check(en.state == loading, "a download has finished in state %d", en.state)
	s.downloads--
	en.loader.downloads--
	en.loader = nil
	en.state = ready
	en.readyAt = now
	if en.owner != nil {
		en.stalls = en.owner.stalls
	}
	if !ok {
		s.remove(en)
		en.state = failed
	}
	if !ok && en.resident {
		s.free(en)
	}
}

// expire removes and returns the readers that have left.
func (s *schedule) expire(now time.Duration) (left []*reader) {
	s.readers = slices.DeleteFunc(s.readers, func(r *reader) bool {
		if now-r.seenAt < readerKept {
			return false
		}
		s.queued -= len(r.demands) + len(r.ahead)
		*r = reader{id: r.id, downloads: r.downloads, holder: holder{left: true}}
		left = append(left, r)
		return true
	})
	return left
}
