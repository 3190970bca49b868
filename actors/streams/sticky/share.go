package sticky

import (
	"math"
	"slices"
)

// Task names the work of a subtopology on the partitions of one number.
type Task interface {
	comparable
	Subtopology() string
}

// Role is what a member does with a task.
type Role int

const (
	// Active processes records.
	Active Role = iota
	// Standby keeps the stores up to date.
	Standby
	// Warmup does the same, and will be active.
	Warmup
	// Roles is how many there are.
	Roles
)

func (r Role) String() string { return [Roles]string{"active", "standby", "warm-up"}[r] }

// Member is a thread of an application.
type Member[T Task] struct {
	Process string // the members of one share their stores
	Has     map[T]Role
	Stores  map[T]Progress // also of tasks that it does not have; nil if it does not say
}

// Rules are the settings of a group.
type Rules struct {
	Standbys      int   // copies of each task that has stores
	Warmups       int   // at a time in the whole group; with none tasks move at once
	AcceptableLag int64 // offsets of changelogs that a task may have to restore where it moves to
}

// sharing is one distribution of all tasks.
type sharing[T Task] struct {
	members []Member[T]
	stores  stores[T]
	given   []map[T]Role
	load    []int            // tasks of each member
	like    []map[string]int // and of each subtopology: some cost more than others

	processes map[T][]string // that have the task
}

// Share distributes tasks, and copies of those whose subtopologies are stateful. It returns what each member shall have. The order of members and tasks decides between equals.
func Share[T Task](members []Member[T], tasks []T, stateful map[string]bool, r Rules) []map[T]Role {
	if len(members) == 0 {
		return nil
	}
	s := &sharing[T]{members: members, stores: storesOf(members), load: make([]int, len(members)), processes: map[T][]string{}}
	processes, warming := map[string]bool{}, map[T]bool{}
	for _, m := range members {
		s.given, s.like = append(s.given, map[T]Role{}), append(s.like, map[string]int{})
		processes[m.Process] = true
		for t, role := range m.Has { // in no order: a set
			warming[t] = warming[t] || role == Warmup
		}
	}
	// Those that are on their way come last when members keep what they have, so that they are the ones to go, and first when warm-ups are given.
	order := slices.Concat(only(tasks, func(t T) bool { return !warming[t] }), only(tasks, func(t T) bool { return warming[t] }))
	places, warmups := s.actives(order, r.AcceptableLag), r.Warmups
	for _, t := range slices.Backward(order) {
		to := places[t]
		at := to
		if r.Warmups > 0 && stateful[t.Subtopology()] {
			at = s.meanwhile(t, to, r.AcceptableLag)
		}
		if s.give(at, Active, t); at == to {
			continue
		}
		if s.count(at, t); warmups > 0 {
			warmups--
			s.give(to, Warmup, t)
		}
	}
	copied, copies := only(tasks, func(t T) bool { return stateful[t.Subtopology()] }), min(r.Standbys, len(processes)-1)
	part := (len(tasks) + copies*len(copied) + len(members) - 1) / len(members)
	for range copies {
		for _, t := range copied {
			s.copy(t, part)
		}
	}
	return s.given
}

func only[T any](all []T, fits func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(t T) bool { return !fits(t) })
}

// cost is less for who has less to do, and of equals for who has less of that subtopology.
func (s *sharing[T]) cost(t T, i int) int64 {
	return int64(s.load[i])<<32 + int64(s.like[i][t.Subtopology()])
}

func (s *sharing[T]) count(i int, t T) {
	s.load[i]++
	s.like[i][t.Subtopology()]++
}

func (s *sharing[T]) give(i int, r Role, t T) {
	s.given[i][t] = r
	s.processes[t] = append(s.processes[t], s.members[i].Process)
}

// actives finds the place of every task: first with who has it, then with who has its stores up to date, or at all, then with who has least.
func (s *sharing[T]) actives(tasks []T, acceptableLag int64) map[T]int {
	places := map[T]int{}
	least, more := len(tasks)/len(s.members), len(tasks)%len(s.members) // so many members have one more than the least
	try := func(t T, fits func(T, int) bool) bool {
		best := -1
		for i, n := range s.load {
			if (n < least || n == least && more > 0) && (best < 0 || s.cost(t, i) < s.cost(t, best)) && fits(t, i) {
				best = i
			}
		}
		if best < 0 {
			return false
		}
		if s.load[best] == least {
			more--
		}
		s.count(best, t)
		places[t] = best
		return true
	}
	ready := func(t T, i int) bool { return s.stored(t, i) && s.lag(t, i) <= acceptableLag }
	for _, fits := range []func(T, int) bool{s.had, ready, s.stored, func(T, int) bool { return true }} {
		tasks = only(tasks, func(t T) bool { return !try(t, fits) })
	}
	return places
}

// had reports that the member was the active one.
func (s *sharing[T]) had(t T, i int) bool {
	r, ok := s.members[i].Has[t]
	return ok && r == Active
}

// copy gives a task to one more process, if there is one without it: of the members that have no more than their part to the one that had it, or has its stores,
// and else to who has least to do.
func (s *sharing[T]) copy(t T, part int) {
	best, bestCost := -1, int64(math.MaxInt64)
	for i, m := range s.members {
		if slices.Contains(s.processes[t], m.Process) {
			continue
		}
		cost := s.cost(t, i)
		if _, has := m.Has[t]; s.load[i] < part && has {
			cost = -2
		} else if s.load[i] < part && s.stored(t, i) {
			cost = -1
		}
		if cost < bestCost {
			best, bestCost = i, cost
		}
	}
	if best >= 0 {
		s.count(best, t)
		s.give(best, Standby, t)
	}
}
