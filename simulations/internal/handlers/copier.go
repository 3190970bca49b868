package handlers

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// transaction copies the records of a delivery that are not filtered.
type transaction struct {
	attempt *attempt
	claim   *client.Claim
	output  protocol.ProduceRecords
	held    bool // behind earlier records
}

func (s *subscription) startProducer() {
	s.producer = s.spawn(client.Produce(client.Production{
		Routes: s.cluster.Routes(), TransactionalID: s.process.Host.Name, TransactionTimeout: patience, Owner: s.edge,
	}))
	s.results = s.cluster.System().Edge("results", func(message any) {
		m := message.(*protocol.Transacted)
		s.after(s.draw.Exp(mailboxDelay), func() { s.decide(s.submitted[m.ID-1], client.ErrorOf(m.Fault)) })
	})
}

// transact reports false if the delivery has no output.
func (s *subscription) transact(a *attempt) bool {
	t := &transaction{attempt: a, held: true}
	t.output = protocol.ProduceRecords{Topic: OutputTopic, Partition: a.Partition}
	for _, r := range a.records {
		if !r.filtered {
			t.output.Records = append(t.output.Records, protocol.Record{Value: []byte(r.String())})
		}
	}
	if len(t.output.Records) == 0 {
		return false
	}
	if a.behavior == oversized {
		t.output.Records[0].Value = make([]byte, MessageBytesMax)
	}
	var err error
	t.claim, err = s.dispatcher.Claim(s.now(), []*client.Delivery{a.Delivery}, s.producer, t)
	if err != nil {
		s.dispatcher.Fail(s.now(), a.Delivery, client.Outcome{Blame: client.BlameUnavailable, Cause: err})
		return true
	}
	s.monitor.claimed(a)
	s.release(t, false)
	s.after(patience, func() { s.release(t, true) })
	return true
}

func (s *subscription) unblocked(t *transaction) {
	s.after(0, func() { s.release(t, false) })
}

// release submits a held transaction whose turn has come, and fails one that never can be submitted.
func (s *subscription) release(t *transaction, giveUp bool) {
	if !t.held {
		return
	}
	err := t.claim.Blocked()
	t.held = errors.Is(err, client.ErrGap) && !giveUp
	switch {
	case t.held:
	case err != nil:
		s.decide(t, err)
	default:
		s.submitted = append(s.submitted, t)
		s.cluster.System().Send(s.producer, &protocol.Transact{
			Head:    protocol.Head{ReplyTo: s.results, ID: uint64(len(s.submitted))},
			Produce: []protocol.ProduceRecords{t.output}, Done: s.dispatcher.Submit(t.claim),
		})
	}
}

func (s *subscription) decide(t *transaction, err error) {
	s.trace("the transaction of delivery %d ends: %v", t.attempt.Sequence, err)
	s.monitor.decided(t.attempt, err)
	s.dispatcher.Decided(s.now(), t.claim, err)
}
