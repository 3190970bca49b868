package dispatch

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Reasons why a transaction cannot have its input.
var (
	ErrSettled = errors.New("a batch is already acknowledged or part of a transaction")
	ErrGap     = errors.New("an earlier record is neither acknowledged nor in an earlier transaction")
	ErrRevoked = fmt.Errorf("the input was withdrawn by a rebalance, a seek or the abort of an earlier transaction: %w",
		protocol.UnknownMemberID)
)

// transactions is what a source knows about the commits of its offsets in transactions.
type transactions struct {
	committed      int64
	acknowledgedTo int64 // behind the highest job that finished outside a transaction
	recoveredTo    int64 // the same, among the jobs that had failed
	committing     bool  // a Commit is in flight
}

// Claim is the input of one transaction. A committed offset covers all earlier records, so the transaction must wait
// until those are finished or precede it at the same producer.
type Claim struct {
	producer actors.PID
	owner    any
	jobs     []*job // by offset
}

// Unblocked says that Blocked may have changed for the claim of Owner.
type Unblocked struct{ Owner any }

// Commit asks for a transaction that has only an offset, and then for a call of Committed. An ordinary commit could
// overwrite that of a later transaction.
type Commit struct {
	Producer actors.PID
	Input    *protocol.Delivered
}

// Claim reserves deliveries for a transaction, so that records that were delivered twice are committed once.
func (m *Machine) Claim(now time.Duration, deliveries []*Delivery, producer actors.PID, owner any) (*Claim, error) {
	c := &Claim{producer: producer, owner: owner}
	seen := map[*job]bool{}
	for _, d := range deliveries {
		for j := range d.job.parts {
			if j.state == dropped {
				return nil, ErrRevoked
			}
			if j.state > delivered || seen[j] {
				return nil, ErrSettled
			}
			seen[j] = true
			c.jobs = append(c.jobs, j)
		}
		m.settled(now, d)
	}
	slices.SortStableFunc(c.jobs, func(a, b *job) int { return cmp.Compare(a.offset(), b.offset()) })
	for _, j := range c.jobs {
		j.claim = c
		if m.config.Mode == PerKey { // after a timeout, the chain has forgotten the delivery
			j.chain.writing = j
		}
		m.move(j, claimed)
	}
	return c, nil
}

// Blocked returns nil if the claim may be submitted, ErrGap if it must wait, and ErrRevoked if it never may.
func (c *Claim) Blocked() error {
	if slices.ContainsFunc(c.jobs, func(j *job) bool { return j.state == dropped }) {
		return ErrRevoked
	}
	for _, j := range c.jobs {
		s, before := j.source, j.prev
		same := s.producer.Equal(c.producer)
		switch {
		case before == nil && s.committing && !same, j.awaitsCommit():
			return ErrGap
		case before == nil, before.state == claimed && before.claim == c, before.state == submitted && same:
		default:
			return fmt.Errorf("%w: offset %d of partition %d of %s", ErrGap, before.offset(), s.id.Partition, s.topic)
		}
	}
	return nil
}

// awaitsCommit reports whether a job's transaction must wait until a failed record before it is committed. An abort
// would deliver that record again with no failures counted, and two poison records could take turns for ever.
func (j *job) awaitsCommit() bool {
	s := j.source
	return j.state == claimed && j.prev == nil && s.committed < min(s.recoveredTo, j.offset())
}

// Submit returns the input for protocol.Transact. Each part begins where the unfinished job before it ends, so the
// consumer accepts the acknowledged records in between, and refuses the part if that job's transaction has aborted.
func (m *Machine) Submit(c *Claim) (input []*protocol.Delivered) {
	for _, j := range c.jobs {
		part := &protocol.Delivered{Lease: j.source.lease, Next: j.end}
		if j.prev != nil {
			part.From = j.prev.end
		}
		input = append(input, part)
		if j.state == claimed { // otherwise its lease has ended, and the consumer refuses it
			j.source.producer = c.producer
			m.move(j, submitted)
		}
	}
	return input
}

// Decided takes the result of a transaction, or the reason why it was not submitted.
func (m *Machine) Decided(now time.Duration, c *Claim, err error) {
	o := Outcome{Blame: blameOf(err), Cause: err}
	alone := len(c.jobs) == 1 && len(c.jobs[0].records) == 1
	for _, j := range c.jobs {
		if err != nil {
			m.record(now, j, o, alone)
		}
		switch {
		case j.state == dropped:
		case err != nil:
			m.move(j, waiting)
		default:
			j.source.committed = max(j.source.committed, j.end)
			m.finish(j, protocol.AckAccept)
		}
	}
}

func blameOf(err error) Blame {
	code, _ := errors.AsType[protocol.Code](err)
	switch code {
	case protocol.MessageTooLarge, protocol.InvalidRecord, protocol.InvalidTimestamp:
		return Failed
	case protocol.UnknownMemberID:
		return Interrupted
	}
	return Unavailable
}

// unblock reports the first claim of a source that waits.
func (m *Machine) unblock(s *source) {
	j := s.first
	for j != nil && j.state == submitted {
		j = j.next
	}
	if j != nil && j.state == claimed {
		m.emit(Unblocked{j.claim.owner})
	}
}

// commitAcknowledged commits what has finished outside transactions, unless one of those is about to. It returns the
// offset that is committed.
func (m *Machine) commitAcknowledged(s *source, next int64) int64 {
	covered := s.first != nil && s.first.state == submitted
	if min(next, s.acknowledgedTo) > s.committed && !s.committing && !covered && !s.seeking {
		s.committing = true
		m.emit(Commit{s.producer, &protocol.Delivered{Lease: s.lease, Next: next}})
	}
	return max(s.reported.Next, min(next, s.committed))
}

// Committed takes the result of a Commit. It reports false if the producer is of no more use for that.
func (m *Machine) Committed(c Commit, code protocol.Code) bool {
	usable := code == protocol.None || code == protocol.UnknownMemberID
	if p := m.partitions[c.Input.Partition]; !usable && p.producer.Equal(c.Producer) {
		p.producer = actors.PID{}
	}
	if s := m.source(c.Input.Number); s != nil {
		s.committing = false
		if code == protocol.None {
			s.committed = max(s.committed, c.Input.Next)
		} else {
			s.recoveredTo = 0 // the transaction that waits gets the true error
		}
		m.touch(s)
	}
	return usable
}
