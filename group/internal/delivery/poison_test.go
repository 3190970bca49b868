package delivery

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// TestPoisonRecordTakesNoGoodOne has members fail with everything they hold whenever they hold a poison record. They
// fetch several times before they process anything, and the leader changes at any moment.
func TestPoisonRecordTakesNoGoodOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &Config{LocksMax: 12, Lock: 10, DeadLetters: true, KeyOrder: rapid.Bool().Draw(t, "key order")}
		c.DeliveriesMax = rapid.Int16Range(2, 10).Draw(t, "limit")
		keys := rapid.SliceOfN(rapid.Uint64Range(0, 5), 1, 30).Draw(t, "keys")
		poison := rapid.SliceOfN(rapid.Int64Range(0, int64(len(keys))-1), 1, 4).Draw(t, "poison")
		isPoison := func(offset int64) bool { return slices.Contains(poison, offset) }
		q, held := newQueue(nil, c, keys...), map[string][]int64{}
		q.batch = rapid.Int64Range(1, 12).Draw(t, "records per batch")
		fetch := func(member string, want Wanted) {
			for _, row := range q.acquire(member, want) {
				for offset := row.First; offset <= row.Last; offset++ {
					held[member] = append(held[member], offset)
				}
			}
		}
		process := func(member string, failure int) {
			kind := accept
			if slices.ContainsFunc(held[member], isPoison) {
				kind = release
			}
			switch {
			case kind == release && failure == 0:
				q.Release(c, q.now, member)
			case kind == release && failure == 1:
				for _, other := range []string{"a", "b", "c"} {
					if other != member {
						q.now++
						q.acknowledgeEach(other, held[other], protocol.AckRenew)
					}
				}
				q.pass(c.Lock - 2)
				q.Release(c, q.now, member) // its newest lock may outlast the others
			default:
				q.acknowledgeEach(member, held[member], kind)
			}
			delete(held, member)
		}
		failOvers := int16(0)
		for step := 0; q.Start() < int64(len(keys)); step++ {
			member := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "member")
			want := Wanted{Records: rapid.Int64Range(1, 20).Draw(t, "records"), Exact: rapid.Bool().Draw(t, "exact")}
			want.Batch = rapid.Int64Range(0, 20).Draw(t, "batch size")
			switch what := rapid.IntRange(0, 9).Draw(t, "what"); {
			case step > 5000:
				t.Fatalf("no progress: %s", q.text())
			case step > 100:
				for _, member := range []string{"a", "b", "c"} {
					fetch(member, want)
					process(member, 2)
				}
			case what < 5:
				fetch(member, want)
			case what < 9:
				process(member, what-5)
			case failOvers < c.DeliveriesMax-1: // more would use up the deliveries without any poison record
				failOvers++
				q.failOver()
				clear(held)
			}
			for _, r := range q.Dead() {
				for offset := r.First; offset <= r.Last; offset++ {
					if !isPoison(offset) || r.Count < c.DeliveriesMax || r.Count > c.DeliveriesMax+failOvers {
						t.Fatalf("offset %d is dead: %s", offset, q.text())
					}
				}
			}
			q.Buried(q.Dead(), int64(len(keys)))
			q.check(t)
		}
	})
}

func (q *queue) acknowledgeEach(member string, offsets []int64, kind protocol.AckType) {
	for _, offset := range offsets {
		ack := protocol.Acknowledgement{First: offset, Last: offset, Types: []protocol.AckType{kind}}
		_, _ = q.Acknowledge(q.c, q.now, member, []protocol.Acknowledgement{ack}) // the lock may have expired
	}
}

func TestRedeliveriesShrink(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 100, DeliveriesMax: 7, Lock: 10}, make([]uint64, 20)...)
	for _, want := range []string{"0 19 1", "0 19 2", "0 19 3", "0 19 4", "0 9 5", "0 4 6", "0 0 7", "1 1 7"} {
		q.gives("a", "[{"+want+"}]")
		q.Release(q.c, q.now, "a")
	}
}

func TestLoweringTheLimitDiscardsNothingThatSharedItsDelivery(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 100, DeliveriesMax: 9, Lock: 10, DeadLetters: true}, 0, 0)
	q.gives("a", "[{0 1 1}]")
	q.pass(10)
	q.gives("a", "[{0 1 2}]")
	q.c.DeliveriesMax = 2
	q.pass(10)
	q.gives("a", "[{0 0 3}]")
	q.pass(10)
	q.is("0 [0-0 dead 2 x3] [1-1 +2] 2")
}

func TestLeaderChangesRepeatALastDeliveryButNotForEver(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 100, DeliveriesMax: 2, Lock: 10, DeadLetters: true}, 0)
	for _, want := range []string{"[{0 0 1}]", "[{0 0 2}]", "[{0 0 3}]", "[]"} {
		q.gives("a", want)
		q.failOver()
	}
	q.is("0 [0-0 dead 2 x3] 1")
}

func TestNoDiscardKeepsARecordWhateverEndsItsDeliveries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &Config{LocksMax: 12, Lock: 10, DeliveriesMax: rapid.Int16Range(2, 10).Draw(t, "limit")}
		ordinary := rapid.Int16Range(0, c.DeliveriesMax-1).Draw(t, "ordinary deliveries")
		q := newQueue(nil, c, 1)
		var count int16
		for i := range 3 * c.DeliveriesMax {
			got := q.acquire("a", Wanted{Records: 1, NoDiscard: i >= ordinary})
			if len(got) != 1 || got[0].Count < count {
				t.Fatalf("delivery %d is %+v, after the count %d", i+1, got, count)
			}
			count = got[0].Count
			switch rapid.IntRange(0, 2).Draw(t, "failure") {
			case 0:
				q.Release(c, q.now, "a")
			case 1:
				q.pass(c.Lock)
			default:
				q.failOver()
			}
		}
	})
}
