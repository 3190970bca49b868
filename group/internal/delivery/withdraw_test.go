package delivery

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestAWithdrawnLastDeliveryIsRepeatedWithoutAnotherBackoff(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 2, Lock: 10, Backoff: 3, BackoffMax: 3}, 0)
	q.gives("a", "[{0 0 1}]")
	q.say("a", 0, protocol.AckRelease)
	q.pass(3)
	q.Withdraw(q.c, "a", q.fetch("a", 1), q.now+q.c.Lock)
	stored := q.State()
	q.Partition = New(q.c, q.now, &stored)
	q.gives("b", "[{0 0 2}]")
}

func TestWithdrawLeavesLaterAcquisitionsAlone(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 5, Lock: 10}, 0, 0, 0, 0)
	rows := q.fetch("a", 4)
	q.say("a", 0, protocol.AckAccept, protocol.AckRelease)
	q.gives("a", "[{1 1 2}]")
	q.say("a", 2, protocol.AckRelease)
	q.gives("b", "[{2 2 2}]")
	q.Withdraw(q.c, "a", rows, q.c.Lock)
	if got, want := q.text(), "1 [1-1 a x2] [2-2 b x2] [3-3 +0] 4"; got != want {
		t.Errorf("the state is %s, want %s", got, want)
	}
}
