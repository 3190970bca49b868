package dispatch

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// aheadCredits bounds, in multiples of the credit, the records that other keys finish behind a slow one. All of them
// are delivered again after a crash.
const aheadCredits = 100

// Progress tells a consumer the state of a lease.
type Progress struct {
	protocol.Lease
	Next          int64  // everything before it is finished
	Ahead         Amount // finished from Next on, which needs no credit
	Separate      bool   // the partition has a credit of its own, so that it cannot use up that of the others
	Transactional bool   // transactions commit the offsets, and the consumer must not
	Release       bool   // the lease is given back
}

func (m *Machine) report(now time.Duration, s *source) {
	if s.closed {
		return
	}
	if s.grant != nil {
		m.reportAcquisition(now, s)
		return
	}
	p := Progress{Lease: s.lease, Next: s.end, Ahead: s.ahead}
	if s.first != nil {
		p.Next = s.first.offset()
	}
	if p.Next != s.reported.Next && len(s.failures) > 0 { // compaction may have removed a failed record
		maps.DeleteFunc(s.failures, func(at int64, _ *history) bool { return at < p.Next })
	}
	if s.producer.IsZero() && s.first != nil && s.first.awaitsCommit() {
		s.producer = s.first.claim.producer
	}
	if !s.producer.IsZero() {
		p.Next, p.Transactional = m.commitAcknowledged(s, p.Next), true
	}
	m.unblock(s)
	p.Separate = m.config.Mode == PerPartition || len(s.failures) > 0 || m.paused.has(s.partition)
	if p.Ahead.Records/aheadCredits >= m.config.Credit {
		p.Ahead.Records, p.Separate = aheadCredits*m.config.Credit, true
	}
	if s.stopAt != math.MaxInt64 {
		idle := m.unfinished(s) == Work{}
		p.Release = s.revoking && (idle || s.overdue && !s.progressing())
		if p.Release && !idle && !s.reported.Release {
			s.stopAt = 0
			m.emit(Abandoned{s.lease})
		}
	}
	invariant.Check(p.Next >= s.reported.Next, "the offset falls from %d to %d", s.reported.Next, p.Next)
	if p != s.reported {
		s.reported = p
		m.emit(p)
	}
}

// Abandoned reports a lease that is given back although handlers still have records of it.
type Abandoned struct{ protocol.Lease }

func (m *Machine) expireRevocations(now time.Duration) {
	for _, s := range m.revoking {
		s.releaseAt = cmp.Or(s.releaseAt, later(now, m.config.RevokeWait))
		if now >= s.releaseAt {
			s.overdue = true
			m.touch(s)
		}
	}
	m.revoking = slices.DeleteFunc(m.revoking, func(s *source) bool { return s.overdue || s.closed })
}

func (s *source) progressing() bool {
	for j := s.first; j != nil; j = j.next {
		if j.state == delivered && j.delivery.progressing {
			return true
		}
	}
	return false
}

// stop limits a source to the records before the last one that was delivered. They are still delivered, because the
// next owner would otherwise repeat all that other keys have finished behind them.
func (m *Machine) stop(s *source) {
	s.stopAt = min(s.stopAt, s.deliveredTo)
	if s.grant != nil { // a share group repeats nothing, and a stopped acquisition would block the others
		s.stopAt = 0
	}
	m.touch(s)
}

// Drain begins no new work.
func (m *Machine) Drain(now time.Duration) {
	m.draining, m.lastAck = true, now
	for _, s := range m.sources {
		m.stop(s)
	}
}

// Work counts the unfinished records of a machine that drains.
type Work struct {
	Active int // a handler or the client is known to work on them
	Silent int // their handler has returned without an outcome
	Queued int // behind the others
}

// Unfinished returns the work that is left after Drain, and for how long handlers have been silent beyond the usual.
func (m *Machine) Unfinished(now time.Duration) (all Work, silence time.Duration) {
	for _, s := range m.sources {
		w := m.unfinished(s)
		all = Work{all.Active + w.Active, all.Silent + w.Silent, all.Queued + w.Queued}
	}
	return all, now - m.lastAck - 2*m.slowestAck
}

// unfinished counts the work of a stopped source, and stops it at the first job that would have to wait.
func (m *Machine) unfinished(s *source) (w Work) {
	blocked := m.Standby() || m.paused.has(s.partition)
	for j := s.first; j != nil; j = j.next {
		switch {
		case j.state == delivered && !j.delivery.running && !j.delivery.progressing:
			w.Silent += len(j.records)
		case j.state != waiting && j.state != claimed:
			w.Active += len(j.records)
		case j.offset() >= s.stopAt:
		case j.state == waiting && (blocked || j.awaitsRetry()):
			s.stopAt = j.offset()
		default:
			w.Queued += len(j.records)
		}
	}
	if s.committing {
		w.Active++
	}
	return w
}

func (j *job) awaitsRetry() bool {
	h := j.history()
	return h.deliveries > 0 && (!h.exhausted || h.letterTries > 0)
}
