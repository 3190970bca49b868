package streams

import (
	"fmt"
	"testing"
	"time"
)

// noted adds to a set in place, as one does with maps and with messages of Protobuf.
func noted(set map[string]bool, v string) map[string]bool {
	if set == nil {
		set = map[string]bool{}
	}
	set[v] = true
	return set
}

// bySize counts the sets that have so many members.
func bySize[K any](t *Table[K, map[string]bool]) *Table[int, int64] {
	return CountTable(GroupTable(t, func(_ K, set map[string]bool) (int, int) { return len(set), 0 }), "sizes")
}

func TestAResultMayBeChangedInPlace(t *testing.T) {
	merged := func(a, _ map[string]bool) map[string]bool { return a }
	in := func(w Windows) func(*Stream[string, string]) *Table[int, int64] {
		return func(s *Stream[string, string]) *Table[int, int64] {
			return bySize(AggregateSessions(In(GroupByKey(s), w), "sets", noted, merged))
		}
	}
	for name, sizes := range map[string]func(*Stream[string, string]) *Table[int, int64]{
		"by key": func(s *Stream[string, string]) *Table[int, int64] {
			return bySize(Aggregate(GroupByKey(s), "sets", noted))
		},
		"tumbling": in(Tumbling(time.Minute)),
		"sliding":  in(Sliding(time.Minute)),
		"session":  in(Session(time.Minute)),
		"of a table": func(s *Stream[string, string]) *Table[int, int64] {
			rows := GroupTable(ToTable(s, "rows"), func(k, v string) (string, string) { return k, v })
			return bySize(AggregateTable(rows, "sets", noted, func(set map[string]bool, _ string) map[string]bool { return set }))
		},
	} {
		b := NewBuilder("app")
		table := sizes(From(b, words))
		d := onePartition(b)
		PipeRecord(d, words, Record[string, string]{Key: "k", Value: "a", Timestamp: 1})
		PipeRecord(d, words, Record[string, string]{Key: "k", Value: "b", Timestamp: 2})
		ones, _ := Get(d, table, 1)
		twos, _ := Get(d, table, 2)
		if want := map[bool]string{false: "0 1", true: "1 1"}[name == "sliding"]; fmt.Sprint(ones, twos) != want { // one begins behind a
			t.Errorf("%s: the sets of one and of two are %d and %d, not %s", name, ones, twos, want)
		}
	}
}
