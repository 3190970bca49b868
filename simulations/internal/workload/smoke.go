package workload

import (
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// Smoke is the application of the simulator (tally) and more, for real processes: the least, the most and the sum of each key, and tables that are joined by their key
// and by a foreign one. Its inputs have the values of EventOf. Source: what Kafka's SmokeTestClient does.
func Smoke(left, right string, epoch time.Time) *streams.Builder {
	t := tally(left, right, epoch, 150*time.Millisecond, func() bool { return false })
	tellTable := func(kind check.ResultKind, table *streams.Table[int64, [2]int64]) {
		tell(streams.Updates(table), func(key int64, v [2]int64) check.Result { return check.Result{Kind: kind, Key: key, A: v[0], B: v[1]} })
	}

	amounts := streams.GroupByKey(streams.MapValues(t.lefts, check.AmountOf))
	alone := func(n int64) [2]int64 { return [2]int64{n} }
	tellTable(check.Least, streams.MapTable(streams.Reduce(amounts, "least", func(a, b int64) int64 { return min(a, b) }), alone))
	tellTable(check.Most, streams.MapTable(streams.Reduce(amounts, "most", func(a, b int64) int64 { return max(a, b) }), alone))
	tellTable(check.Summed, streams.MapTable(streams.Aggregate(amounts, "sums", func(sum, n int64) int64 { return sum + n }), alone))

	others := streams.Count(streams.GroupByKey(t.rights), "others")
	tellTable(check.Met, streams.OuterJoinTables(t.counts, others, func(l, r *int64) [2]int64 { return [2]int64{orZero(l), orZero(r)} }))
	tellTable(check.Referred, streams.LeftJoinForeign(streams.ToTable(t.lefts, "last"), others, "referred",
		func(_, id int64) (int64, bool) { return check.ReferenceOf(id), true }, func(id int64, n *int64) [2]int64 { return [2]int64{id, orZero(n)} }))
	return t.Builder
}

func orZero(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}

// SmokeCheck is the checker of Smoke, before any event.
func SmokeCheck() check.Streams {
	s := tallyCheck()
	s.Tables = true
	return s
}
