package check

import (
	"slices"
	"strings"
	"testing"
)

// exactStreams is worked out by hand. Event 4 comes when its window has closed; had the task met it before event 3, it would count.
func exactStreams() *Streams {
	return &Streams{
		Size: 10, Grace: 5, Within: 2,
		Left:  []Event{{1, 7, 101, 0}, {2, 7, 109, 0}, {3, 7, 115, 0}, {4, 7, 103, 1}, {5, 8, 100, 1}},
		Right: []Event{{6, 7, 103, 0}, {9, 8, 103, 0}},
		Results: []Result{
			{Seen, 7, 1, 0}, {Seen, 7, 2, 0}, {Seen, 7, 3, 0}, {Seen, 7, 4, 0}, {Seen, 8, 5, 1},
			{Counted, 7, 1, 0}, {Counted, 7, 2, 0}, {Counted, 7, 3, 0}, {Counted, 7, 4, 0}, {Counted, 8, 1, 0},
			{Closed, 7, 100, 2}, {Paired, 7, 1, 6}, {Paired, 7, 4, 6}, {Named, 7, 6, 107}, {Named, 8, 9, 108},
		},
	}
}

func TestStreamsMissNoResultAndTakeNoneTwice(t *testing.T) {
	if wrong := exactStreams().Wrong(); wrong != "" {
		t.Fatal(wrong)
	}
	for i, r := range exactStreams().Results {
		without, twice := exactStreams(), exactStreams()
		without.Results, twice.Results = slices.Delete(without.Results, i, i+1), append(twice.Results, r)
		if without.Wrong() == "" || !strings.Contains(twice.Wrong(), "twice") {
			t.Errorf("%+v: without it %q, twice %q", r, without.Wrong(), twice.Wrong())
		}
	}
}

func TestStreamsSeeWhatIsWrong(t *testing.T) {
	swap := func(i, j int) func([]Result) { return func(r []Result) { r[i], r[j] = r[j], r[i] } }
	for name, c := range map[string]struct {
		change func([]Result)
		want   string
	}{
		"a partition out of order":      {swap(0, 1), "behind it in partition 0"},
		"an event that was in time":     {swap(2, 3), "{Kind:closed Key:7 A:100 B:2}"},
		"counts out of order":           {swap(5, 6), "after the count 0"},
		"a key in two tasks":            {func(r []Result) { r[3].B = 1 }, "key 7 is in the tasks"},
		"a late event counts":           {func(r []Result) { r[10].B = 3 }, "{Kind:closed Key:7 A:100 B:3}"},
		"a window is told while open":   {func(r []Result) { r[14] = Result{Closed, 8, 100, 1} }, "{Kind:closed Key:8"},
		"a pair that is too far apart":  {func(r []Result) { r[14] = Result{Paired, 8, 5, 9} }, "{Kind:paired Key:8"},
		"another name":                  {func(r []Result) { r[13].B = 108 }, "{Kind:named Key:7"},
		"an event that nobody has sent": {func(r []Result) { r[4].A = 10 }, "event 10"},
	} {
		s := exactStreams()
		if c.change(s.Results); !strings.Contains(s.Wrong(), c.want) {
			t.Errorf("%s: %q", name, s.Wrong())
		}
	}
}
