package streams

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

type statistics struct {
	Sum, N int
	result int
	memo   map[int]int
}

var (
	samples   = Topic[string, int]{Name: "samples"}
	summaries = Topic[string, int]{Name: "summaries"}
)

// outcome returns the summaries of three samples, or why the task failed.
func outcome(b *Builder) (text string) {
	defer func() {
		if p := recover(); p != nil {
			text = fmt.Sprint(p)
		}
	}()
	d := NewDriver(b)
	for _, v := range []int{10, 20, 60} {
		Pipe(d, samples, fmt.Sprint(v), v)
	}
	var values []int
	for _, r := range Read(d, summaries) {
		values = append(values, r.Value)
	}
	return fmt.Sprint(values)
}

func summarize[K any](table *Table[K, *statistics]) {
	To(Map(Updates(table), func(_ K, s *statistics) (string, int) { return "", s.result }), summaries)
}

func TestAnOmittedFieldFailsOnlyAggregatesThatDependOnIt(t *testing.T) {
	const lost = "depend on data that their serde loses"
	clock := 0
	for _, c := range []struct {
		name, want string
		update     func(s *statistics, v int)
	}{
		{"derived", "[10 15 30]", func(s *statistics, _ int) { s.result = s.Sum / s.N }},
		{"set for one record", "[1 0 0]", func(s *statistics, v int) {
			if v == 10 {
				s.result = 1
			}
		}},
		{"cache", "[10 20 60]", func(s *statistics, v int) {
			s.memo[v] = v
			s.result = v
		}},
		{"not deterministic", "[10 20 60]", func(s *statistics, v int) {
			clock++
			s.Sum, s.result = clock, v
		}},
		{"accumulated", lost, func(s *statistics, v int) { s.result += v }},
		{"distinct count", lost, func(s *statistics, v int) {
			s.memo[v] = v
			s.N = len(s.memo)
		}},
	} {
		add := func(s *statistics, v int) *statistics {
			if s == nil {
				s = &statistics{}
			}
			if s.memo == nil {
				s.memo = map[int]int{}
			}
			s.Sum, s.N = s.Sum+v, s.N+1
			c.update(s, v)
			return s
		}
		all := func(string, int) string { return "all" }
		plain, windowed, table := newBuilder("plain"), newBuilder("windowed"), newBuilder("table")
		summarize(Aggregate(GroupBy(From(plain, samples), all), "s", add))
		summarize(Aggregate(In(GroupBy(From(windowed, samples), all), Tumbling(time.Hour)), "s", add))
		rows := GroupTable(TableFrom(table, samples, "rows"), func(_ string, v int) (string, int) { return "all", v })
		summarize(AggregateTable(rows, "s", add, add))
		for _, b := range []*Builder{plain, windowed, table} {
			if got := outcome(b); !strings.Contains(got, c.want) {
				t.Errorf("%s, %s: got %s, want %s", c.name, b.name, got, c.want)
			}
		}
	}
}

func TestKeysThatDifferOnlyInAnOmittedFieldFail(t *testing.T) {
	for want, key := range map[string]func(string, int) statistics{
		"[1 2 3]":        func(string, int) statistics { return statistics{N: 1, result: 7} },
		"different keys": func(_ string, v int) statistics { return statistics{N: 1, result: v} },
	} {
		b := newBuilder("app")
		counts := Updates(Count(GroupBy(From(b, samples), key), "n"))
		To(Map(counts, func(_ statistics, n int64) (string, int) { return "", int(n) }), summaries)
		if got := outcome(b); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
