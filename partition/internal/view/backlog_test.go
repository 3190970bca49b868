package view

import (
	"testing"
	"time"
)

func TestABacklogAdmitsAWaitingSenderThatOthersOvertake(t *testing.T) {
	var b Backlog
	const half = backlogBytesMax / 2
	b.Add(half)
	b.Add(half)
	ticket := b.Ticket()
	for i := range 2 {
		if b.Admits(ticket) {
			t.Fatalf("admitted after %d releases", i)
		}
		b.Release(half)
		b.Add(half)
	}
	if !b.Full() || !b.Admits(ticket) {
		t.Errorf("full: %v, admitted: %v", b.Full(), b.Admits(ticket))
	}
}

func TestABacklogStallsFromItsFirstObservationUntilARelease(t *testing.T) {
	var b Backlog
	b.Add(1)
	b.Add(backlogBytesMax)
	if got := b.Stalled(time.Minute); got != 0 {
		t.Errorf("stalled for %v at the first observation", got)
	}
	if got := b.Stalled(time.Minute + time.Second); got != time.Second {
		t.Errorf("stalled for %v", got)
	}
	b.Release(1)
	if got := b.Stalled(time.Hour); got != 0 {
		t.Errorf("stalled for %v after a release", got)
	}
}
