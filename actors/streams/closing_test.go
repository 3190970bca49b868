package streams

import (
	"fmt"
	"testing"
	"time"
)

func TestJoinedWindowsCloseWhenThoseOfBothTablesHave(t *testing.T) {
	b, w := NewBuilder("app"), Tumbling(10*time.Millisecond)
	strict, patient := Count(In(GroupByKey(From(b, lefts)), w), "strict"), Count(In(GroupByKey(From(b, rights)), w.Grace(20*time.Millisecond)), "patient")
	both := OuterJoinTables(strict, patient, func(_, n *int64) string { return fmt.Sprint(*n) })
	To(SelectKey(Updates(UntilWindowCloses(both, "final")), func(w Windowed[string], _ string) string { return fmt.Sprint(w.Start) }), results)
	d := onePartition(b)
	for _, at := range []int64{1, 15, 2, 30} { // 2 is late, and in time for its table
		PipeRecord(d, rights, Record[string, string]{Key: "k", Timestamp: at})
	}
	expect(t, texts(d, results), "0=2")
}
