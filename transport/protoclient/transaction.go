package protoclient

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// transactionOverhead is the buffer space, in bytes, of a transaction without records.
const transactionOverhead = 256

var errUndecided = fmt.Errorf("the coordinator has not decided the transaction, which may still commit: %w",
	protocol.RequestTimedOut)

// transaction is the request for a Transaction. It is held in its producer until all records before its input are
// acknowledged or in earlier transactions. Meanwhile it takes no buffer space, for which those could be waiting.
type transaction struct {
	producer  *producer
	order     protocol.Transact
	message   *Transaction
	sender    *actor.PID
	inputs    []*input
	bytes     int
	timer     *time.Timer // calls expire
	responded atomic.Bool
}

// input is the batches that a transaction has from one subscription.
type input struct {
	subscription *subscription
	deliveries   []*client.Delivery
	claim        *client.Claim // nil until they are claimed
}

func (p *producer) transact(m *Transaction, sender *actor.PID, trace map[string]string) error {
	if m == nil || p.config.TransactionalID == "" {
		return invalid("a Transaction must not be nil and needs a producer with a TransactionalID")
	}
	t := &transaction{producer: p, message: m, sender: sender, bytes: transactionOverhead}
	err := cmp.Or(t.collectInputs(), t.build(trace))
	if err == nil {
		err = t.hold()
	}
	if err != nil {
		t.decide(err)
		return err
	}
	t.trySubmit()
	return nil
}

func (t *transaction) collectInputs() error {
	for _, b := range t.message.Ack {
		switch {
		case b == nil || b.subscription == nil || b.subscription.client != t.producer.client:
			return invalid("Ack has a batch that this Client did not deliver")
		case b.subscription.config.Queue:
			return invalid("a share group cannot acknowledge in a transaction: call Ack after *Committed")
		}
		i := slices.IndexFunc(t.inputs, func(in *input) bool { return in.subscription == b.subscription })
		if i < 0 {
			i = len(t.inputs)
			t.inputs = append(t.inputs, &input{subscription: b.subscription})
		}
		t.inputs[i].deliveries = append(t.inputs[i].deliveries, b.delivery)
	}
	return nil
}

func (t *transaction) build(trace map[string]string) error {
	now := time.Now().UnixMilli()
	var last *protocol.ProduceRecords
	for _, m := range t.message.Produce {
		if err := m.validate(); err != nil {
			return err
		}
		if last == nil || last.Topic != m.Topic || last.Partition != m.partition() {
			next := protocol.ProduceRecords{Topic: m.Topic, Partition: m.partition(), Stamped: true}
			t.order.Produce = append(t.order.Produce, next)
			last = &t.order.Produce[len(t.order.Produce)-1]
		}
		last.Records = append(last.Records, m.record(now, trace))
		t.bytes += m.size()
	}
	return nil
}

// hold waits for buffer space, and claims the input.
func (t *transaction) hold() error {
	p := t.producer
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.admit(t.bytes)
	for _, in := range t.inputs {
		if err == nil {
			in.subscription.locked(func(d *client.Dispatcher, now time.Duration) {
				in.claim, err = d.Claim(now, in.deliveries, p.inner, t)
			})
		}
	}
	if err == nil {
		p.held[t] = true
		t.timer = time.AfterFunc(p.config.TransactionTimeout, t.expire)
	}
	return err
}

// trySubmit passes a held transaction on, if its turn has come.
func (t *transaction) trySubmit() { t.release(nil) }

// release ends the hold of a transaction if it can be submitted or never can. If giveUp is set, it also ends the hold
// of one that would have to wait. It reports whether the transaction was held.
func (t *transaction) release(giveUp error) bool {
	p := t.producer
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.held[t] {
		return false
	}
	var err error
	for _, in := range t.inputs {
		in.subscription.locked(func(*client.Dispatcher, time.Duration) { err = cmp.Or(err, in.claim.Blocked()) })
	}
	switch waits := errors.Is(err, client.ErrGap); {
	case waits && giveUp == nil:
		return true
	case waits:
		p.addResult(t, fmt.Errorf("%w: %w", giveUp, err))
	case err != nil:
		p.addResult(t, err)
	default:
		t.submit()
	}
	delete(p.held, t)
	return true
}

// submit adds the transaction to its producer's buffer. The caller holds the producer's lock.
func (t *transaction) submit() {
	p := t.producer
	for _, in := range t.inputs {
		in.subscription.update(func(d *client.Dispatcher, _ time.Duration) {
			t.order.Done = append(t.order.Done, d.Submit(in.claim)...)
		})
	}
	for _, o := range t.order.Produce {
		p.pending.topic(o.Topic)
	}
	p.charge(t.bytes)
	p.pending.requests = append(p.pending.requests, t)
	t.timer.Reset(max(p.config.DeliveryTimeout, p.config.DeliveryTimeout+p.config.TransactionTimeout))
}

// expire gives the sender a result. The input of a submitted transaction stays claimed until that is decided.
func (t *transaction) expire() {
	if !t.release(errors.New("TransactionTimeout has passed")) && !t.responded.Swap(true) {
		t.producer.client.fail(t.sender, t.message, errUndecided)
	}
}

// decide tells the subscriptions the result, so that they deliver the input again unless it is committed.
func (t *transaction) decide(err error) {
	refusal := client.Outcome{Blame: client.BlameUnavailable, Cause: err}
	if errors.Is(err, ErrInvalid) && len(t.message.Ack) == 1 {
		refusal.Blame = client.BlameFailed
	}
	for _, in := range t.inputs {
		in.subscription.update(func(d *client.Dispatcher, now time.Duration) {
			if in.claim != nil {
				d.Decided(now, in.claim, err)
				return
			}
			for _, delivery := range in.deliveries {
				d.Fail(now, delivery, refusal)
			}
		})
	}
}

func (t *transaction) command() actors.Command { return &t.order }
func (t *transaction) size() int               { return t.bytes }

func (t *transaction) respond(c *Client, reply any) {
	t.timer.Stop()
	err := ErrClosed
	switch m := reply.(type) {
	case *protocol.Transacted:
		err = errorOf(m.Fault)
	case error:
		err = m
	}
	t.decide(err)
	switch {
	case t.responded.Swap(true):
	case err != nil:
		c.fail(t.sender, t.message, err)
	case t.sender != nil:
		c.system.Root.Send(t.sender, &Committed{t.message})
	}
}
