package sticky

// Progress is how far the stores of a task are, and where their changelogs ended at that time: sums of offsets.
type Progress struct {
	Offset int64
	End    int64 // Unknown of stores that nobody keeps up to date
}

// Unknown is an end that nobody has looked for.
const Unknown = -1

// Within reports that the stores are known to be at most so far behind.
func (p Progress) Within(lag int64) bool { return p.Offset >= 0 && p.End >= 0 && p.End-p.Offset <= lag }

// stores is what members say of theirs.
type stores[T Task] struct {
	ends map[T]int64 // the highest that anybody knows of
	lags map[place[T]]int64
}

// place is the stores of a task in one process.
type place[T Task] struct {
	task    T
	process string
}

// storesOf works out how far each process is behind. Who follows a changelog is measured by the end that it has seen itself: members speak at different times, and
// by the end that another one saw a second later a copy of a busy task would never have caught up.
func storesOf[T Task](members []Member[T]) stores[T] {
	s := stores[T]{ends: map[T]int64{}, lags: map[place[T]]int64{}}
	for _, m := range members {
		for t, p := range m.Stores { // in no order, as below: maxima and minima
			s.ends[t] = max(s.ends[t], p.Offset, p.End)
		}
	}
	note := func(t T, m Member[T], lag int64) {
		if known, ok := s.lags[place[T]{t, m.Process}]; !ok || lag < known {
			s.lags[place[T]{t, m.Process}] = lag
		}
	}
	for _, m := range members {
		for t, p := range m.Stores {
			if p.Offset >= 0 && p.End >= 0 {
				note(t, m, p.End-p.Offset)
			} else if p.Offset > 0 {
				note(t, m, s.ends[t]-p.Offset)
			}
		}
		for t, r := range m.Has {
			if p, says := m.Stores[t]; r == Active && (!says || p.Offset < 0) {
				note(t, m, 0)
			} else {
				note(t, m, s.ends[t])
			}
		}
	}
	return s
}

// stored reports that the member's process has something of the task.
func (s *sharing[T]) stored(t T, i int) bool {
	_, ok := s.stores.lags[place[T]{t, s.members[i].Process}]
	return ok
}

// lag is how much the member would have to restore.
func (s *sharing[T]) lag(t T, i int) int64 {
	if lag, ok := s.stores.lags[place[T]{t, s.members[i].Process}]; ok {
		return lag
	}
	return s.stores.ends[t]
}

// meanwhile is who works on a task whose place is with member to: that one, unless it is too far behind and another one is less so.
func (s *sharing[T]) meanwhile(t T, to int, acceptableLag int64) int {
	behind := func(i int) int64 { return max(s.lag(t, i), acceptableLag) }
	if s.had(t, to) || s.members[to].Stores == nil || behind(to) == acceptableLag {
		return to
	}
	best := to
	for i := range s.members {
		better := s.had(t, i) || !s.had(t, best) && s.cost(t, i) < s.cost(t, best)
		if behind(i) < behind(best) || best != to && behind(i) == behind(best) && better {
			best = i
		}
	}
	return best
}
