// Package handlers is the workload of the scenario of that name. Its applications drive client.Dispatcher and
// ensemble.PerformKeyed as transport/protoclient does, with scripted handlers that panic, hang and are slow.
//
// The checkers use what the handlers did and what the brokers store, and never the state of a dispatcher.
package handlers

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// The scenario creates the topics. The input and the output have Plan.Partitions.
const (
	Group           = "handlers"
	InputTopic      = "input"
	OutputTopic     = "output"
	DeadLetterTopic = "dlq.handlers"
	MessageBytesMax = 8000 // of each topic
)

// Kind says how applications consume.
type Kind string

// The values of Kind.
const (
	Subscriber Kind = "subscriber"
	Queue      Kind = "queue"
	Copier     Kind = "copier"
	Durable    Kind = "durable"
)

// Plan is what a seed draws.
type Plan struct {
	Kind                     Kind
	Rules                    client.DispatchRules
	Applications, Partitions int
	DeliveryLimit            int           // of the share group
	Span                     time.Duration // of the input and the faults
	Faults                   bool          // of processes and the network; handlers fail in every plan
	Pauses, Seeks            bool
	Outage                   int // this many deliveries in a row panic
}

// Draw draws a plan.
func Draw(s *sim.Stream) Plan {
	p := Plan{
		Kind:         oneOf(s, Subscriber, Subscriber, Subscriber, Queue, Copier, Copier, Durable),
		Applications: 1 + s.IntN(3), Partitions: 1 + s.IntN(3), DeliveryLimit: 10,
		Span: s.Duration(time.Second, 4*time.Second), Faults: s.Chance(0.7), Pauses: s.Chance(0.3),
	}
	p.Rules = client.DispatchRules{
		Mode: client.DispatchMode(s.IntN(4)), BatchRecords: oneOf(s, 1, 3, 128), Credit: oneOf(s, 1, 3, 8, 1000),
		AckTimeout: s.Duration(300*time.Millisecond, 2*time.Second), RevokeWait: 2 * time.Second,
	}
	p.Rules.Backoff = s.Duration(5*time.Millisecond, 200*time.Millisecond)
	p.Rules.BackoffMax = s.Duration(200*time.Millisecond, time.Second)
	p.Rules.DeliveriesMax = oneOf(s, 0, 0, 1, 2, 3)
	p.Seeks = p.Kind != Queue && s.Chance(0.3)
	if !p.Faults {
		p.DeliveryLimit = 2 + s.IntN(4)
	}
	if s.Chance(0.1) {
		p.Outage = 12
	}
	if p.Rules.Mode == client.DispatchToOneActor && (p.Kind == Subscriber || p.Kind == Copier) && s.Chance(0.4) {
		p.Rules.Mode = client.DispatchToOrderedRouter
	}
	if p.Kind == Queue && !p.DeadLetters() { // no number of faults may discard a record
		p.DeliveryLimit = 2 + s.IntN(4)
	}
	return p
}

// DeadLetters reports whether the applications have a dead-letter topic.
func (p Plan) DeadLetters() bool { return p.Rules.DeliveriesMax > 0 }

func oneOf[T any](s *sim.Stream, choices ...T) T { return choices[s.IntN(len(choices))] }

// behavior is what a handler does with a delivery.
type behavior string

const (
	succeeds     behavior = "succeeds"
	slow         behavior = "is slow"              // longer than AckTimeout, but it calls InProgress
	delegates    behavior = "delegates"            // to a worker that succeeds
	late         behavior = "acknowledges late"    // after it has returned, and perhaps after AckTimeout
	unavailable  behavior = "nacks as unavailable" // which is not the fault of the record
	hangs        behavior = "hangs"                // and succeeds after AckTimeout
	panics       behavior = "panics"
	nacks        behavior = "nacks"
	rejects      behavior = "rejects"
	forgets      behavior = "never acknowledges"
	workerPanics behavior = "has a worker that panics"
	oversized    behavior = "has an oversized result"
)

// record is an input record with its script, and what has become of it in all processes.
type record struct {
	partition int32
	offset    int64
	key       []byte
	behavior  behavior
	times     int  // that the behavior is still shown
	poison    bool // it is shown until Cure
	filtered  bool // a copier acknowledges it without output, and a durable actor deletes its state

	attempts     []*attempt
	handled      bool // acknowledged, or given to a transaction
	handledLate  bool // after its lease had ended
	reported     bool // as dead-lettered
	deadLettered bool // as read from the topic
	acquisitions int  // the highest delivery count of the share group
}

func (r *record) String() string { return fmt.Sprintf("%d/%d", r.partition, r.offset) }

// drawRecord appends a record to its partition. Without dead letters only partition 0 gets poison, and stalls.
func (w *Workload) drawRecord() *record {
	s := w.draw
	r := &record{key: fmt.Append(nil, "key-", s.IntN(7)), filtered: s.Chance(0.3)}
	r.partition = client.PartitionOf(r.key, int32(w.Partitions))
	r.offset = int64(len(w.records[r.partition]))
	w.records[r.partition] = append(w.records[r.partition], r)
	if s.Chance(0.1) && (w.Kind != Durable || w.DeadLetters()) {
		r.key = nil
	}
	failure := oneOf(s, panics, nacks, rejects, forgets, workerPanics, hangs)
	if w.transactional() && !r.filtered && s.Chance(0.4) {
		failure = oversized
	}
	switch {
	case s.Chance(0.08) && (w.DeadLetters() || r.partition == 0):
		r.behavior, r.times, r.poison = failure, 1, true
	case s.Chance(0.25):
		r.behavior, r.times = oneOf(s, failure, failure, slow, delegates, delegates, late, unavailable), 1+s.IntN(2)
	}
	return r
}

func (p Plan) transactional() bool { return p.Kind == Copier || p.Kind == Durable }

// behaviorFor follows the script of the first record that has one left.
func (w *Workload) behaviorFor(records ...*record) behavior {
	if w.Outage > 0 {
		w.Outage--
		return panics
	}
	for _, r := range records {
		if r.times > 0 || r.poison && !w.cured {
			r.times--
			w.seen["handler "+string(r.behavior)]++
			return r.behavior
		}
	}
	return succeeds
}
