package replica

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/producer"
)

// The first batch of a transaction is held until its coordinator has said that the transaction is going on with this partition in it, and
// with it, in order, whatever else its producer sends here. The answer may be outdated when it comes:
//
//	partition asks about producer 7; coordinator says yes; producer 7's transaction is aborted, and its marker arrives here
//	before the answer; the answer arrives
//
// so it counts only if no marker of the producer came since the question (producer.State.Guard), under the same leader epoch, and the
// batch then takes the same way as any other. Else the coordinator is asked again.

// AskAgain is the end of a question's backoff.
type AskAgain struct{ question *question }

type question = verification.Question[*protocol.Produce]

// hold keeps a batch that begins a transaction until its coordinator has answered, and batches behind one that is kept. It reports
// whether the batch was taken care of. A duplicate is not held: it is in the log already.
func (m *Machine) hold(now Now, p *protocol.Produce, h producer.Identified, out *Out) bool {
	if p.Internal || h.ProducerID < 0 {
		return false
	}
	if m.questions.About(h.ProducerID) == nil && !(m.producers.Begins(h.Header) && now.Coordinators.Asked(p.TransactionVersion)) {
		return false
	}
	if m.producers.CheckIdentified(h, false).Duplicate {
		return false
	}
	if m.questions.Full(len(p.Batch)) {
		out.refuse(p, protocol.Fault{Code: protocol.ThrottlingQuotaExceeded, Reason: "too many batches are waiting for transaction coordinators"})
		return true
	}
	if q, first := m.questions.Hold(h.ProducerID, p, len(p.Batch)); first {
		m.proceed(now, q, out)
	}
	return true
}

// proceed takes held batches in their order, up to the first that must be asked about.
func (m *Machine) proceed(now Now, q *question, out *Out) {
	for q.Waiting() {
		p := q.First()
		b := record.Batch(p.Batch)
		h := m.producers.Identify(b)
		if fault := m.admit(p, b); fault.Failed() {
			out.refuse(m.questions.LetGo(q), fault)
			continue
		}
		t := verification.Transaction{ID: p.TransactionalID, ProducerID: h.ProducerID, Epoch: h.Epoch, Version: p.TransactionVersion}
		if !m.producers.Begins(h.Header) || !now.Coordinators.Asked(t.Version) ||
			q.Granted && t == q.Transaction && m.producers.Guard(h.ProducerID) == q.Guard {
			m.take(now, m.questions.LetGo(q), b, h, m.producers.CheckIdentified(h, p.Behind), out)
			continue
		}
		if v := m.producers.CheckIdentified(h, p.Behind || t.Version >= 2); !v.Append() {
			m.take(now, m.questions.LetGo(q), b, h, v, out)
			continue
		}
		q.Ask(t, m.producers.Guard(h.ProducerID), now.Mono)
		if m.request(now, q, out) {
			return
		}
	}
	m.questions.End(q)
}

// request has the question sent. If nobody can be asked the batch it is about is refused, and false returned.
func (m *Machine) request(now Now, q *question, out *Out) bool {
	p := q.First()
	request, fault := q.Request(now.Coordinators, m.written(p), now.Mono, deadline(p.Deadline))
	if fault.Failed() {
		m.deny(now, q, fault, out)
		return false
	}
	request.Message.Topic, out.Request = m.partition.Topic, request
	return true
}

// Asked says under which id the Request about a producer is under way.
func (m *Machine) Asked(producer protocol.ProducerID, id uint64) { m.questions.Sent(producer, id) }

// written are the partitions that the question is about: this one and, if it is to be added, those that the same request writes to; their
// own questions then find them added.
func (m *Machine) written(p *protocol.Produce) []protocol.NamedPartition {
	self := protocol.NamedPartition{Topic: m.partition.TopicName, Partition: m.partition.Partition}
	all := []protocol.NamedPartition{self}
	if p.TransactionVersion >= 2 {
		for _, beside := range p.Beside {
			if beside != self {
				all = append(all, beside)
			}
		}
	}
	return all
}

// verified takes the coordinator's answer.
func (m *Machine) verified(now Now, c *protocol.PartitionsAdded, out *Out) {
	q, fault := m.questions.Answered(c)
	switch {
	case q == nil:
		return
	case q.Again(now.Coordinators, fault.Code, now.Mono):
		out.AskAgain = &AskAgain{q}
		return
	case fault.Failed():
		m.deny(now, q, fault, out)
	case m.producers.Guard(q.Transaction.ProducerID) != q.Guard:
		// Outdated: proceed asks again. The marker may as well be that of the transaction before, which its coordinator waited for
		// before it let this one begin.
		if v := m.producers.CheckIdentified(m.producers.Identify(q.First().Batch), false); v.Failed() {
			m.deny(now, q, v.Fault, out)
		}
	default:
		q.Granted = true
	}
	m.proceed(now, q, out)
}

// askAgain repeats a question.
func (m *Machine) askAgain(now Now, c *AskAgain, out *Out) {
	if m.questions.Idle(c.question) && !m.request(now, c.question, out) {
		m.proceed(now, c.question, out)
	}
}

// deny refuses the batch that was asked about. If it will come again, those of its transaction behind it must, too: asking for each in
// turn would only take longer, and one that got through would have to be refused for its sequence.
func (m *Machine) deny(now Now, q *question, fault protocol.Fault, out *Out) {
	first := producer.HeaderOf(q.First().Batch)
	out.refuse(m.questions.LetGo(q), fault)
	if !verification.Passes(fault.Code) {
		return
	}
	m.producers.Expect(first, now.Wall.UnixMilli())
	for q.Waiting() && producer.HeaderOf(q.First().Batch).Epoch == first.Epoch {
		out.refuse(m.questions.LetGo(q), fault)
	}
}

// refuseHeld ends every question.
func (m *Machine) refuseHeld(fault protocol.Fault, out *Out) {
	m.questions.EndAll(func(p *protocol.Produce) { out.refuse(p, fault) })
}
