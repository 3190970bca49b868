package protoclient

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// Batch brings a subscriber consecutive records of one partition. Their bytes and headers must not be changed.
//
// Its methods may be called from any goroutine, and the first of Ack and Nack counts. On a Batch that a test
// has built they do nothing.
type Batch struct {
	Topic     string
	Partition int32
	Records   []Record
	// Deliveries is 1 for the first delivery. Except in a queue, the count restarts in another process.
	Deliveries int

	subscription *subscription
	delivery     *client.Delivery
	recipient    *actor.PID
}

var errNacked = errors.New("the handler gave no cause")

func newBatch(s *subscription, d *client.Delivery) *Batch {
	b := &Batch{Topic: d.Topic, Partition: d.Partition, Deliveries: d.Count, subscription: s, delivery: d}
	b.Records = make([]Record, len(d.Records))
	for i := range d.Records { // clipped, because an append would overwrite the next record
		from, to := &d.Records[i], &b.Records[i]
		to.Offset, to.Timestamp = from.Offset, time.UnixMilli(from.Timestamp)
		to.Key, to.Value, to.Headers = slices.Clip(from.Key), slices.Clip(from.Value), slices.Clip(from.Headers)
	}
	return b
}

// Ack acknowledges the batch. Its offset is committed once all earlier batches of the partition are acknowledged too.
func (b *Batch) Ack() {
	b.update(func(d *client.Dispatcher, now time.Duration) { d.Ack(now, b.delivery) })
}

// Nack fails the batch, as a panic does, but without a restart. Its records come again one by one, after the delay or,
// if that is 0, after the backoff. The cause goes to the log and into the dead letter; see also ErrUnavailable and
// ErrPermanent.
func (b *Batch) Nack(cause error, delay time.Duration) {
	outcome := outcomeOf(cmp.Or(cause, errNacked))
	outcome.Delay = delay
	b.update(func(d *client.Dispatcher, now time.Duration) { d.Nack(now, b.delivery, outcome) })
}

// InProgress restarts the batch's AckTimeout, and makes Close and rebalances wait for it.
func (b *Batch) InProgress() {
	b.update(func(d *client.Dispatcher, now time.Duration) { d.InProgress(now, b.delivery) })
}

func (b *Batch) update(do func(*client.Dispatcher, time.Duration)) {
	if b.subscription != nil {
		b.subscription.update(do)
	}
}

// Hash implements router.Hasher. Batches that have one key by design are routed by it, and others by their partition.
func (b *Batch) Hash() string {
	s := b.subscription
	oneKey := s == nil || s.mode.Keyed() || s.config.rules(s.mode).BatchRecords == 1
	if oneKey && len(b.Records) > 0 && b.Records[0].Key != nil {
		return string(b.Records[0].Key)
	}
	return fmt.Sprint(b.Topic, "/", b.Partition)
}

// IgnoreDeadLetterLogging keeps the records out of protoactor's log. The subscription reports and redelivers them.
func (b *Batch) IgnoreDeadLetterLogging() {}

// GetAutoResponse implements actor.AutoRespond: protoactor calls it when a Receive has returned from the batch.
func (b *Batch) GetAutoResponse(ctx actor.Context) any {
	s := b.subscription
	if s == nil || ctx == nil {
		return quiet{}
	}
	direct := ctx.Self().Equal(b.recipient)
	if direct || s.mode.Routed() {
		s.update(func(d *client.Dispatcher, now time.Duration) { d.Returned(now, b.delivery) })
	}
	if !direct && !descends(ctx.Self(), b.recipient) {
		s.PostUserMessage(workerSeen{ctx.Self()})
	}
	return quiet{}
}
