package handlers

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
)

const batchesPerRoutee = 2

var errScripted = errors.New("scripted failure")

// handler is an actor of the application.
type handler struct {
	name    string
	mailbox []message // the first is being handled
	panics  []time.Duration
}

// message occupies a handler for a time, and then has its effect.
type message struct {
	takes  time.Duration
	effect func()
}

func (s *subscription) post(h *handler, takes time.Duration, effect func()) {
	h.mailbox = append(h.mailbox, message{takes, effect})
	if len(h.mailbox) == 1 {
		s.run(h)
	}
}

func (s *subscription) run(h *handler) {
	s.after(h.mailbox[0].takes, func() {
		h.mailbox[0].effect()
		h.mailbox = h.mailbox[1:]
		if len(h.mailbox) > 0 {
			s.run(h)
		}
	})
}

func (s *subscription) startHandlers() {
	n := 1
	if s.Rules.Mode.Routed() {
		n += s.draw.IntN(3)
		s.dispatcher.SetConcurrency(batchesPerRoutee * n)
	}
	for i := range n {
		s.supervised = append(s.supervised, &handler{name: fmt.Sprint("actor-", i)})
	}
}

func (s *subscription) handlerFor(a *attempt) *handler {
	if !s.Rules.Mode.Replaceable() {
		return oneOf(s.draw, s.supervised...)
	}
	name := a.records[0].chain
	if s.spawned[name] == nil {
		s.spawned[name] = &handler{name: name}
	}
	a.Handler = s.spawned[name]
	return s.spawned[name]
}

func (s *subscription) deliver(a *attempt) {
	var records []*record
	for _, r := range a.records {
		records = append(records, r.record)
	}
	a.behavior, s.sent = s.behaviorFor(records...), a.Sequence
	s.trace("delivery %d of %v, count %d: %s", a.Sequence, records, a.Count, a.behavior)
	takes, timeout := s.draw.Exp(5*time.Millisecond), s.Rules.AckTimeout
	switch a.behavior {
	case slow:
		takes = timeout * 5 / 4
		s.after(timeout*3/4, func() {
			s.monitor.inProgress(a)
			s.dispatcher.InProgress(s.now(), a.Delivery)
		})
	case hangs:
		takes = s.draw.Duration(timeout, 3*timeout)
	}
	h := s.handlerFor(a)
	s.post(h, takes, func() { s.handle(h, a) })
}

func (s *subscription) handle(h *handler, a *attempt) {
	a.running = false
	switch a.behavior {
	case panics:
		s.panicked(h, a)
		return
	case nacks:
		s.nack(a, client.Outcome{Blame: client.BlameFailed, Delay: oneOf(s.draw, 0, 300*time.Millisecond)})
	case rejects:
		s.nack(a, client.Outcome{Blame: client.BlameRejected})
	case unavailable:
		s.nack(a, client.Outcome{Blame: client.BlameUnavailable})
	case delegates:
		s.after(s.draw.Exp(50*time.Millisecond), func() { s.succeed(a) })
	case late:
		s.after(s.draw.Duration(0, 2*s.Rules.AckTimeout), func() { s.succeed(a) })
	case workerPanics:
		s.after(s.draw.Exp(50*time.Millisecond), func() { s.workerPanicked(a) })
	case forgets:
	default:
		s.succeed(a)
	}
	s.dispatcher.Returned(s.now(), a.Delivery)
}

func (s *subscription) succeed(a *attempt) {
	s.trace("delivery %d succeeds", a.Sequence)
	a.settledAt = s.now()
	if s.Kind != Copier || !s.transact(a) {
		s.monitor.acknowledged(a)
		s.dispatcher.Ack(s.now(), a.Delivery)
	}
}

func (s *subscription) nack(a *attempt, outcome client.Outcome) {
	outcome.Cause = errScripted
	s.monitor.failed(a, outcome)
	s.dispatcher.Nack(s.now(), a.Delivery, outcome)
	s.dispatcher.Ack(s.now(), a.Delivery) // as a deferred call would
}

func (s *subscription) panicked(h *handler, a *attempt) {
	outcome := client.Outcome{Blame: client.BlameFailed, Cause: errScripted}
	s.monitor.failed(a, outcome)
	if !s.Rules.Mode.Replaceable() {
		s.checkRestarts(h)
		s.dispatcher.Panicked(s.now(), h.name)
	}
	if s.Rules.Mode.Routed() {
		s.probe(outcome)
	} else {
		s.crashed(a.Delivery, outcome)
	}
}

// probe finds the delivery at which a routee has panicked.
func (s *subscription) probe(outcome client.Outcome) {
	sent, awaited := s.sent, len(s.supervised)
	for _, h := range s.supervised {
		s.post(h, 0, func() {
			awaited--
			if awaited == 0 {
				s.dispatcher.Passed(s.now(), sent, outcome)
			}
		})
	}
}

func (s *subscription) crashed(d *client.Delivery, outcome client.Outcome) {
	if h, ok := d.Handler.(*handler); ok && s.spawned[h.name] == h {
		delete(s.spawned, h.name)
	}
	s.monitor.crashed(d.Handler)
	s.dispatcher.Crashed(s.now(), d.Handler, outcome)
}

func (s *subscription) hung(d *client.Delivery) {
	if s.Rules.Mode.Replaceable() {
		s.crashed(d, client.Outcome{Blame: client.BlameInterrupted, Cause: client.ErrAckTimeout})
		s.process.After(0, s.step)
	}
}

func (s *subscription) workerPanicked(a *attempt) {
	s.monitor.workerPanicked(a.Handler)
	outcome := client.Outcome{Blame: client.BlameFailed, Cause: errScripted}
	if s.dispatcher.Suspect(s.now(), a.Handler, outcome) && !s.Rules.Mode.Replaceable() {
		s.dispatcher.Panicked(s.now(), "worker")
	}
}
