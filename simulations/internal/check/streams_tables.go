package check

import (
	"fmt"
	"maps"
	"slices"
)

// This file is about what an application with Streams.Tables tells besides: aggregates of the left events, and joins of tables.
//
// Aggregates follow from the order of the left events, as counts do. What a join tells on its way depends on how its two sides come in turn, which nobody tells;
// so each result has to be one that some such order gives, and the last one that of the whole input.

// The kinds.
const (
	Least    ResultKind = "least"    // of the amounts of the key so far, A
	Most     ResultKind = "most"     // likewise
	Summed   ResultKind = "summed"   // likewise
	Met      ResultKind = "met"      // the key has had A left events and B right ones
	Referred ResultKind = "referred" // the last left event of the key is A, and the key that it refers to has had B right ones
)

// AmountOf is what a left event adds to the aggregates of its key.
func AmountOf(id int64) int64 { return 1 + id*7919%1009 }

// ReferenceOf is the foreign key of a left event.
func ReferenceOf(id int64) int64 { return id % 8 }

// aggregates are those after each event of a task.
func aggregates(events []Event) (out []Result) {
	least, most, sum := map[int64]int64{}, map[int64]int64{}, map[int64]int64{}
	for _, e := range events {
		n := AmountOf(e.ID)
		if was, ok := least[e.Key]; !ok || n < was {
			least[e.Key] = n
		}
		most[e.Key], sum[e.Key] = max(most[e.Key], n), sum[e.Key]+n
		out = append(out, Result{Least, e.Key, least[e.Key], 0}, Result{Most, e.Key, most[e.Key], 0}, Result{Summed, e.Key, sum[e.Key], 0})
	}
	return out
}

func countByKey(events []Event) map[int64]int64 {
	counts := map[int64]int64{}
	for _, e := range events {
		counts[e.Key]++
	}
	return counts
}

// wrongMet holds that each event has one result, in which its side is one more than before.
func (s *Streams) wrongMet() string {
	last, lefts, rights := map[int64]Result{}, countByKey(s.Left), countByKey(s.Right)
	for _, r := range s.Results {
		if r.Kind != Met {
			continue
		}
		was := last[r.Key]
		if r.A < was.A || r.B < was.B || r.A+r.B != was.A+was.B+1 || r.A > lefts[r.Key] || r.B > rights[r.Key] {
			return fmt.Sprintf("the result %+v is there twice, or wrong: it comes after %d and %d", r, was.A, was.B)
		}
		last[r.Key] = r
	}
	for _, e := range slices.Concat(s.Left, s.Right) {
		if want := (Result{Met, e.Key, lefts[e.Key], rights[e.Key]}); last[e.Key] != want {
			return fmt.Sprintf("the result %+v is missing", want)
		}
	}
	return ""
}

// wrongReferred holds that neither side ever goes back. A join by a foreign key may leave results out that are overtaken, and tell one again for each that it has asked about.
func (s *Streams) wrongReferred(byTask map[int64][]Event) string {
	ahead, rights := map[int64][]int64{}, countByKey(s.Right) // of each key the events from the one that was told last on
	for _, events := range byTask {
		for _, e := range events {
			ahead[e.Key] = append(ahead[e.Key], e.ID)
		}
	}
	last, heard := map[int64]Result{}, map[[2]int64]int64{}
	for _, r := range s.Results {
		if r.Kind != Referred {
			continue
		}
		i, way := slices.Index(ahead[r.Key], r.A), [2]int64{r.Key, ReferenceOf(r.A)}
		if i < 0 || r.B < heard[way] || r.B > rights[ReferenceOf(r.A)] {
			return fmt.Sprintf("the result %+v is wrong, or older than one before it", r)
		}
		ahead[r.Key], heard[way], last[r.Key] = ahead[r.Key][i:], r.B, r
	}
	for _, key := range slices.Sorted(maps.Keys(ahead)) {
		id := ahead[key][len(ahead[key])-1]
		if want := (Result{Referred, key, id, rights[ReferenceOf(id)]}); last[key] != want {
			return fmt.Sprintf("the result %+v is missing", want)
		}
	}
	return ""
}
