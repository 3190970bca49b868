package handlers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// workerPatience is the least time for which a delivery may stay unacknowledged after a worker has panicked.
const workerPatience = time.Second

// monitor checks the order, the backoff and the credit of one subscription, from its inputs and its deliveries.
type monitor struct {
	*Workload
	received  []*received // of the present leases
	attempts  []*attempt
	ended     map[uint64]bool // leases
	paused    map[int32]bool
	separate  map[int32]bool  // partitions that may have a credit of their own
	sought    map[int32]int64 // the offset of the last seek in the present lease
	seeking   []int32         // the partitions of unconfirmed seeks, whose records are void
	notBefore map[*record]time.Duration
	// lateLetters were written after the lease of their last delivery. They finish the record in the next one.
	lateLetters map[*record]bool
}

// received is a record under one lease or acquisition.
type received struct {
	*record
	lease         uint64
	chain         string // records of one chain are ordered; empty if it has none
	last          *attempt
	deliveries    int
	claimed, done bool
	givenUp       bool // its dead letter is written, perhaps for an earlier lease
}

func (r *received) mayBeFinished() bool { return r.done || r.givenUp || r.handledLate }

// attempt is a delivery as its handler sees it.
type attempt struct {
	*client.Delivery
	records             []*received
	behavior            behavior
	outcome             client.Outcome // if the handler or its transaction has failed
	deadline, settledAt time.Duration  // settledAt is 0 without an outcome
	running, lost       bool
	suspect             bool // a worker has panicked meanwhile
}

func (a *attempt) overdue(now time.Duration) bool {
	return a.deadline > 0 && cmp.Or(a.settledAt, now) >= a.deadline
}

func newMonitor(w *Workload) *monitor {
	return &monitor{
		Workload: w, ended: map[uint64]bool{}, paused: map[int32]bool{}, separate: map[int32]bool{},
		sought: map[int32]int64{}, notBefore: map[*record]time.Duration{}, lateLetters: map[*record]bool{},
	}
}

func (m *monitor) receive(message any) {
	switch e := message.(type) {
	case *protocol.PartitionAssigned:
		m.checkCommitted(e.Partition.Partition, e.Offset)
	case *protocol.Delivered:
		if slices.Contains(m.seeking, e.Partition.Partition) {
			return
		}
		m.add(e.Number, e.Partition.Partition, e.Records, 0)
		m.checkCredit(e.Partition.Partition)
	case *client.Acquired:
		m.add(e.Number, e.Partition.Partition, e.Records, e.Deliveries)
	case *protocol.RevokePartition: // its credit returns before PartitionRevoked
		m.separate[e.Partition.Partition] = true
	case *protocol.PartitionRevoked:
		delete(m.sought, e.Partition.Partition)
		m.end(e.Number)
	case *client.AcquisitionLost:
		m.end(e.Number)
	default:
		if fmt.Sprintf("%T", e) == "client.sought" { // a private type
			m.seeking = m.seeking[1:]
		}
	}
}

func (m *monitor) add(lease uint64, partition int32, records []protocol.Record, acquisitions int) {
	for _, in := range records {
		r := m.records[partition][in.Offset]
		r.acquisitions = max(r.acquisitions, acquisitions)
		m.received = slices.DeleteFunc(m.received, func(old *received) bool { return old.record == r })
		m.received = append(m.received,
			&received{record: r, lease: lease, chain: m.chainOf(r), givenUp: m.lateLetters[r]})
	}
}

func (m *monitor) chainOf(r *record) string {
	switch mode := m.Rules.Mode; {
	case mode == client.DispatchToRouter && r.key == nil:
		return ""
	case mode.Keyed():
		return fmt.Sprint(r.partition, string(r.key))
	}
	return fmt.Sprint(r.partition)
}

func (m *monitor) end(lease uint64) {
	m.ended[lease] = true
	m.received = slices.DeleteFunc(m.received, func(r *received) bool {
		if r.lease == lease && m.Kind == Queue {
			delete(m.notBefore, r.record)
		}
		return r.lease == lease
	})
}

func (m *monitor) seek(lease protocol.Lease, offset int64) {
	m.end(lease.Number)
	m.seeking = append(m.seeking, lease.Partition.Partition)
	m.sought[lease.Partition.Partition] = offset
}

func (m *monitor) setPaused(partition int32, paused bool) {
	m.paused[partition], m.separate[partition] = paused, true
}

func (m *monitor) find(partition int32, offset int64) *received {
	for _, r := range m.received {
		if r.partition == partition && r.offset == offset {
			return r
		}
	}
	return nil
}

func (m *monitor) delivered(d *client.Delivery) *attempt {
	a := &attempt{Delivery: d, running: true, deadline: m.now() + m.Rules.AckTimeout}
	for _, in := range d.Records {
		r := m.find(d.Partition, in.Offset)
		if r == nil || r.done || r.claimed || m.paused[d.Partition] {
			m.world.Fail("delivery: %d/%d is revoked, finished or paused", d.Partition, in.Offset)
			r = &received{record: m.records[d.Partition][in.Offset]}
		}
		m.checkOrder(a, r)
		delete(m.lateLetters, r.record)
		if !r.handled && !r.reported { // otherwise it may be a replay
			m.checkBackoff(r.record, m.notBefore[r.record])
		}
		r.deliveries++
		r.last, r.attempts, a.records = a, append(r.attempts, a), append(a.records, r)
	}
	if at, ok := m.sought[d.Partition]; ok && (m.find(d.Partition, at) == nil || m.find(d.Partition, at-1) != nil) {
		m.world.Fail("seek: %v is not read from offset %d", a.records, at)
	}
	m.attempts = append(m.attempts, a)
	return a
}

// checkOrder requires that no other delivery of the chain runs, and that no earlier record of it waits.
func (m *monitor) checkOrder(a *attempt, r *received) {
	for _, other := range m.received {
		switch last := other.last; {
		case r.chain == "" || other.chain != r.chain || last == a:
		case last != nil && last.running && !last.lost:
			m.world.Fail("order: %v is delivered while the handler of %v runs", r, other)
		case other.offset >= r.offset || other.mayBeFinished():
		case m.Kind == Queue: // a failed record goes back to the broker
		case last == nil, m.Rules.Mode == client.DispatchPerKey, last.outcome.Cause != nil && !other.claimed:
			m.world.Fail("order: %v is delivered before %v is finished", r, other)
		}
	}
}

// checkCredit bounds the unfinished records of a partition, with those of the others that share its credit.
func (m *monitor) checkCredit(partition int32) {
	for _, a := range m.attempts { // a timeout is not reported if a dead letter follows
		m.separate[a.Partition] = m.separate[a.Partition] || a.overdue(m.now())
	}
	shares := func(p int32) bool { return !m.separate[p] && m.Rules.Mode != client.DispatchPerPartition }
	held := 0
	for _, r := range m.received {
		unfinished := !r.mayBeFinished() && !r.claimed
		if unfinished && (r.partition == partition || shares(partition) && shares(r.partition)) {
			held++
		}
	}
	if held > m.Rules.Credit {
		m.world.Fail("credit: %d unfinished records with partition %d, of %d", held, partition, m.Rules.Credit)
	}
}

func (m *monitor) inProgress(a *attempt) {
	if m.now() < a.deadline && !a.suspect {
		a.deadline = m.now() + m.Rules.AckTimeout
	}
}

func (m *monitor) acknowledged(a *attempt) {
	for _, r := range a.records {
		r.done = r.done || !r.claimed
		r.handled = true
		r.handledLate = r.handledLate || m.ended[r.lease] && m.now() >= a.deadline
	}
}

func (m *monitor) failed(a *attempt, o client.Outcome) {
	a.outcome, a.settledAt = o, m.now()
	m.separate[a.Partition] = true
	overtaken := a.lost || m.now() >= a.deadline || m.ended[a.records[0].lease]
	if overtaken || o.Blame == client.BlameRejected && len(a.records) > 1 {
		return
	}
	for _, r := range a.records {
		m.notBefore[r.record] = m.now() + cmp.Or(o.Delay, m.backoff(r.deliveries))
	}
}

func (m *monitor) crashed(handler any) {
	for _, a := range m.attempts {
		if a.Handler == handler && a.settledAt == 0 {
			a.lost, m.separate[a.Partition] = true, true
		}
	}
}

func (m *monitor) workerPanicked(handler any) {
	for _, a := range m.attempts {
		if a.Handler == handler && a.settledAt == 0 {
			a.suspect, a.deadline = true, min(a.deadline, m.now()+workerPatience)
		}
	}
}

func (m *monitor) claimed(a *attempt) {
	for _, r := range a.records {
		r.claimed, r.handled = true, r.handled || a.behavior != oversized
		delete(m.notBefore, r.record)
	}
}

func (m *monitor) decided(a *attempt, err error) {
	for _, r := range a.records {
		r.claimed, r.done = false, err == nil
		if err != nil {
			m.separate[a.Partition], m.notBefore[r.record] = true, m.now()+m.Rules.Backoff
		}
	}
	if errors.Is(err, protocol.MessageTooLarge) && a.behavior == oversized {
		a.outcome = client.Outcome{Blame: client.BlameFailed, Cause: err}
	}
}

func (m *monitor) reported(f client.HandlerFailure) {
	m.separate[f.Partition] = true
	if !f.DeadLettered {
		return
	}
	record := m.records[f.Partition][f.Record.Offset]
	record.reported = true
	r := m.find(f.Partition, f.Record.Offset)
	if r != nil {
		r.givenUp = true
	}
	if m.Kind != Queue && (r == nil || r.last == nil) {
		m.lateLetters[record] = true
	}
}
