// Package hold lets retention and compaction wait for a topic's Iceberg table.
//
// Every replica decides by itself, from the table's offsets as its node last heard them. Offsets that are not known
// count as 0. The wait for a record begins when retention first wants to remove it, and not at its timestamp: records
// with old timestamps, or beyond retention.bytes, would otherwise get no wait at all. The wait for a tombstone begins
// at its delete horizon. A disk that is short of space ends both.
package hold

import (
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/space"
)

// DiskPercent is the usage of a disk from which nothing is held on it.
const DiskPercent = 90

// Policy says what a topic's retention waits for.
type Policy struct {
	Table string
	Wait  int64 // milliseconds; 0 if it does not wait
}

// Holds has the waits of one node. Any goroutine may use it, and nil holds nothing. Times are Unix milliseconds.
type Holds struct {
	policy func(protocol.TopicID) Policy

	mu         sync.Mutex
	tables     map[protocol.TopicID]protocol.TableOffsets
	queues     map[protocol.TopicPartition]queue
	tombstones map[protocol.TopicPartition]Mark // the first that compaction has kept
}

// New takes the current policy of a topic, which any goroutine may ask for.
func New(policy func(protocol.TopicID) Policy) *Holds {
	return &Holds{
		policy: policy, tables: map[protocol.TopicID]protocol.TableOffsets{},
		queues: map[protocol.TopicPartition]queue{}, tombstones: map[protocol.TopicPartition]Mark{},
	}
}

// Learn takes the offsets of a table, and owns them. It ignores a table that is no longer its topic's.
func (h *Holds) Learn(t protocol.TableOffsets) {
	if h == nil || h.policy(t.Topic).Table != t.Table {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tables[t.Topic] = t
}

// Offsets returns what Learn last took for a topic. The caller must not change it.
func (h *Holds) Offsets(topic protocol.TopicID) (_ protocol.TableOffsets, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t, known := h.tables[topic]
	return t, known
}

// committed returns the offset below which the table has a partition. The caller holds mu.
func (h *Holds) committed(tp protocol.TopicPartition, p Policy) int64 {
	if t := h.tables[tp.Topic]; t.Table == p.Table && int(tp.Partition) < len(t.Offsets) {
		return t.Offsets[tp.Partition]
	}
	return 0
}

func (h *Holds) policyOf(topic protocol.TopicID) Policy {
	if h == nil {
		return Policy{}
	}
	return h.policy(topic)
}

func isShort(d space.Disk) bool { return d.Capacity > 0 && d.Free <= d.Capacity/100*(100-DiskPercent) }

// Request is a move of the log start offset that retention wants. Wanted is at most Start if there is none.
type Request struct {
	Partition     protocol.TopicPartition
	Start, Wanted int64
	Disk          space.Disk // zero if the records are not on one
	Now           int64
}

// Allow returns how far the log start offset may move now: at most to r.Wanted.
func (h *Holds) Allow(r Request) int64 {
	p := h.policyOf(r.Partition.Topic)
	if p.Wait == 0 {
		return r.Wanted
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	free := max(r.Start, h.committed(r.Partition, p))
	// The marks stay while the offsets are unknown, so that a restart does not begin the wait again.
	q := h.queues[r.Partition].want(free, r.Wanted, r.Now, p.Wait)
	if len(q) == 0 {
		delete(h.queues, r.Partition)
		return r.Wanted
	}
	h.queues[r.Partition] = q
	if isShort(r.Disk) {
		return r.Wanted
	}
	return max(free, q.overdue(r.Now, p.Wait))
}

// Tombstones returns compaction.Options.Held for a round that begins now.
func (h *Holds) Tombstones(tp protocol.TopicPartition, disk space.Disk, now int64) func(next, horizon int64) bool {
	p := h.policyOf(tp.Topic)
	if p.Wait == 0 || isShort(disk) {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	committed, noted := h.committed(tp, p), false
	return func(next, horizon int64) bool {
		held := next > committed && now-horizon < p.Wait
		if held && !noted {
			noted = true
			h.mu.Lock()
			defer h.mu.Unlock()
			h.tombstones[tp] = Mark{next, horizon}
		}
		return held
	}
}

// Active returns the partitions that have records which only their table keeps, in order.
func (h *Holds) Active(now int64) (all []protocol.RetentionHold) {
	h.mu.Lock()
	defer h.mu.Unlock()
	add := func(tp protocol.TopicPartition, q queue) {
		p := h.policy(tp.Topic)
		for _, m := range q.above(h.committed(tp, p)) {
			if left := p.Wait - max(now-m.Since, 0); left > 0 {
				all = append(all, protocol.RetentionHold{Partition: tp, Left: left})
				return
			}
		}
	}
	for tp, q := range h.queues {
		add(tp, q)
	}
	for tp, m := range h.tombstones {
		add(tp, queue{m})
	}
	slices.SortFunc(all, func(a, b protocol.RetentionHold) int { return a.Partition.Compare(b.Partition) })
	return all
}

// Prune forgets the tables that topics no longer have, and the partitions that are not hosted here.
func (h *Holds) Prune(hosted func(protocol.TopicPartition) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for topic, t := range h.tables {
		if h.policy(topic).Table != t.Table {
			delete(h.tables, topic)
		}
	}
	gone := func(tp protocol.TopicPartition) bool { return h.policy(tp.Topic).Wait == 0 || !hosted(tp) }
	for tp := range h.queues {
		if gone(tp) {
			delete(h.queues, tp)
		}
	}
	for tp := range h.tombstones {
		if gone(tp) {
			delete(h.tombstones, tp)
		}
	}
}
