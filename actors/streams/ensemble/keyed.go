package ensemble

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// keyedStore is the name of the only store of a Keyed application.
const keyedStore = "state"

var errNoKey = errors.New("the record has no key, so it belongs to no actor")

// Keyed is an application in which each record changes only the state of its key. Its tasks can therefore have records
// of different keys handled in parallel, and retry one that fails without losing the work before it. Applications use
// it through the durable actors of transport/protoclient.
type Keyed struct {
	Group, Topic string
	Partitions   int32 // the first so many hold the actors; 0: all
	// Handle works on calls, each of which begins a sequence for another key. It may leave the end of any sequence
	// undone, but finishes calls[0]. It does not touch the calls after it has returned.
	Handle          func(calls []*Call)
	Retry           client.RetryPolicy
	DeadLetterTopic string
	// OnFailure hears of each retry and each committed dead letter. It must not block.
	OnFailure func(client.HandlerFailure)
}

// PerformKeyed is Perform for a Keyed application. It refuses a serde that would lose a part of the state.
func PerformKeyed[S any](k Keyed, serde streams.Serde[S], c Config) (actors.Spec, error) {
	type record = streams.Record[[]byte, []byte]
	b := streams.NewBuilder(k.Group)
	store := streams.KeyValue[[]byte, S](keyedStore).With(streams.Bytes, serde)
	// The topology only declares the input and the store: processKeyed takes the place of its steps.
	start := func(*streams.Context, func(record)) func(record) error { return nil }
	streams.Process(streams.From(b, streams.Topic[[]byte, []byte]{Name: k.Topic}), "actors", start, store)
	topology, err := b.Build()
	if err != nil {
		return actors.Spec{}, err
	}
	c.keyed = &k
	return Perform(topology, c), nil
}

// processKeyed applies the results of calls in the order of their offsets, and stops at one that waits for a retry.
func (t *task) processKeyed(r *run) {
	l, store := t.lanes[0], t.machine.Stores()[keyedStore]
	t.calls.extend(l.waiting(), t.route)
	stored := func(key []byte) []byte {
		if row, exists := store.Get(key); exists {
			return nonNil(row.Value)
		}
		return nil
	}
	if first := t.calls.plan(r.mono, stored); len(first) > 0 {
		t.keyed.Handle(first)
	}
	for _, c := range t.calls.waiting {
		if c.status == handled {
			t.judge(c)
		}
	}
	for !t.full() {
		c := t.calls.take()
		if c == nil {
			break
		}
		t.applyCall(r, c)
	}
}

// route settles a call whose record is not for an actor of this task. Producers disagree about the partition of a key,
// and an actor must not have state in two, so such a record is passed on to the partition that Murmur2 gives.
func (t *task) route(c *Call) {
	in := &c.Input
	if home := client.PartitionOf(in.Key, t.homes()); in.Key != nil && home != t.id.partition {
		c.forward = &streams.Output{
			Topic: in.Topic, Timestamp: in.Timestamp, Key: in.Key, Value: in.Value, Headers: in.Headers,
			Partitioned: true, Partition: home,
		}
	}
}

// judge decides what follows from the result of a call.
func (t *task) judge(c *Call) {
	c.judge(t.keyed.Retry)
	if c.status == failing {
		failure := c.failure()
		failure.RetryIn = t.keyed.Retry.Delay(c.Deliveries)
		t.keyed.OnFailure(failure)
	}
}

func (t *task) applyCall(r *run, c *Call) {
	in, store := t.lanes[0].take(), t.machine.Stores()[keyedStore]
	if t.steps == 0 {
		t.calls.first = new(*c)
	}
	t.steps++
	t.bytes += weigh(in.Key, in.Value, in.Headers)
	out, pending := c.Output, store.Pending()
	switch {
	case c.status == exhausted:
		failure := c.failure()
		failure.DeadLettered = true
		t.letters = append(t.letters, failure)
		letter := client.DeadLetterOf(failure, t.keyed.Group, !c.oversized)
		o := inputOf(t.keyed.DeadLetterTopic, 0, &letter)
		out = []streams.Output{{
			Topic: o.Topic, Timestamp: r.now.UnixMilli(), Key: o.Key, Value: o.Value, Headers: o.Headers,
			PartitionBy: o.Key,
		}}
	case !c.changed:
	case c.State == nil:
		store.Delete(in.Key, r.now.UnixMilli())
	default:
		store.Set(in.Key, c.State, r.now.UnixMilli())
	}
	if store.Pending() > pending {
		t.changedKeys = append(t.changedKeys, in.Key)
	}
	_ = t.keep(out, nil)
}

// keyedChanges is changesOf without sorting and copying.
func (t *task) keyedChanges(now time.Time) []protocol.Record {
	changes, store := make([]protocol.Record, len(t.changedKeys)), t.machine.Stores()[keyedStore]
	for i, key := range t.changedKeys {
		changes[i] = protocol.Record{Timestamp: now.UnixMilli(), Key: key}
		if row, exists := store.Get(key); exists {
			changes[i].Value = nonNil(row.Value)
		}
	}
	if len(changes) > 0 {
		t.markOrigin(&changes[len(changes)-1])
	}
	return changes
}

// nonNil keeps an empty state from being taken for none.
func nonNil(state []byte) []byte {
	if state == nil {
		return []byte{}
	}
	return state
}

// keyedRejected looks for the record whose state or output the broker has rejected, by halving the transactions, and
// fails its call. It reports false if the task must fail instead, because not even a dead letter can be written.
func (t *task) keyedRejected(now time.Duration, f protocol.Fault, steps int, only *Call) bool {
	t.most, t.rest = max(1, steps/2), 0
	switch {
	case steps > 1:
		return true
	case steps == 0 || only == nil || only.oversized:
		return false
	case only.status == exhausted && f.Code != protocol.MessageTooLarge:
		return false
	case only.status == exhausted:
		only.oversized = true
		only.Failure.Cause = fmt.Errorf("%w (too large to copy into its dead letter)", only.Failure.Cause)
	default:
		cause := fmt.Errorf("the broker rejected the actor's state or output: %w", client.ErrorOf(f))
		only.Finish(Result{Failure: client.Outcome{Blame: client.BlameFailed, Cause: cause}})
		t.judge(only)
	}
	t.calls.waiting = []*Call{only}
	t.rest = t.calls.schedule(now, t.keyed.Retry)
	return true
}
