package dispatch

import (
	"container/list"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// ErrAckTimeout is the cause of a delivery that had no outcome in time.
var ErrAckTimeout = errors.New("not acknowledged within AckTimeout")

// Delivery is one attempt to have records handled.
type Delivery struct {
	Topic     string
	Partition int32
	Records   []protocol.Record // may be nil once they are acknowledged and the handler has returned
	Count     int               // 1 for the first delivery
	Sequence  uint64            // grows with each delivery of the machine
	// Handler identifies a replaceable handler for Crashed and Suspect. The caller sets it.
	Handler any

	job                          *job
	element                      *list.Element // in Machine.deliveries
	sentAt, returnedAt, deadline time.Duration
	running, hung, suspect       bool
	presumed                     bool // see Outcome
	queued                       bool // others were running when it was sent
	progressing                  bool // the handler has called InProgress
	orphaned                     bool // its lease ended before it had an outcome
	refused                      bool // the handler has called Nack, so a deferred Ack must not count
}

// Hung reports a handler that has not returned within AckTimeout. If it is replaceable, the caller must replace it.
type Hung struct{ *Delivery }

// Open reports whether the machine waits for the outcome of the delivery.
func (d *Delivery) Open() bool { return d.job.delivery == d && d.job.state == delivered }

// Pending reports whether the handler runs, or the outcome of the delivery or its transaction is unknown.
func (d *Delivery) Pending() bool {
	return d.running || d.Open() || d.job.state == claimed || d.job.state == submitted
}

func (m *Machine) deliver(now time.Duration, j *job, count int) {
	s := j.source
	m.sequence++
	d := &Delivery{
		Topic: s.topic, Partition: s.id.Partition, Records: j.records, Count: count, Sequence: m.sequence,
		job: j, sentAt: now, deadline: later(now, m.config.AckTimeout), running: true, queued: m.running > 0,
	}
	j.chain.remove(j)
	j.state, j.delivery, j.chain.last = delivered, d, d
	s.deliveredTo = max(s.deliveredTo, j.end)
	j.sent++
	m.running++
	d.element = m.deliveries.PushBack(d)
	m.emit(d)
	m.wakeNext(j)
}

// Confirm reports whether a delivery that the caller has held back is still to be made. Otherwise it is withdrawn.
func (m *Machine) Confirm(now time.Duration, d *Delivery) bool {
	if d.Open() && m.paused.has(d.job.source.partition) {
		m.move(d.job, waiting)
	}
	if !d.Open() {
		m.stopRunning(now, d)
	}
	return d.Open()
}

// Returned says that the handler of a delivery has returned.
func (m *Machine) Returned(now time.Duration, d *Delivery) {
	if d.running {
		m.pace.succeeded()
		m.stopRunning(now, d)
	} else if d.presumed {
		m.pardon(d)
	}
}

func (m *Machine) stopRunning(now time.Duration, d *Delivery) {
	if !d.running {
		return
	}
	d.running, d.returnedAt, m.lastAck = false, now, now
	m.running--
	if d.hung {
		m.hung--
	}
	m.retire(d)
	m.wake(d.job.chain)
}

// retire ends the deadline of a delivery of which nothing more is expected.
func (m *Machine) retire(d *Delivery) {
	if d.element != nil && !d.running && !d.Open() {
		m.deliveries.Remove(d.element)
		d.element, d.suspect = nil, false
		m.spend(d)
	}
}

// Ack finishes the records of a delivery. It counts after a timeout or a crash too, since the work is done.
func (m *Machine) Ack(now time.Duration, d *Delivery) {
	if d.refused {
		return
	}
	m.settled(now, d)
	for j := range d.job.parts {
		switch {
		case j.state <= deadLettering:
			m.finish(j, protocol.AckAccept)
		case j.state == dropped && d.hung && !j.source.seeking:
			j.rememberAck()
		}
	}
}

// settled learns how long handlers take to acknowledge.
func (m *Machine) settled(now time.Duration, d *Delivery) {
	const decay = 64
	m.lastAck = now
	if !d.running && d.job.state != finished {
		m.slowestAck = max(now-d.sentAt, m.slowestAck-m.slowestAck/decay)
	}
	if d.suspect {
		m.suspicion.until = now + m.patience()
	}
}

// InProgress restarts the AckTimeout of a delivery.
func (m *Machine) InProgress(now time.Duration, d *Delivery) {
	if d.element != nil {
		d.suspect, d.progressing, m.lastAck = false, true, now
		m.extend(now, d)
		m.wake(d.job.chain)
	}
}

func (m *Machine) extend(now time.Duration, d *Delivery) {
	d.deadline = later(now, m.config.AckTimeout)
	m.deliveries.MoveToBack(d.element)
}

func (m *Machine) expire(now time.Duration) {
	for m.deliveries.Len() > 0 {
		d := m.deliveries.Front().Value.(*Delivery)
		if now < d.deadline {
			return
		}
		blame := Failed
		if d.running && d.queued && m.config.Mode.Routed() {
			blame = Unavailable // it may only be queued behind the one that hangs
		}
		m.Fail(now, d, Outcome{Blame: blame, Cause: ErrAckTimeout})
		if d.running {
			m.hang(now, d)
		}
	}
}

func (m *Machine) hang(now time.Duration, d *Delivery) {
	m.emit(Hung{d})
	if m.config.Mode.Replaceable() {
		m.stopRunning(now, d)
		return
	}
	m.extend(now, d) // to report it again
	if !d.hung {
		d.hung = true
		m.hung++
	}
	for _, s := range m.sources {
		m.touch(s)
	}
}

// matching returns the running and unacknowledged deliveries that match.
func (m *Machine) matching(match func(*Delivery) bool) (out []*Delivery) {
	for e := m.deliveries.Front(); e != nil; e = e.Next() {
		if d := e.Value.(*Delivery); match(d) {
			out = append(out, d)
		}
	}
	return out
}
