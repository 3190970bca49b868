package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Streams holds the results of a streams application to its input. The application counts the events of its left input by key, and in tumbling windows that it tells
// when they close; it joins them with those of the right input; and it gives each of those the name of its key.
//
// Why it suffices: all of that is a function of the input, but for the order in which a task meets events of different partitions, on which depends what is late.
// The application tells that order, too (Seen). So the order is held to the input, everything else is worked out here, without stores, and has to be there exactly once.
type Streams struct {
	Size, Grace int64 // of the windows, in milliseconds
	Within      int64 // how far events are apart at most that are joined
	Tables      bool  // the application also has those of streams_tables.go
	// Left and Right are the committed events, those of one partition in their order.
	Left, Right []Event
	// Results are the committed ones, those of one task in their order.
	Results []Result
}

// Event is a record of the input.
type Event struct {
	ID, Key, Time int64
	Partition     int32
}

// Result is a record of the output.
type Result struct {
	Kind ResultKind
	Key  int64
	A, B int64
}

// ResultKind says what the numbers of a Result are.
type ResultKind string

// The kinds.
const (
	Seen    ResultKind = "seen"    // the left event A by task B
	Counted ResultKind = "counted" // the key has had A left events
	Closed  ResultKind = "closed"  // the window that starts at A has had B
	Paired  ResultKind = "paired"  // the left event A with the right event B
	Named   ResultKind = "named"   // the right event A has the name B
)

// NameOf is what the global table has for a key.
func NameOf(key int64) int64 { return 100 + key }

// Wrong describes the first result that is missing, too much, or out of order; empty if all are exact.
func (s *Streams) Wrong() string {
	byTask, wrong := s.order()
	if wrong != "" {
		return wrong
	}
	owed := map[Result]int{}
	for _, r := range s.expected(byTask) {
		owed[r]++
	}
	counts := map[int64]int64{}
	for _, r := range s.Results {
		if r.Kind == Seen || s.Tables && (r.Kind == Met || r.Kind == Referred) {
			continue
		}
		if owed[r]--; owed[r] < 0 {
			return fmt.Sprintf("the result %+v is there twice, or wrong", r)
		}
		if r.Kind == Counted {
			if counts[r.Key]++; r.A != counts[r.Key] {
				return fmt.Sprintf("the result %+v comes after the count %d", r, counts[r.Key]-1)
			}
		}
	}
	maps.DeleteFunc(owed, func(_ Result, n int) bool { return n == 0 })
	if len(owed) == 0 {
		if s.Tables {
			return cmp.Or(s.wrongMet(), s.wrongReferred(byTask))
		}
		return ""
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(owed)), func(a, b Result) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.A, b.A), cmp.Compare(a.B, b.B), cmp.Compare(a.Key, b.Key))
	})
	return fmt.Sprintf("the result %+v is missing, of %d that are", first, len(owed))
}

// order is the left events as each task has met them: all once, those of a key in one task, those of a partition in its order.
func (s *Streams) order() (byTask map[int64][]Event, wrong string) {
	unseen := map[int64]int{} // the places in Left, by id
	for i, e := range s.Left {
		unseen[e.ID] = i
	}
	byTask = map[int64][]Event{}
	taskOf, after := map[int64]int64{}, map[[2]int64]int{}
	for _, r := range s.Results {
		if r.Kind != Seen {
			continue
		}
		i, ok := unseen[r.A]
		if !ok {
			return nil, fmt.Sprintf("event %d was seen twice, or is not in the input", r.A)
		}
		delete(unseen, r.A)
		e, way := s.Left[i], [2]int64{int64(s.Left[i].Partition), r.B}
		if other, ok := taskOf[e.Key]; ok && other != r.B {
			return nil, fmt.Sprintf("key %d is in the tasks %d and %d", e.Key, other, r.B)
		}
		if i < after[way] {
			return nil, fmt.Sprintf("task %d saw event %d after %d, which is behind it in partition %d", r.B, e.ID, s.Left[after[way]].ID, e.Partition)
		}
		taskOf[e.Key], after[way], byTask[r.B] = r.B, i, append(byTask[r.B], e)
	}
	if len(unseen) > 0 {
		return nil, fmt.Sprintf("event %d was not seen, of %d that were not", slices.Min(slices.Collect(maps.Keys(unseen))), len(unseen))
	}
	return byTask, ""
}

// expected are all results but Seen and those of joined tables, in no order.
func (s *Streams) expected(byTask map[int64][]Event) (out []Result) {
	type window struct{ key, start int64 }
	for _, events := range byTask {
		counts, windows, now := map[int64]int64{}, map[window]int64{}, int64(0)
		open := func(start int64) bool { return start+s.Size+s.Grace > now }
		for _, e := range events {
			counts[e.Key]++
			out, now = append(out, Result{Counted, e.Key, counts[e.Key], 0}), max(now, e.Time)
			if start := e.Time - e.Time%s.Size; open(start) {
				windows[window{e.Key, start}]++
			}
		}
		if s.Tables {
			out = append(out, aggregates(events)...)
		}
		for w, n := range windows {
			if !open(w.start) {
				out = append(out, Result{Closed, w.key, w.start, n})
			}
		}
	}
	for _, r := range s.Right {
		out = append(out, Result{Named, r.Key, r.ID, NameOf(r.Key)})
		for _, l := range s.Left {
			if l.Key == r.Key && max(l.Time-r.Time, r.Time-l.Time) <= s.Within {
				out = append(out, Result{Paired, l.Key, l.ID, r.ID})
			}
		}
	}
	return out
}
