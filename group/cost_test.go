package group_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// allocated is how many bytes f takes, whether it keeps them or not.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Every record has the name of its group: four bytes of a request are not to cost 32 KB each time that they are repeated.
func TestAPartitionThatIsNamedOftenHasOneRecord(t *testing.T) {
	w := newWorld(t)
	tp := w.topic("t", 1)[0].Partition
	id, queue := strings.Repeat("g", 32_000), strings.Repeat("q", 32_000)
	w.commit(id, at("t", 0, 1))
	remove, alter := &protocol.DeleteOffsets{GroupID: id}, &protocol.AlterShares{GroupID: queue}
	for i := range int64(1000) {
		remove.Offsets = append(remove.Offsets, protocol.WantedOffset{Topic: "t"})
		alter.Starts = append(alter.Starts, protocol.ShareStart{Partition: tp, Offset: i})
	}
	groups, queues := w.coordinator(id), w.coordinator(queue)
	if n := allocated(func() { ask[*protocol.OffsetsDeleted](w, groups, remove) }); n > 16<<20 {
		t.Errorf("deleting an offset took %d MiB", n>>20)
	}
	w.expect(id, "t", 0, -1)
	if n := allocated(func() { ask[*protocol.SharesAltered](w, queues, alter) }); n > 16<<20 {
		t.Errorf("moving a share group took %d MiB", n>>20)
	}
	if got := ask[*protocol.SharesDescribed](w, queues, &protocol.DescribeShares{GroupID: queue}); len(got.States) != 1 || got.States[0].Start != 999 {
		t.Errorf("not where it was moved last: %+v", got)
	}
}
