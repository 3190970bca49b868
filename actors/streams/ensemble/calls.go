package ensemble

import (
	"bytes"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// Call is one record for the handler of a Keyed application.
type Call struct {
	Input      streams.Input
	Deliveries int    // including this one
	Before     []byte // the state of the key; nil if it has none
	Result

	status    callStatus
	next      *Call           // of the same key, in the present plan
	failures  int             // that count towards the limit of deliveries
	retryAt   time.Duration   // 0 until the run in which it failed has ended
	forward   *streams.Output // its result, if the key belongs to another partition
	changed   bool            // State differs from Before
	oversized bool            // its full dead letter was rejected
}

// Result is what a handler made of a call. If Failure has a Cause, the rest is ignored.
type Result struct {
	State   []byte // nil deletes
	Output  []streams.Output
	Failure client.Outcome
}

type callStatus uint8

const (
	unhandled callStatus = iota
	handled              // and not yet judged
	succeeded
	failing   // until retryAt
	exhausted // to be dead-lettered
)

// Finish takes the result, and returns the next call of the key, or nil.
func (c *Call) Finish(r Result) *Call {
	c.Result, c.status = r, handled
	c.changed = (r.State == nil) != (c.Before == nil) || !bytes.Equal(r.State, c.Before)
	if r.Failure.Cause != nil || c.next == nil {
		return nil
	}
	c.next.Before = r.State
	return c.next
}

func (c *Call) judge(policy client.RetryPolicy) {
	if c.Failure.Cause == nil {
		c.status = succeeded
		return
	}
	if c.Failure.Blame >= client.BlameFailed {
		c.failures++
	}
	c.status, c.retryAt = failing, 0
	if policy.Exhausted(c.Failure.Blame, c.failures) {
		c.status = exhausted
	}
}

func (c *Call) failure() client.HandlerFailure {
	in := &c.Input
	r := protocol.Record{Offset: in.Offset, Timestamp: in.Timestamp, Key: in.Key, Value: in.Value}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, protocol.RecordHeader(h))
	}
	return client.HandlerFailure{
		Topic: in.Topic, Partition: in.Partition, Record: r, Deliveries: c.Deliveries, Cause: c.Failure.Cause,
	}
}

// calls has a call for each of the first records that wait in a lane. A result depends only on the state of its key,
// so it stays valid until the store goes back to its last commit.
//
// Invariant: a call has a result only if all earlier ones of its key have succeeded or are exhausted.
type calls struct {
	waiting []*Call
	first   *Call  // a copy of the first in the next transaction
	memory  []Call // reused while none waits
}

// extend adds calls for new records, up to runRecords in all.
func (w *calls) extend(records []streams.Input, prepare func(*Call)) {
	records = records[len(w.waiting):min(len(records), runRecords)]
	if len(w.waiting) > 0 || cap(w.memory) < len(records) {
		w.memory = make([]Call, len(records))
	}
	clear(w.memory)
	w.memory = w.memory[:len(records)]
	for i := range w.memory {
		c := &w.memory[i]
		c.Input, c.Deliveries = records[i], 1
		prepare(c)
		w.waiting = append(w.waiting, c)
	}
}

// plan links the calls that are due by key, and returns the first of each key. It plans nothing unless the oldest call
// is due, because no result can be committed before that one's.
func (w *calls) plan(now time.Duration, stored func(key []byte) []byte) (first []*Call) {
	if len(w.waiting) == 0 || !w.waiting[0].due(now) {
		return nil
	}
	latest := make(map[string]*Call, len(w.waiting)) // by key, apart from exhausted calls
	for _, c := range w.waiting {
		previous := latest[string(c.Input.Key)]
		if c.status == exhausted || previous != nil && previous.status == failing {
			continue
		}
		if c.Input.Key != nil {
			latest[string(c.Input.Key)] = c
		}
		if !c.due(now) {
			continue
		}
		if c.status == failing {
			c.Deliveries++
		}
		c.status, c.next = unhandled, nil
		switch {
		case c.Input.Key == nil:
			c.Finish(Result{Failure: client.Outcome{Blame: client.BlameRejected, Cause: errNoKey}})
		case c.forward != nil:
			c.Finish(Result{Output: []streams.Output{*c.forward}})
		case previous == nil:
			c.Before = stored(c.Input.Key)
			first = append(first, c)
		case previous.status == succeeded:
			c.Before = previous.State
			first = append(first, c)
		default:
			previous.next = c
		}
	}
	return first
}

func (c *Call) due(now time.Duration) bool {
	return c.status == unhandled || c.status == failing && c.retryAt <= now
}

// take removes the oldest call, if it is to be applied.
func (w *calls) take() *Call {
	if len(w.waiting) == 0 || w.waiting[0].status != succeeded && w.waiting[0].status != exhausted {
		return nil
	}
	c := w.waiting[0]
	w.waiting[0], w.waiting = nil, w.waiting[1:]
	return c
}

// schedule starts the backoff of new failures, and returns the time before which nothing can be done.
func (w *calls) schedule(now time.Duration, policy client.RetryPolicy) time.Duration {
	for _, c := range w.waiting {
		if c.status == failing && c.retryAt == 0 {
			c.retryAt = now + policy.Delay(c.Deliveries)
		}
	}
	if len(w.waiting) > 0 && w.waiting[0].status == failing {
		return w.waiting[0].retryAt
	}
	return 0
}
