package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestARouterPassesOnWhatIsForHereAndRefusesTheRest: a refusal must say that nothing was done, and give back what the command borrowed.
func TestARouterPassesOnWhatIsForHereAndRefusesTheRest(t *testing.T) {
	w := newWorld(t)
	here, elsewhere := protocol.TopicPartition{Topic: topicNumber(1)}, protocol.TopicPartition{Topic: topicNumber(1), Partition: 1}
	h := w.led(here, diskConfig())
	router, err := w.system.Spawn(NewRouter(w.table))
	if err != nil {
		t.Fatal(err)
	}
	for tp, want := range map[protocol.TopicPartition]protocol.Code{here: protocol.None, elsewhere: protocol.NotLeaderOrFollower} {
		m, once := w.message(h, batchOf(producing{})), &releases{}
		m.Partition, m.Release = tp, once
		if got := ask[*protocol.Produced](w, router, m); got.Code != want {
			t.Errorf("producing to %v: %s", tp, got.Code.Name())
		}
		testkit.Until(t, "the buffer is given back", func() bool { return once.n.Load() == 1 })
		if got := ask[*protocol.ProducersDescribed](w, router, &protocol.DescribeProducers{Partition: tp}); got.Code != want {
			t.Errorf("the producers of %v: %s", tp, got.Code.Name())
		}
		ask[*protocol.RecordsReady](w, router, &protocol.AwaitRecords{Partition: tp, Deadline: w.env.Clock.Mono() + time.Hour})
		if got := ask[*protocol.RecordsDeleted](w, router, &protocol.DeleteRecords{Partition: tp, Before: -1}); got.Code != want {
			t.Errorf("deleting records of %v: %s", tp, got.Code.Name())
		}
	}
	if got := ask[*protocol.GroupDescribed](w, router, &protocol.DescribeGroup{}); got.Code != protocol.NotCoordinator {
		t.Errorf("what is for no partition: %s", got.Code.Name())
	}
}
