package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/eviction"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/txn"
)

// A broker with many transactional IDs stops the actors of the idle ones, and their shards keep their state. Clients
// cannot tell: the next command spawns the actor again. Only a dormant ID can be evicted.
//
// Invariant: an ID is in at most one of shard.children and shard.dormant. It is counted once in either.

const (
	// suspendAfter is how long an ID keeps its actor after a command.
	suspendAfter = time.Second
	// expiryCheck is the longest time between two searches for expired dormant IDs.
	expiryCheck = time.Minute
)

// dormantID is a transactional ID without an actor.
type dormantID struct {
	txn.Dormant
	used time.Duration // as child.used
	// removing says that its tombstone is being appended. Its commands wait for the outcome, so that no response
	// depends on a record that may not be committed.
	removing bool
}

func (d *dormantID) listing() listing {
	state, producer, start := d.Listed()
	return listing{exists: true, state: state, producer: producer, start: start}
}

// removal is the one append of tombstones that a shard may have in flight.
type removal struct {
	ids     []string // whose outcome is not known yet, in the order of the records
	evicted bool     // and not expired
}

type (
	// suspend asks a transactional ID for its state, if it is idle.
	suspend struct{ control }
	// suspended is the response. It counts unless the shard has sent more than seen messages.
	suspended struct {
		control
		from  *child
		seen  uint64
		state txn.Dormant
	}
	// expiryDue is the timer of dormant IDs.
	expiryDue struct{}
)

// suspendIdle asks the children that look idle for their state.
func (s *shard) suspendIdle(ctx *actors.Context) {
	now := ctx.Mono()
	s.tellGradually(ctx, &suspend{}, func(c *child) bool {
		return c.listed.exists && !txn.IsOpen(c.listed.state) && now-c.used >= suspendAfter
	})
}

// offerState responds to suspend.
func (t *transactionActor) offerState(ctx *actors.Context) {
	if !t.idle() || len(t.sent) > 0 {
		return
	}
	if state, ok := t.Suspend(t.now(ctx)); ok {
		ctx.Send(t.shard, &suspended{from: t.self, seen: t.seen, state: state})
	}
}

// suspended replaces a child by its state.
func (s *shard) suspended(ctx *actors.Context, m *suspended) {
	c := m.from
	if !s.mayStop(ctx, c, m.seen) {
		return
	}
	s.stopChild(ctx, c)
	s.keepDormant(ctx, c.id, &dormantID{Dormant: m.state, used: c.used})
}

// loadDormant keeps a loaded ID without an actor if it is idle, and reports whether it was.
func (s *shard) loadDormant(ctx *actors.Context, id string, loaded transactionState) bool {
	state, idle := loaded.Suspend(step.Now{Wall: ctx.Now(), Mono: ctx.Mono()})
	if idle {
		s.keepDormant(ctx, id, &dormantID{Dormant: state, used: ctx.Mono()})
	}
	return idle
}

func (s *shard) keepDormant(ctx *actors.Context, id string, d *dormantID) {
	if s.dormant == nil {
		s.dormant = map[string]*dormantID{}
	}
	s.dormant[id] = d
	s.place.Metrics.relisted(transactions, &listing{}, new(d.listing()))
	s.place.count(transactions, id, userOfID(id), 1)
	s.place.watch(ctx, transactions)
	s.armExpiry(ctx)
}

func (s *shard) dropDormant(id string) {
	s.place.Metrics.relisted(transactions, new(s.dormant[id].listing()), &listing{})
	s.place.count(transactions, id, userOfID(id), -1)
	delete(s.dormant, id)
}

// dropAllDormant is for a shard that stops or loads again.
func (s *shard) dropAllDormant() {
	for id := range s.dormant { // in no order: only sums are changed
		s.dropDormant(id)
	}
	s.dormant = nil
	s.removal = removal{}
}

// revive spawns the actor of a dormant ID.
func (s *shard) revive(ctx *actors.Context, id string, d *dormantID) *child {
	state := newTransactionState(id, s.place, s.epoch)
	state.Restore(&d.Dormant)
	s.dropDormant(id)
	c := s.adopt(ctx, id, state)
	c.used = d.used
	s.relist(c, d.listing())
	return c
}

// candidates lists the IDs that are not being removed, in no order.
func (s *shard) candidates(ctx *actors.Context) []eviction.Candidate {
	out := make([]eviction.Candidate, 0, len(s.children)+len(s.dormant))
	wall, now := ctx.Now().UnixMilli(), ctx.Mono()
	for id, c := range s.children {
		if c.counted {
			out = append(out, eviction.Candidate{ID: id, Updated: wall, Shard: s.tp.Partition})
		}
	}
	for id, d := range s.dormant {
		if !d.removing {
			safe := d.Evictable(now - d.used)
			out = append(out, eviction.Candidate{ID: id, Updated: d.Updated(), Shard: s.tp.Partition, Safe: safe})
		}
	}
	return out
}

// evict removes the IDs that have not been used since they were chosen.
func (s *shard) evict(ctx *actors.Context, m *evictIDs) {
	now := ctx.Mono()
	ids := slices.DeleteFunc(m.ids, func(id string) bool {
		d := s.dormant[id]
		return d == nil || !d.Evictable(now-d.used)
	})
	s.remove(removal{ids: ids, evicted: true})
}

func (s *shard) armExpiry(ctx *actors.Context) {
	if s.expiryArmed || len(s.dormant) == 0 {
		return
	}
	s.expiryArmed = true
	expiration := s.place.settings().Duration("transactional.id.expiration.ms")
	ctx.After(min(expiryCheck, max(expiration, time.Second)), expiryDue{})
}

// expire removes the dormant IDs whose time is over.
func (s *shard) expire(ctx *actors.Context) {
	var ids []string
	now := ctx.Mono()
	for id, d := range s.dormant {
		if d.Expired(now) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	s.remove(removal{ids: ids})
	s.expiryArmed = false
	s.armExpiry(ctx)
}

// remove queues the tombstones of dormant IDs. While others are in flight it leaves them for the next round.
func (s *shard) remove(r removal) {
	if len(r.ids) == 0 || len(s.removal.ids) > 0 {
		return
	}
	s.removal = r
	m := &appendRecords{divisible: true, producer: protocol.NoProducerID, epoch: -1}
	for _, id := range r.ids {
		s.dormant[id].removing = true
		m.records = append(m.records, txn.Tombstone(id))
	}
	s.queue = append(s.queue, entry{records: m})
}

// removed takes the outcome of the next count tombstones, and passes on the commands that waited for it.
func (s *shard) removed(ctx *actors.Context, count int, code protocol.Code) {
	for _, id := range s.removal.ids[:count] {
		s.dormant[id].removing = false
		if code == protocol.None {
			s.dropDormant(id)
		}
	}
	if code == protocol.None && s.removal.evicted {
		s.place.population.counts[transactions].Evicted(int64(count))
	}
	s.removal.ids = s.removal.ids[count:]
	if len(s.removal.ids) == 0 {
		s.removal = removal{}
	}
	waiting := s.waiting
	s.waiting = nil
	for _, m := range waiting {
		s.pass(ctx, m)
	}
}
