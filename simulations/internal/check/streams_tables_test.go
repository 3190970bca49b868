package check

import (
	"slices"
	"strings"
	"testing"
)

// exactTables is worked out by hand: the events 1 and 9 have the amounts 857 and 642, and both refer to their own key.
func exactTables() *Streams {
	return &Streams{
		Size: 10, Tables: true, Left: []Event{{1, 1, 100, 0}, {9, 1, 101, 0}}, Right: []Event{{3, 1, 105, 0}},
		Results: []Result{
			{Referred, 1, 1, 0}, {Referred, 1, 9, 0}, {Referred, 1, 9, 1}, {Met, 1, 1, 0}, {Met, 1, 1, 1}, {Met, 1, 2, 1},
			{Least, 1, 857, 0}, {Least, 1, 642, 0}, {Most, 1, 857, 0}, {Most, 1, 857, 0}, {Summed, 1, 857, 0}, {Summed, 1, 1499, 0},
			{Seen, 1, 1, 0}, {Seen, 1, 9, 0}, {Counted, 1, 1, 0}, {Counted, 1, 2, 0}, {Named, 1, 3, 101},
		},
	}
}

func TestTablesMissNoResultAndTakeNoneTwice(t *testing.T) {
	if wrong := exactTables().Wrong(); wrong != "" {
		t.Fatal(wrong)
	}
	for i, r := range exactTables().Results {
		without, again := exactTables(), exactTables()
		without.Results, again.Results = slices.Delete(without.Results, i, i+1), append(again.Results, r)
		if mayLack, mayRepeat := i < 2, i == 2; (without.Wrong() == "") != mayLack || (again.Wrong() == "") != mayRepeat { // by the foreign key
			t.Errorf("%+v: without it %q, once more %q", r, without.Wrong(), again.Wrong())
		}
	}
}

func TestTablesSeeRowsThatNeverWere(t *testing.T) {
	for i, r := range map[int]Result{0: {Referred, 1, 3, 0}, 1: {Referred, 1, 9, 2}, 4: {Met, 1, 0, 2}, 5: {Met, 1, 1, 2}, 7: {Least, 1, 857, 0}} {
		s := exactTables()
		if s.Results[i] = r; !strings.Contains(s.Wrong(), "wrong") {
			t.Errorf("%+v: %q", r, s.Wrong())
		}
	}
}
