package delivery

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Never is the Deadline of a share-partition of which nobody holds anything.
const Never = time.Duration(1<<63 - 1)

// Config is what settings say about one group.
type Config struct {
	LocksMax      int64         // share.partition.max.record.locks: offsets from start to end beyond which no new ones are given out
	DeliveriesMax int16         // share.delivery.count.limit: a record that comes back after so many is given up
	Lock          time.Duration // share.record.lock.duration.ms

	DeadLetters         bool          // what is given up is not done before Buried says so
	KeyOrder            bool          // share.key.order.enable
	Backoff, BackoffMax time.Duration // share.retry.backoff.ms and .max.ms
	NoRenewal           bool          // share.renew.acknowledge.enable is false
}

// sparse reports that records are kept back on purpose. LocksMax then counts only those that are not done: else one of them would stop all others.
func (c *Config) sparse() bool { return c.KeyOrder || c.Backoff > 0 }

// Partition is the machine of one share-partition.
type Partition struct {
	start, end int64
	runs       []run
	spare      []run  // what runs was before, for reuse
	spans      []span // in order
	discarded  Discarded
	order
}

type fate uint8

const (
	available fate = iota
	acquired
	resting // between two deliveries
	dead    // given up, until its dead letter is written
	done
)

// run is offsets that fare alike, both ends included.
type run struct {
	first, last int64
	fate        fate
	cause       protocol.Cause // of dead ones
	rested      bool           // available after a rest
	behind      bool           // an earlier record of the same key is not done
	final       bool           // acquired for its last delivery
	count       int16          // deliveries
	member      string         // that acquired them
	until       time.Duration  // the lock holds, or the rest lasts, on the monotonic clock
}

func (r *run) timed() bool { return r.fate == acquired || r.fate == resting }

func (r *run) records() int64 { return r.last - r.first + 1 }

// New begins where a stored state is. What somebody had acquired then has come back now, and a rest begins anew.
func New(c *Config, now time.Duration, s *protocol.ShareState) *Partition {
	p := &Partition{start: s.Start, end: s.Start}
	for _, r := range s.Runs {
		if r.First > p.end { // nobody looked at these: a state as we store it has no such gap
			p.runs = join(p.runs, run{first: p.end, last: r.First - 1})
		}
		next := run{first: max(r.First, p.end), last: r.Last, count: r.Count}
		if mutation.Is(mutation.ShareCountForgotten) {
			next.count = 0
		}
		switch {
		case r.Done && !mutation.Is(mutation.ShareDoneForgotten), r.Dead != 0 && mutation.Is(mutation.LetterForgotten):
			finish(&next)
		case r.Dead != 0 && !mutation.Is(mutation.RejectForgotten):
			c.giveUp(r.Dead)(&next)
		case r.Rested || mutation.Is(mutation.BackoffForgotten):
			next.rested = true
		default:
			next.final = c.lastDespiteRestarts(next.count)
			p.release(c, now)(&next)
		}
		if next.records() > 0 {
			p.runs, p.end = join(p.runs, next), next.last+1
		}
	}
	if p.trim(); mutation.Is(mutation.OrderForgotten) {
		p.keyed = p.end
	}
	return p
}

// State is what must be stored for nothing to be lost or to come twice that is done.
func (p *Partition) State() protocol.ShareState {
	s := protocol.ShareState{Start: p.start}
	for i := range p.runs {
		r := p.runs[i].stored()
		if n := len(s.Runs); n > 0 {
			if l := &s.Runs[n-1]; l.Done == r.Done && l.Count == r.Count && l.Dead == r.Dead && l.Rested == r.Rested {
				l.Last = r.Last
				continue
			}
		}
		s.Runs = append(s.Runs, r)
	}
	return s
}

func (r *run) stored() protocol.ShareRun {
	return protocol.ShareRun{First: r.first, Last: r.last, Count: r.count, Done: r.fate == done, Dead: r.cause, Rested: r.rested}
}

// Start is the first offset that is not done.
func (p *Partition) Start() int64 { return p.start }

// Look is what to read of the log.
type Look struct {
	From int64
	Keys int64 // so many records are for Learn, with their keys; 0: what is found is for Acquire
}

// Next is what to read for records to acquire, of a log that may be read up to bound; ok is false if there is room for no new ones, and none have come back.
func (p *Partition) Next(c *Config, bound int64) (l Look, ok bool) {
	free := p.firstFree(c)
	if c.KeyOrder {
		// Keys go first, or a key with very many records would be all that flows. But they take turns, or nothing would while records keep coming.
		if l = p.unread(c); free < 0 || l.Keys > 0 && l.From < bound && !p.learned {
			return l, l.Keys > 0
		}
	}
	if free >= 0 {
		return Look{From: p.runs[free].first}, true
	}
	return Look{From: p.end}, p.room(c) > 0
}

// firstFree is the index of the first run that may be acquired, or -1.
func (p *Partition) firstFree(c *Config) int {
	return slices.IndexFunc(p.runs, func(r run) bool { return c.free(&r) && (!c.KeyOrder || r.first < p.keyed) })
}

// free reports whether records may be given out, as far as is known of their keys.
func (c *Config) free(r *run) bool { return r.fate == available && !(c.KeyOrder && r.behind) }

// room is how many more records may be looked at.
func (p *Partition) room(c *Config) int64 {
	room := c.LocksMax - (p.end - p.start)
	for i := 0; c.sparse() && i < len(p.runs); i++ {
		if p.runs[i].fate == done {
			room += p.runs[i].records()
		}
	}
	return room
}

// Advance passes over what retention or DeleteRecords removed below logStart, but for what a member has yet to speak of, and what waits for its dead letter. It
// reports whether that changed anything.
func (p *Partition) Advance(logStart int64) bool {
	var edits []edit
	for i := 0; i < len(p.runs) && p.runs[i].first < logStart; i++ {
		if r := &p.runs[i]; r.fate == available || r.fate == resting {
			edits = append(edits, edit{r.first, min(r.last, logStart-1), finish})
		}
	}
	p.edit(edits)
	if p.keyed = max(p.keyed, logStart); logStart <= p.end {
		return len(edits) > 0
	}
	p.extend(logStart, done)
	p.trim()
	return true
}

// Deleted counts the offsets that Advance would skip: those below logStart that the group has yet to receive.
func (p *Partition) Deleted(logStart int64) int64 {
	n := max(0, logStart-p.end)
	for i := 0; i < len(p.runs) && p.runs[i].first < logStart; i++ {
		if r := &p.runs[i]; r.fate == available || r.fate == resting {
			n += min(r.last+1, logStart) - r.first
		}
	}
	return n
}

// extend moves the end, if that is further.
func (p *Partition) extend(end int64, f fate) {
	if end > p.end {
		p.runs, p.end = join(p.runs, run{first: p.end, last: end - 1, fate: f}), end
	}
}

// Deadline is when Expire is wanted, on the monotonic clock.
func (p *Partition) Deadline() time.Duration {
	at := Never
	for i := range p.runs {
		if p.runs[i].timed() {
			at = min(at, p.runs[i].until)
		}
	}
	return at
}

// Expire takes back what was locked until now or before, and ends such rests. It reports whether there were any.
func (p *Partition) Expire(c *Config, now time.Duration) bool {
	release := p.release(c, now)
	return p.editAll(func(r *run) bool { return r.timed() && r.until <= now }, func(r *run) {
		if r.fate == resting {
			r.fate, r.until, r.rested = available, 0, true
			return
		}
		release(r)
	})
}

// Release takes back all that a member has. It reports whether that was anything.
func (p *Partition) Release(c *Config, now time.Duration, member string) bool {
	return p.editAll(func(r *run) bool { return r.fate == acquired && r.member == member }, p.release(c, now))
}

func (p *Partition) editAll(which func(*run) bool, do func(*run)) bool {
	var edits []edit
	for i := range p.runs {
		if r := &p.runs[i]; which(r) {
			edits = append(edits, edit{r.first, r.last, do})
		}
	}
	p.edit(edits)
	return len(edits) > 0
}

// release makes acquired records available again, at once or after a backoff, or discards one on its last delivery.
// A delivery that was not acquired as the last one discards nothing, even if the limit has been lowered since.
func (p *Partition) release(c *Config, now time.Duration) func(*run) {
	return func(r *run) {
		final := r.final
		r.fate, r.member, r.until, r.final = available, "", 0, false
		switch {
		case final && r.count >= c.DeliveriesMax:
			p.exhaust(c, r)
		case r.count > 0 && c.Backoff > 0:
			r.fate, r.until = resting, now+c.rest(r.count)
		}
	}
}

// rest is how long a record is kept back after so many deliveries.
func (c *Config) rest(deliveries int16) time.Duration {
	d := c.Backoff
	for ; deliveries > 1 && d < c.BackoffMax && !mutation.Is(mutation.BackoffFlat); deliveries-- {
		d = min(2*d, c.BackoffMax)
	}
	return d
}

// giveUp: nobody is given it any more.
func (c *Config) giveUp(cause protocol.Cause) func(*run) {
	if !c.DeadLetters || cause == protocol.CauseExhausted && mutation.Is(mutation.LetterOfRejectedOnly) {
		return finish
	}
	return func(r *run) { *r = run{first: r.first, last: r.last, fate: dead, cause: cause, count: r.count} }
}

// finish: it is not delivered any more, and nobody asks how often it was.
func finish(r *run) { *r = run{first: r.first, last: r.last, fate: done} }

// edit is what becomes of the offsets from first to last, both included.
type edit struct {
	first, last int64
	do          func(*run)
}

// edit carries out edits, which are in order and do not overlap, and lets those go that were behind what is done then.
func (p *Partition) edit(edits []edit) {
	if len(edits) > 0 {
		p.apply(edits)
		p.lineUp()
	}
}

// apply carries them out in one walk.
func (p *Partition) apply(edits []edit) {
	if len(edits) == 0 {
		return
	}
	out := p.spare[:0]
	for _, r := range p.runs {
		for len(edits) > 0 && edits[0].first <= r.last {
			e := edits[0]
			if e.last >= r.first {
				if e.first > r.first {
					before := r
					before.last = e.first - 1
					out, r.first = join(out, before), e.first
				}
				part := r
				part.last = min(r.last, e.last)
				r.first = part.last + 1
				e.do(&part)
				out = join(out, part)
			}
			if e.last > r.last {
				break // the next run has some of it, too
			}
			edits = edits[1:]
		}
		if r.records() > 0 {
			out = join(out, r)
		}
	}
	p.runs, p.spare = out, p.runs
	p.trim()
}

// join appends a run, to the last one if they fare alike.
func join(runs []run, r run) []run {
	if n := len(runs); n > 0 {
		if l := &runs[n-1]; l.fate == r.fate && l.count == r.count && l.member == r.member && l.until == r.until &&
			l.cause == r.cause && l.rested == r.rested && l.behind == r.behind && l.final == r.final {
			l.last = r.last
			return runs
		}
	}
	return append(runs, r)
}

// trim moves start behind what is done at the beginning.
func (p *Partition) trim() {
	if len(p.runs) > 0 && p.runs[0].fate == done {
		p.start = p.runs[0].last + 1
		p.runs = slices.Delete(p.runs, 0, 1)
	}
	if len(p.runs) == 0 {
		p.start = max(p.start, p.end)
	}
}
