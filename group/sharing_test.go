package group

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/capacity/shared"
	"github.com/troupe-broker/troupe/group/internal/delivery"
)

func emptyPlace() *sharesPlace {
	return &sharesPlace{sessions: &shared.Account{}, partitions: &shared.Account{}}
}

// TestAFetchIsAnsweredOnce has the actor end while a fetch that is over still stands among those who wait, as it does for as long as the group rests. What the
// fetch is owed comes to nothing then, which answers it.
func TestAFetchIsAnsweredOnce(t *testing.T) {
	s := newSharing(emptyPlace(), actors.PID{}, &sharedHere{})
	f := &shareFetching{ShareFetch: &protocol.ShareFetch{}, places: map[protocol.TopicPartition]int{}, over: true, owed: 1}
	p := &sharePart{debts: []shareDebt{{1, f}}}
	s.parts[p.tp], s.waiting = p, []*shareFetching{f}
	h := actortest.New(t, s)
	s.Failed(h.Context(), nil)
	if got := h.Effects(); len(got) != 1 {
		t.Errorf("%d answers: %v", len(got), got)
	}
}

// Every share-partition brings several messages when it is opened, so a pass over all for each was half a minute for 20,000.
func TestAMessageTakesNoPassOverAllSharePartitions(t *testing.T) {
	s := newSharing(emptyPlace(), actors.PID{}, &sharedHere{})
	s.sessions["m"] = &shareSession{}
	for n := range int32(50_000) {
		tp := protocol.TopicPartition{Partition: n}
		s.parts[tp] = &sharePart{tp: tp, under: true, machine: delivery.New(&s.config, 0, &protocol.ShareState{})}
	}
	h := actortest.New(t, s)
	testkit.LimitCPU(t, "a message for each partition", 10*time.Second, func() {
		for _, p := range s.parts {
			s.ready(1)
			s.changed(p)
			s.settle(h.Context())
		}
	})
}

// 2,000 sessions could each name all partitions, for five bytes each.
func TestThePartitionsOfShareSessionsAreBounded(t *testing.T) {
	s, at := newSharing(emptyPlace(), actors.PID{}, &sharedHere{}), &shareSession{}
	at.Take(&protocol.ShareFetch{})
	s.sessions["m"] = at
	s.place.sessions.Add(s.user, 1)
	const others = sharePartitionsMax - 1
	s.place.partitions.Add(s.user, others)
	ctx := actortest.New(t, s).Context()
	for i, want := range []protocol.Code{protocol.None, protocol.None, protocol.ShareSessionLimitReached} {
		m := &protocol.ShareFetch{MemberID: "m", Epoch: int32(1 + i), Partitions: []protocol.TopicPartition{{Partition: int32(i / 2)}}}
		if _, code := s.session(ctx, m); code != want {
			t.Errorf("request %d: %s", i, code.Name())
		}
	}
	if s.settle(ctx); len(s.sessions) > 0 || s.place.partitions.Total() != others {
		t.Errorf("%d sessions are left, and %d partitions", len(s.sessions), s.place.partitions.Total()-others)
	}
}

// A client chooses how long a fetch may wait, and ends it with the next: the timers would hold any number of them for weeks.
func TestAFetchThatIsOverLeavesNoTimer(t *testing.T) {
	s, at := newSharing(emptyPlace(), actors.PID{}, &sharedHere{}), &shareSession{}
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
