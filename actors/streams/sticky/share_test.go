package sticky

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

type task int

func (t task) Subtopology() string { return fmt.Sprint(int(t) % 2) }

var stateful = map[string]bool{"1": true}

const end = 1000

// TestTasksMoveWhenTheirStoresAreThere: while members come and go a task never begins behind if some process has its stores up to date; and once all copies catch up, the
// work is spread evenly after a bounded number of rounds, and stays where it is.
func TestTasksMoveWhenTheirStoresAreThere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rules := Rules{Standbys: rapid.IntRange(0, 2).Draw(t, "standbys"), Warmups: rapid.IntRange(1, 3).Draw(t, "warm-ups"), AcceptableLag: 10}
		tasks := make([]task, rapid.IntRange(1, 16).Draw(t, "tasks"))
		for i := range tasks {
			tasks[i] = task(i)
		}
		var members []Member[task]
		stores := map[string]map[task]Progress{"a": {}, "b": {}, "c": {}, "d": {}}
		round := func(catchesUp func() bool) (warmups int) {
			given := Share(members, tasks, stateful, rules)
			warmups = check(t, members, given, tasks, rules)
			for _, all := range stores {
				clear(all)
			}
			for i, m := range members {
				members[i].Has = given[i]
				for _, id := range slices.Sorted(maps.Keys(given[i])) {
					if !stateful[id.Subtopology()] {
						continue
					}
					if m.Stores[id] = (Progress{end / 2, end}); given[i][id] == Active || catchesUp() {
						m.Stores[id] = Progress{end, end}
					}
				}
			}
			return warmups
		}
		for range rapid.IntRange(1, 12).Draw(t, "changes") {
			if n := rapid.IntRange(0, 2*len(members)).Draw(t, "who"); n < len(members) && len(members) > 1 {
				members = slices.Delete(members, n, n+1)
			} else {
				process := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "process")
				members = append(members, Member[task]{Process: process, Stores: stores[process]})
			}
			round(func() bool { return rapid.Bool().Draw(t, "catches up") })
		}
		for n := 0; round(func() bool { return true }) > 0; n++ {
			if n > len(tasks) {
				t.Fatalf("there are still warm-ups: %v", members)
			}
		}
		for i, again := range Share(members, tasks, stateful, rules) {
			for id, r := range again {
				if was, had := members[i].Has[id]; r == Active && (!had || was != Active) {
					t.Fatalf("task %d moved to member %d, and nobody had come or gone: %v", id, i, members)
				}
			}
		}
	})
}

// check holds the invariants of the package, and counts the warm-ups.
func check(t *rapid.T, members []Member[task], given []map[task]Role, tasks []task, rules Rules) (warmups int) {
	works, has, loads := map[task]int{}, map[place[task]]bool{}, make([]int, len(members))
	for i, m := range members {
		for id, r := range given[i] {
			if has[place[task]{id, m.Process}] {
				t.Fatalf("process %s has task %d twice: %v", m.Process, id, given)
			}
			if has[place[task]{id, m.Process}] = true; r == Warmup {
				warmups++
			}
			if r != Active {
				continue
			}
			works[id]++
			loads[i]++
			ready := func(m Member[task]) bool { return m.Stores[id].Offset == end }
			if !ready(m) && slices.ContainsFunc(members, ready) {
				t.Fatalf("task %d is with member %d, which is behind: %v of %v", id, i, given, members)
			}
		}
	}
	if slices.ContainsFunc(tasks, func(id task) bool { return works[id] != 1 }) || warmups > rules.Warmups || warmups == 0 && slices.Max(loads) > slices.Min(loads)+1 {
		t.Fatalf("members have %v", given)
	}
	return warmups
}

func TestWhoGetsAWarmUp(t *testing.T) {
	for name, c := range map[string]struct {
		owner, other map[task]Progress
		warmups      int
		want         Role
	}{
		"who has nothing":                 {map[task]Progress{3: {end, end}}, map[task]Progress{}, 1, Warmup},
		"whose stores are old":            {map[task]Progress{3: {end, end}}, map[task]Progress{3: {end - 11, Unknown}}, 1, Warmup},
		"not whose stores are new enough": {map[task]Progress{3: {end, end}}, map[task]Progress{3: {end - 10, Unknown}}, 1, Active},
		"not who spoke a moment earlier":  {map[task]Progress{3: {2 * end, 2 * end}}, map[task]Progress{3: {end, end}}, 1, Active},
		"nobody if the stores are small":  {map[task]Progress{3: {10, 10}}, map[task]Progress{}, 1, Active},
		"not who says nothing":            {map[task]Progress{3: {end, end}}, nil, 1, Active},
		"nobody if there shall be none":   {map[task]Progress{3: {end, end}}, map[task]Progress{}, 0, Active},
	} {
		members := []Member[task]{{"a", map[task]Role{1: Active, 3: Active}, c.owner}, {"b", nil, c.other}}
		got := Share(members, []task{1, 3}, stateful, Rules{Warmups: c.warmups, AcceptableLag: 10})
		if !maps.Equal(got[1], map[task]Role{3: c.want}) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
