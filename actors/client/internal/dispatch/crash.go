package dispatch

import (
	"slices"
	"time"
)

// patienceMin is the least time that workers get to acknowledge their deliveries after one of them has panicked.
const patienceMin = time.Second

// suspicion is panics of actors to which a handler passes deliveries. Nothing says which deliveries they had: those
// that stay unacknowledged after the others are taken for lost.
type suspicion struct {
	panics  int
	outcome Outcome // with the least blame of all
	until   time.Duration
}

// Crashed says that a handler has lost all its deliveries. The outcome applies to the running one, or to the only one.
func (m *Machine) Crashed(now time.Duration, handler any, o Outcome) {
	lost := m.matching(func(d *Delivery) bool { return d.Handler == handler })
	culprit := slices.IndexFunc(lost, func(d *Delivery) bool { return d.running })
	if culprit < 0 && len(lost) > 1 {
		o.Blame = min(o.Blame, Unavailable)
	} else if culprit < 0 {
		o.Blame = min(o.Blame, Failed) // it was another message
	}
	for i, d := range lost {
		own := o
		if i != max(culprit, 0) {
			own.Blame = Interrupted
		}
		own.presumed = m.config.Mode == OneActor && own.Blame >= Failed && d.running && d.Open()
		d.presumed = own.presumed
		m.Lost(now, d, own)
	}
}

// pardon takes back the blame for a panic. The handler has returned from the delivery, so it had panicked at another
// message.
func (m *Machine) pardon(d *Delivery) {
	d.presumed = false
	for i := range d.Records {
		if h := d.job.source.historyOf(&d.Records[i]); h != nil && d.job.state == waiting {
			h.failures = max(0, h.failures-1)
			h.exhausted, h.failedAlone = false, false
		}
	}
	m.touch(d.job.source)
}

// Lost says that the handler of a delivery will not return from it.
func (m *Machine) Lost(now time.Duration, d *Delivery, o Outcome) {
	m.Fail(now, d, o)
	m.stopRunning(now, d)
}

// Passed says that no handler is still at a delivery up to sequence. Those that have not returned have therefore
// failed.
func (m *Machine) Passed(now time.Duration, sequence uint64, o Outcome) {
	lost := m.matching(func(d *Delivery) bool { return d.running && d.Sequence <= sequence })
	for _, d := range lost {
		if d.orphaned && !m.redelivered(d.job) { // the next lease must not repeat it without a backoff
			m.record(now, d.job, o, len(d.Records) == 1)
		}
		m.Lost(now, d, o)
	}
}

// redelivered reports whether a later lease has reached the records of a dropped job.
func (m *Machine) redelivered(j *job) bool {
	return slices.ContainsFunc(m.sources, func(s *source) bool {
		return s != j.source && s.partition == j.source.partition && max(s.deliveredTo, s.reported.Next) > j.offset()
	})
}

// RunsSince reports whether a delivery that was sent before a time has not returned.
func (m *Machine) RunsSince(before time.Duration) bool {
	return len(m.matching(func(d *Delivery) bool { return d.running && d.sentAt < before })) > 0
}

// Suspect says that a worker of a handler has panicked. It reports whether a delivery may be lost.
func (m *Machine) Suspect(now time.Duration, handler any, o Outcome) bool {
	suspects := m.matching(func(d *Delivery) bool { return d.Handler == handler && d.Open() })
	if len(suspects) == 0 {
		return false
	}
	for _, d := range suspects {
		d.suspect = true
	}
	if m.suspicion.panics > 0 {
		o.Blame = min(o.Blame, m.suspicion.outcome.Blame)
	}
	m.suspicion = suspicion{panics: m.suspicion.panics + 1, outcome: o, until: now + m.patience()}
	return true
}

// patience is how long a handler that is at work is likely to stay silent.
func (m *Machine) patience() time.Duration { return max(patienceMin, 2*m.slowestAck) }

func (m *Machine) resolveSuspicion(now time.Duration) {
	if m.suspicion.panics == 0 || now < m.suspicion.until {
		return
	}
	var lost []*Delivery
	for _, d := range m.matching(func(d *Delivery) bool { return d.suspect }) {
		d.suspect = false
		if !d.running {
			lost = append(lost, d)
		}
	}
	o := m.suspicion.outcome
	if len(lost) > m.suspicion.panics {
		m.retryApart(now, lost, o.Cause)
	} else {
		for _, d := range lost {
			m.Fail(now, d, o)
		}
	}
	m.suspicion = suspicion{}
}

// retryApart fails deliveries of which only some have caused a panic. The retries of a chain come one at a time, and
// show which. Those of several chains could be lost together for ever, so the last of them gets a head start.
func (m *Machine) retryApart(now time.Duration, lost []*Delivery, cause error) {
	for i, d := range lost {
		o := Outcome{Blame: Unavailable, Cause: cause, overtakes: d.Count > 1}
		if d.Count > 1 && i < len(lost)-1 {
			o.Delay = max(m.config.Delay(d.Count), m.pace.retryAt-now) + 2*m.patience()
			o.Delay += time.Duration(i) // they keep their order, so that each gets to be the last
		}
		m.Fail(now, d, o)
	}
}
