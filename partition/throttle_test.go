package partition

import (
	"math"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Who is behind waits for a rate if a topic names its leader, or itself and its node takes no more; who is in sync never does (KIP-73).
func TestFollowersThatAreNamedWaitForTheRate(t *testing.T) {
	w := newWorld(t)
	var rate atomic.Int64
	feeder, err := w.system.Spawn(feederOf(w, rate.Load))
	if err != nil {
		t.Fatal(err)
	}
	named := diskConfig()
	named.LeaderThrottled, named.FollowerThrottled = "0:1,1:1", "0:2,1:2"
	behind, near := w.led(tp0, named), w.led(tp1, named)
	w.appended(behind, producing{value: "a"}, 0)
	w.appended(near, producing{value: "b"}, 0)
	epoch := near.View().LeaderEpoch
	pull := func(throttled bool, at ...protocol.PullPosition) []protocol.PulledPartition {
		m := &protocol.PullRecords{Node: 2, Full: len(at) > 0, Partitions: at, MaxBytes: 1000, Throttled: throttled, Deadline: w.env.Clock.Mono() + patience}
		return ask[*protocol.RecordsPulled](w, feeder, m).Partitions
	}
	all := []protocol.PullPosition{
		{Partition: tp0, LeaderEpoch: epoch, LastEpoch: protocol.NoLeaderEpoch}, {Partition: tp1, LeaderEpoch: epoch, LastEpoch: epoch, End: 1},
	}
	for _, throttled := range []bool{false, true} {
		if out := pull(throttled, all...); len(out) != 1 || out[0].Partition != tp1 {
			t.Fatalf("at a rate of %d, or with none left on the other side: %+v, want news of %v alone", rate.Load(), out, tp1)
		}
		rate.Store(math.MaxInt64)
	}
	if out := pull(false); len(out) != 1 || out[0].Partition != tp0 || len(out[0].Batches) == 0 {
		t.Errorf("without a rate: %+v, want what is missing in %v", out, tp0)
	}
}
