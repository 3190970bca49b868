package delivery

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// queue is a share-partition with a clock, and a log that has a batch for each record.
type queue struct {
	*Partition
	t    *testing.T
	c    *Config
	now  time.Duration
	keys []uint64 // by offset; 0 is none

	batch int64 // records per batch; 0: each read is one batch
}

func newQueue(t *testing.T, c *Config, keys ...uint64) *queue {
	return &queue{Partition: New(c, 0, &protocol.ShareState{}), t: t, c: c, keys: keys}
}

// fetch does what the actor does for a member.
func (q *queue) fetch(member string, records int64) []protocol.ShareAcquired {
	return q.acquire(member, Wanted{Records: records, Exact: true})
}

func (q *queue) acquire(member string, want Wanted) []protocol.ShareAcquired {
	for end := int64(len(q.keys)); ; {
		l, ok := q.Next(q.c, end)
		holds, last := q.Holds(member, q.now)
		if !ok || l.From >= end || last || holds && q.LastDeliveryNext(q.c) {
			return nil
		}
		part := &Part{From: l.From, Next: min(l.From+q.c.LocksMax, end)}
		part.Batches = []Batch{{First: l.From, Last: part.Next - 1}}
		if q.batch > 0 {
			part.Batches = nil
			for at := l.From - l.From%q.batch; at < part.Next; at += q.batch {
				part.Batches = append(part.Batches, Batch{First: at, Last: min(at+q.batch, end) - 1})
			}
			part.Next = part.Batches[len(part.Batches)-1].Last + 1
		}
		if l.Keys == 0 {
			if got := q.Acquire(q.c, q.now, member, part, want); len(got) > 0 {
				return got
			}
			continue
		}
		for at := part.From; at < part.Next; at++ {
			if q.keys[at] != 0 {
				part.Keys = append(part.Keys, Key{at, q.keys[at]})
			}
		}
		q.Learn(q.c, part)
	}
}

func (q *queue) gives(member, want string) {
	q.t.Helper()
	if got := fmt.Sprint(q.fetch(member, 100)); got != want {
		q.t.Fatalf("%s is given %s, want %s; then %s", member, got, want, q.text())
	}
}

func (q *queue) say(member string, first int64, types ...protocol.AckType) {
	q.t.Helper()
	if _, code := q.Acknowledge(q.c, q.now, member, []protocol.Acknowledgement{{First: first, Last: first + int64(len(types)) - 1, Types: types}}); code != protocol.None {
		q.t.Fatalf("%s at %s", code.Name(), q.text())
	}
}

func (q *queue) is(want string) {
	q.t.Helper()
	if q.check(q.t); q.text() != want {
		q.t.Fatalf("it is %s, want %s", q.text(), want)
	}
}

func (q *queue) pass(d time.Duration) {
	q.now += d
	q.Expire(q.c, q.now)
}

// failOver has another leader go on with what is stored.
func (q *queue) failOver() {
	s := q.State()
	q.Partition = New(q.c, q.now, &s)
}

const accept, release, reject = protocol.AckAccept, protocol.AckRelease, protocol.AckReject

func TestWhatIsGivenUpWaitsForItsLetter(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 2, Lock: 10, DeadLetters: true}, 0, 0, 0, 0)
	q.gives("a", "[{0 3 1}]")
	q.say("a", 0, reject, accept, release, release)
	q.gives("a", "[{2 2 2}]")
	q.say("a", 2, release)
	q.gives("a", "[{3 3 2}]")
	q.is("0 [0-0 dead 1 x1] [1-1 done] [2-2 dead 2 x2] [3-3 a x2] 4")
	first := q.Dead()
	q.pass(10)
	q.failOver()
	q.Advance(6)
	q.is("0 [0-0 dead 1 x1] [1-1 done] [2-3 dead 2 x2] [4-5 done] 6")
	q.Buried(first, 2)
	q.is("2 [2-3 dead 2 x2] [4-5 done] 6")
	q.Buried(first, 9)
	q.is("3 [3-3 dead 2 x2] [4-5 done] 6")
	q.c.DeadLetters = false
	q.failOver()
	q.is("6 6")
}

func TestARecordRestsLongerEachTime(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 9, Lock: 100, Backoff: 10, BackoffMax: 35}, 0)
	q.gives("a", "[{0 0 1}]")
	for i, c := range []struct {
		back func()
		rest time.Duration
	}{
		{func() { q.say("a", 0, release) }, 10},
		{func() { q.pass(100) }, 20},
		{func() { q.Release(q.c, q.now, "a") }, 35},
		{q.failOver, 35},
	} {
		c.back()
		q.pass(c.rest - 1)
		q.gives("a", "[]")
		if q.Deadline() != q.now+1 {
			t.Fatalf("%d: the rest ends at %d, and it is %d", i, q.Deadline(), q.now)
		}
		q.pass(1)
		q.failOver() // a rest that is over does not begin again
		q.gives("a", fmt.Sprintf("[{0 0 %d}]", i+2))
	}
}

func TestARecordThatRestsStopsNoOthers(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 3, DeliveriesMax: 9, Lock: 100, Backoff: 10}, make([]uint64, 8)...)
	q.gives("a", "[{0 2 1}]")
	q.say("a", 0, release, accept, accept)
	q.gives("a", "[{3 4 1}]")
	q.gives("b", "[]")
	q.say("a", 3, accept, accept)
	q.gives("a", "[{5 6 1}]")
	q.is("0 [0-0 +1 at 10] [1-4 done] [5-6 a x1] 7")
}

func TestRenewalIsRefusedWhenDisabled(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 9, Lock: 10, NoRenewal: true}, 0, 0)
	q.gives("a", "[{0 1 1}]")
	acks := []protocol.Acknowledgement{{Last: 1, Types: []protocol.AckType{accept, protocol.AckRenew}}}
	if _, code := q.Acknowledge(q.c, q.now, "a", acks); code != protocol.InvalidRecordState {
		t.Errorf("got %s", code.Name())
	}
	q.is("0 [0-1 a x1] 2")
}

func TestInFlightBatchesAreForgottenBehindAStuckRecord(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 9, Lock: 10, Backoff: 10}, make([]uint64, 100)...)
	q.fetch("stuck", 1)
	for offset := range int64(99) {
		q.fetch("a", 1)
		q.say("a", 1+offset, accept)
	}
	if len(q.spans) > 2 {
		t.Errorf("%d in-flight batches for %s", len(q.spans), q.text())
	}
}
