package dispatch

import (
	"hash/crc32"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Retry is the policy for records that fail.
type Retry struct {
	Backoff, BackoffMax time.Duration
	DeliveriesMax       int // failed deliveries before a record is dead-lettered; 0: never
}

// Delay returns the wait after a number of deliveries, which doubles with each.
func (r Retry) Delay(deliveries int) time.Duration {
	delay := r.Backoff
	for ; deliveries > 1 && delay < min(r.BackoffMax, Never/4); deliveries-- {
		delay *= 2
	}
	return min(delay, r.BackoffMax, Never/4)
}

// Exhausted reports whether a record is to be dead-lettered after its latest failure.
func (r Retry) Exhausted(blame Blame, failures int) bool {
	return r.DeliveriesMax > 0 && (blame == Rejected || blame == Failed && failures >= r.DeliveriesMax)
}

// Blame says whose fault a failure is.
type Blame uint8

const (
	// Interrupted deliveries were lost with the failure of another, and are not reported.
	Interrupted Blame = iota
	// Unavailable is a failure that is not known to be caused by the records.
	Unavailable
	// Failed counts towards DeliveriesMax.
	Failed
	// Rejected records will never succeed.
	Rejected
)

// Outcome describes a failure.
type Outcome struct {
	Blame Blame
	Cause error
	Delay time.Duration // replaces the backoff, if positive

	presumed  bool // the delivery may only have been in the mailbox: see pardon
	overtakes bool // the retry may precede those of earlier records: see retryApart
}

// Failure reports records that wait for a retry, or one that was dead-lettered.
type Failure struct {
	Topic        string
	Partition    int32
	Record       protocol.Record // the first
	Deliveries   int
	Cause        error
	RetryIn      time.Duration
	DeadLettered bool
}

// history is the failures of one record. It outlasts a lease, because an aborted transaction ends that.
type history struct {
	checksum     uint32 // a truncated log can have another record at the offset
	deliveries   int
	failures     int // that count towards DeliveriesMax
	retryAt      time.Duration
	cause        error
	isolated     bool // it is delivered alone
	overtakes    bool // see Outcome
	failedAlone  bool // in its latest delivery, and through its own fault
	exhausted    bool // it is to be dead-lettered
	letterTries  int
	acknowledged bool // by a slow handler or by its dead letter, after the lease had ended

	writingLetter bool
}

func checksum(r *protocol.Record) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(r.Key), crc32.IEEETable, r.Value) ^ uint32(r.Timestamp)
}

// historyOf returns nil for a record that has not failed.
func (p *partition) historyOf(r *protocol.Record) *history {
	if h := p.failures[r.Offset]; h != nil && h.checksum == checksum(r) {
		return h
	}
	return nil
}

// history returns that of the job's first isolated record or, without one, of the record whose retry is last.
func (j *job) history() (out history) {
	if len(j.source.failures) == 0 {
		return out
	}
	for i := range j.records {
		h := j.source.historyOf(&j.records[i])
		switch {
		case h == nil:
		case h.isolated:
			return *h
		case h.retryAt >= out.retryAt:
			out = *h
		}
	}
	return out
}

func (j *job) forgetFailures() {
	for i := 0; i < len(j.records) && len(j.source.failures) > 0; i++ {
		delete(j.source.failures, j.records[i].Offset)
	}
}

// rememberAck keeps a handler that always takes longer than AckTimeout from repeating the same records for ever.
func (j *job) rememberAck() {
	for i := range j.records {
		if h := j.source.historyOf(&j.records[i]); h != nil {
			h.acknowledged, h.isolated = true, true
		}
	}
}

// Nack fails a delivery on behalf of its handler.
func (m *Machine) Nack(now time.Duration, d *Delivery, o Outcome) {
	d.refused = true
	m.Fail(now, d, o)
}

// Fail schedules the retry of a delivery, which can still be acknowledged or claimed.
func (m *Machine) Fail(now time.Duration, d *Delivery, o Outcome) {
	if d.Open() {
		m.record(now, d.job, o, len(d.Records) == 1)
		m.move(d.job, waiting)
	}
}

// record adds a failure to the history of a job's records. alone says that no other record can be its cause.
func (m *Machine) record(now time.Duration, j *job, o Outcome, alone bool) {
	s := j.source
	count := s.earlierDeliveries() + j.history().deliveries + 1
	delay := o.Delay
	if delay <= 0 {
		delay = m.config.Delay(count)
	}
	exhausted := false
	for i := range j.records {
		r := &j.records[i]
		h := s.historyOf(r)
		if h == nil {
			h = &history{checksum: checksum(r)}
			s.failures[r.Offset] = h
		}
		h.deliveries++
		h.overtakes = o.overtakes
		if o.Blame >= Failed {
			h.failures++
			h.isolated = true
		}
		h.failedAlone = alone && o.Blame >= Failed
		exhausted = h.failedAlone && (m.config.Exhausted(o.Blame, h.failures) || s.grant.exhausted(o.Blame))
		if exhausted && o.presumed {
			delay = m.config.Backoff
		} else if exhausted || o.Blame == Rejected && len(j.records) > 1 {
			delay = 0
		}
		h.cause, h.exhausted, h.retryAt = o.Cause, exhausted, max(h.retryAt, later(now, delay))
	}
	j.chain.probing = true
	if o.Blame != Interrupted && !exhausted {
		report := j.failure(count, o.Cause)
		report.RetryIn = delay
		m.emit(report)
	}
}

func (j *job) failure(deliveries int, cause error) Failure {
	s := j.source
	return Failure{
		Topic: s.topic, Partition: s.id.Partition, Record: j.records[0], Deliveries: deliveries, Cause: cause,
	}
}
