package delivery

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Wanted is how much a member wants.
type Wanted struct {
	Records int64 // at most; batches are whole, so that there may be more, unless Exact
	Exact   bool  // ShareAcquireMode record_limit (KIP-1206)
	// Batch is the size from which a row of the response ends, at the next end of a batch in the log. 0 is no limit.
	Batch int64
	// NoLastDelivery stops before a record on its last delivery, because the member holds records elsewhere.
	NoLastDelivery bool
	// NoDiscard asks for deliveries whose failure never discards a record without a dead letter. In a group that has
	// no dead-letter topic, none is the last one, and the stored count stops short of making the next one the last.
	NoDiscard bool
}

// Acquire gives a member the available records in a part of the log, in order, until it has as many as it wants. It
// returns their offsets and delivery counts. Offsets without a record for clients are completed as they are passed.
//
// Redeliveries shrink as in Kafka, and a last delivery is given alone, to a member that holds nothing else.
//
// Source: SharePartition.acquire.
func (p *Partition) Acquire(c *Config, now time.Duration, member string, part *Part, want Wanted) []protocol.ShareAcquired {
	holds, holdsLast := p.Holds(member, now)
	if holdsLast || part.From < p.start || part.From > p.end { // the latter: the part is stale, and must be read again
		return nil
	}
	if p.learned = false; c.KeyOrder {
		part = part.before(p.keyed)
	}
	a := acquisition{
		Partition: p, c: c, member: member, until: now + c.Lock, left: want.Records, exact: want.Exact,
		alone: !holds && !want.NoLastDelivery, next: p.end, space: p.room(c), batch: span{-1, -1},
		keep: want.NoDiscard && !c.DeadLetters,
	}
	if a.row.Batch = want.Batch; a.space > 0 && !c.sparse() {
		a.left = min(a.left, a.space)
	}
	at := part.From
	for _, b := range part.Batches {
		if b.First > at {
			a.pass(at, b.First-1)
		}
		if at = b.Last + 1; b.Nothing {
			a.pass(b.First, b.Last)
			continue
		}
		if !a.take(max(b.First, part.From), b) {
			at = part.Next // nothing behind it is looked at
			break
		}
	}
	if at < part.Next {
		a.pass(at, part.Next-1)
	}
	p.edit(a.edits)
	p.end, p.spans = a.next, append(p.spans, a.spanned...)
	for _, r := range a.fresh {
		p.runs = join(p.runs, r)
	}
	p.trim()
	p.forgetSpans()
	return a.row.rows
}

// acquisition is one Acquire under way.
type acquisition struct {
	*Partition
	c      *Config
	member string
	until  time.Duration
	left   int64 // records still wanted
	exact  bool
	alone  bool // the member holds nothing yet
	keep   bool // see Wanted.NoDiscard

	batch    span  // the in-flight batch that is being redelivered
	taken    int64 // records of it
	throttle bool  // nothing is acquired along with it
	quota    int64 // taken ends here; 0 until a record is throttled

	edits   []edit // of what was looked at before
	fresh   []run  // what was not
	spanned []span // the in-flight batches of fresh
	next    int64  // the end, with fresh
	space   int64  // for more of it
	row     rows
	at      int // of the runs, the first that may matter
}

// pass is over offsets that hold nothing for clients. What a member has acquired of them it will say by itself.
func (a *acquisition) pass(first, last int64) {
	a.known(first, last, func(r run) bool {
		a.edits = append(a.edits, edit{r.first, r.last, finish})
		return true
	})
	if last >= a.next {
		a.add(run{first: a.next, last: last, fate: done})
	}
}

// take acquires the available records of a batch of the log, from first on. It returns false if the acquisition ends.
func (a *acquisition) take(first int64, b Batch) bool {
	for first <= b.Last && first < a.end {
		batch, known := a.inFlight(first, b)
		if batch != a.batch && !a.enter(batch, known) {
			return false
		}
		last := min(b.Last, batch.last)
		if !a.known(first, last, a.takeAgain) {
			return false
		}
		first = last + 1
	}
	return first > b.Last || a.takeNew(b.Last)
}

// enter moves on to the next in-flight batch, unless the acquisition ends before it.
func (a *acquisition) enter(batch span, known bool) bool {
	if a.left <= 0 || a.throttle && a.taken > 0 {
		return false
	}
	a.batch, a.taken, a.throttle, a.quota = batch, 0, false, 0
	for i := a.at; i < len(a.runs) && a.runs[i].first <= batch.last; i++ {
		if r := &a.runs[i]; r.last >= batch.first && a.c.free(r) && r.count >= a.c.throttleFrom() {
			a.throttle = true
		}
	}
	a.row.begin(known)
	return !a.throttle || len(a.row.rows) == 0
}

// takeAgain acquires available records of the in-flight batch. It returns false if the acquisition ends.
func (a *acquisition) takeAgain(r run) bool {
	final := a.c.lastAfter(r.count)
	if final && !a.alone {
		return false
	}
	if a.quota == 0 && r.count >= a.c.throttleFrom() {
		a.quota = a.c.throttled(a.batch, r.count)
	}
	n := min(r.records(), a.c.LocksMax)
	switch {
	case final:
		n = 1
	case a.quota > a.taken: // as in Kafka, a quota that earlier records have already reached does not apply
		n = min(n, a.quota-a.taken)
	}
	if a.exact {
		n = min(n, a.left)
	}
	a.edits = append(a.edits, edit{r.first, r.first + n - 1, func(r *run) {
		r.fate, r.member, r.until, r.rested = acquired, a.member, a.until, false
		r.count, r.final = a.countAfter(r.count), final && !a.keep
	}})
	a.give(r.first, r.first+n-1, r.count+1)
	a.taken += n
	return !final && n == r.records() && a.taken != a.quota && (!a.exact || a.left > 0)
}

// takeNew acquires records for the first time, up to last, the end of a batch of the log. It returns false if the
// acquisition ends. Of a batch with more records than may be in flight it takes a part: one of a few KB, well
// compressed, may have millions.
func (a *acquisition) takeNew(last int64) bool {
	if a.left <= 0 || a.space <= 0 || a.throttle && a.taken > 0 {
		return false
	}
	first := a.next
	whole := min(last, first+a.c.LocksMax-1)
	end := whole
	if a.exact {
		end = min(whole, first+min(a.left, a.space)-1)
	}
	if a.c.sparse() { // there the rest of the batch would take the room of records that can be delivered
		whole = end
	}
	if n := len(a.spanned); n > 0 && a.row.Batch > 0 && (a.exact || first-a.spanned[n-1].first < a.row.Batch) {
		a.spanned[n-1].last = whole
	} else {
		a.spanned = append(a.spanned, span{first, whole})
		a.row.begin(true)
	}
	a.give(first, end, 1)
	a.add(run{first: first, last: end, fate: acquired, count: a.countAfter(0), member: a.member, until: a.until})
	if end < whole {
		a.add(run{first: end + 1, last: whole})
	}
	return end == last
}

// countAfter returns the count to store for a record that is delivered once more.
func (a *acquisition) countAfter(count int16) int16 {
	if a.keep && a.c.lastAfter(count+1) {
		return count
	}
	return count + 1
}

func (a *acquisition) give(first, last int64, count int16) {
	a.left, a.alone = a.left-(last-first+1), false
	a.row.add(first, last, count)
}

func (a *acquisition) add(r run) {
	if a.fresh, a.next = append(a.fresh, r), r.last+1; r.fate != done || !a.c.sparse() {
		a.space -= r.records()
	}
}

// known calls f for what is available of the runs between first and last, until it says that this is enough; then known does, too.
func (a *acquisition) known(first, last int64, f func(run) bool) bool {
	for ; a.at < len(a.runs) && a.runs[a.at].first <= last; a.at++ {
		r := a.runs[a.at]
		if a.c.free(&r) && r.last >= first {
			part := r
			part.first, part.last = max(r.first, first), min(r.last, last)
			if !f(part) {
				return false
			}
		}
		if r.last > last {
			break
		}
	}
	return true
}

// rows collects what a member was given.
type rows struct {
	Batch int64
	rows  []protocol.ShareAcquired
	ended bool // the last row takes no more
}

// begin marks the start of an in-flight batch. A span has rows of its own; batches of the log fill a row first.
func (o *rows) begin(span bool) {
	if n := len(o.rows); n > 0 && o.Batch > 0 {
		o.ended = o.ended || span || o.rows[n-1].Last-o.rows[n-1].First+1 >= o.Batch
	}
}

func (o *rows) add(first, last int64, count int16) {
	if n := len(o.rows); n > 0 && !o.ended && o.rows[n-1].Last == first-1 && o.rows[n-1].Count == count {
		o.rows[n-1].Last = last
		return
	}
	o.rows, o.ended = append(o.rows, protocol.ShareAcquired{First: first, Last: last, Count: count}), false
}
