package streams

import "time"

// Patience bounds the wait for an input that may have records. Runtimes wait longer for records that they know of.
const Patience = time.Second

// Turn finds the next record of a task that reads several partitions: of those that are there the one with the lowest timestamp, and if a partition should have more and
// nothing has come of it yet, that is waited for. So joins see records as they happened, as far as that is known. A Turn is for one record. Source: PartitionGroup, KIP-695.
type Turn struct {
	// Task is needed to order by the timestamps that extractors return.
	Task    *Task
	next    *Input
	awaited bool
}

// Offer shows what waits of one partition, and whether that should have more. It reports whether its first record is the next of all that were shown so far.
func (t *Turn) Offer(waiting []Input, more bool) bool {
	if len(waiting) == 0 {
		t.awaited = t.awaited || more
		return false
	}
	in := &waiting[0]
	if t.next != nil {
		at, first := t.Task.eventTime(in), t.Task.eventTime(t.next)
		if at > first || at == first && in.Topic >= t.next.Topic {
			return false
		}
	}
	t.next = in
	return true
}

// Come reports whether there is a record, and it is to be processed now. since is where the task keeps since when it waits; zero: not at all.
func (t *Turn) Come(now time.Time, since *time.Time) bool {
	switch {
	case t.next == nil:
		return false
	case !t.awaited:
		*since = time.Time{}
		return true
	case since.IsZero():
		*since = now
	}
	return now.Sub(*since) >= Patience
}
