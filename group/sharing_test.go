package group

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// TestAFetchIsAnsweredOnce has the actor end while a fetch that is over still stands among those who wait, as it does for as long as the group rests. What the
// fetch is owed comes to nothing then, which answers it.
func TestAFetchIsAnsweredOnce(t *testing.T) {
	s := newSharing(&sharesPlace{}, actors.PID{}, &sharedHere{})
	f := &shareFetching{ShareFetch: &protocol.ShareFetch{}, places: map[protocol.TopicPartition]int{}, over: true, owed: 1}
	p := &sharePart{debts: []shareDebt{{1, f}}}
	s.parts[p.tp], s.waiting = p, []*shareFetching{f}
	h := actortest.New(t, s)
	s.Failed(h.Context(), nil)
	if got := h.Effects(); len(got) != 1 {
		t.Errorf("%d answers: %v", len(got), got)
	}
}

// A client chooses how long a fetch may wait, and ends it with the next: the timers would hold any number of them for weeks.
func TestAFetchThatIsOverLeavesNoTimer(t *testing.T) {
	s, at := newSharing(&sharesPlace{}, actors.PID{}, &sharedHere{}), &shareSession{}
	at.Take(&protocol.ShareFetch{})
	s.sessions["m"] = at
	h, timers := actortest.New(t, s), 0
	for epoch := range int32(10) {
		s.fetch(h.Context(), &protocol.ShareFetch{MemberID: "m", Epoch: 1 + epoch, MaxRecords: 1, Deadline: 1 << 60})
		s.settle(h.Context())
	}
	for _, e := range h.Effects() {
		switch e.(type) {
		case actortest.TimerSet:
			timers++
		case actortest.TimerCancelled:
			timers--
		}
	}
	if timers != 1 {
		t.Errorf("%d timers for one fetch that waits", timers)
	}
}
