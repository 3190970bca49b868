package delivery

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Wanted is how much a member wants.
type Wanted struct {
	Records int64 // at most; batches are whole, so that there may be more, unless Exact
	Exact   bool  // ShareAcquireMode record_limit (KIP-1206)
	Batch   int64 // offsets in one row of the answer, at most; 0 is no limit
}

// Acquire gives a member what is available in a part of the log, in order, until it has as much as it wants. The answer is what it was given, with
// how often that has been delivered now. Offsets without a record for clients are done at once, as far as they are passed over.
func (p *Partition) Acquire(c *Config, now time.Duration, member string, part *Part, want Wanted) []protocol.ShareAcquired {
	if part.From < p.start || part.From > p.end { // it was read before something else moved on: to be read again
		return nil
	}
	if p.learned = false; c.KeyOrder {
		part = part.before(p.keyed)
	}
	a := acquisition{Partition: p, c: c, member: member, until: now + c.Lock, left: want.Records, exact: want.Exact, next: p.end, space: p.room(c)}
	a.row.Batch = want.Batch
	at := part.From
	for _, b := range part.Batches {
		if b.First > at {
			a.pass(at, b.First-1)
		}
		if at = b.Last + 1; b.Nothing {
			a.pass(b.First, b.Last)
			continue
		}
		if !a.take(max(b.First, part.From), b.Last) {
			at = part.Next // nothing behind it is looked at
			break
		}
	}
	if at < part.Next {
		a.pass(at, part.Next-1)
	}
	p.edit(a.edits)
	p.end = a.next
	for _, r := range a.fresh {
		p.runs = join(p.runs, r)
	}
	p.trim()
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

	edits []edit // of what was looked at before
	fresh []run  // what was not
	next  int64  // the end, with fresh
	space int64  // for more of it
	row   rows
	at    int // of the runs, the first that may matter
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

// take gives out what is available of a batch; false if the member has enough, or there is no room for more.
func (a *acquisition) take(first, last int64) bool {
	if a.left <= 0 {
		return false
	}
	whole := a.known(first, last, func(r run) bool {
		if r.count >= a.c.DeliveriesMax { // the limit was lowered
			a.edits = append(a.edits, edit{r.first, r.last, a.c.giveUp(protocol.CauseExhausted)})
			return true
		}
		r.last = a.cut(r.first, r.last, a.left)
		a.edits = append(a.edits, edit{r.first, r.last, func(r *run) {
			r.fate, r.member, r.until, r.count, r.rested = acquired, a.member, a.until, r.count+1, false
		}})
		a.give(r.first, r.last, r.count+1)
		return !a.exact || a.left > 0
	})
	if !whole {
		return false
	}
	if last < a.next {
		return true
	}
	if a.space <= 0 || a.exact && a.left <= 0 {
		return false
	}
	end := a.cut(a.next, last, min(a.left, a.space))
	a.give(a.next, end, 1)
	a.add(run{first: a.next, last: end, fate: acquired, count: 1, member: a.member, until: a.until})
	return end == last
}

// cut is where [first, last] ends if no more than limit records may be given out. Who takes whole batches gets a part of one that has more records than may be
// in flight: one of a few KB, well compressed, may have millions.
func (a *acquisition) cut(first, last, limit int64) int64 {
	if !a.exact {
		limit = a.c.LocksMax
	}
	return min(last, first+limit-1)
}

func (a *acquisition) give(first, last int64, count int16) {
	a.left -= last - first + 1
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
}

func (o *rows) add(first, last int64, count int16) {
	if n := len(o.rows); n > 0 && o.rows[n-1].Last == first-1 && o.rows[n-1].Count == count {
		first = o.rows[n-1].First
		o.rows = o.rows[:n-1]
	}
	for o.Batch > 0 && last-first >= o.Batch {
		o.rows = append(o.rows, protocol.ShareAcquired{First: first, Last: first + o.Batch - 1, Count: count})
		first += o.Batch
	}
	o.rows = append(o.rows, protocol.ShareAcquired{First: first, Last: last, Count: count})
}
